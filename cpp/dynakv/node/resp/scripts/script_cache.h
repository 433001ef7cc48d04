// The sources of the scripts that this node's clients, or those of its peers, have loaded.
#pragma once

#include <cstddef>
#include <list>
#include <map>

#include "dynakv/base/bytes.h"

namespace dynakv::resp {

/// Beyond this, the least recently used scripts are forgotten.
inline constexpr std::size_t kScriptCacheBytesMax = std::size_t{16} << 20;

class ScriptCache {
 public:
  /// The digest followed by the source; null if there is none. Valid until the next change.
  const Bytes* find(BytesView digest);
  /// Returns its digest.
  Bytes add(BytesView source);
  void clear() { *this = {}; }

  std::size_t size() const { return scripts_.size(); }

 private:
  /// The most recently used first.
  std::list<Bytes> scripts_;
  std::map<BytesView, std::list<Bytes>::iterator> by_digest_;
  std::size_t bytes_ = 0;
};

}  // namespace dynakv::resp
