// The layout version at which a loss of data was last accepted in each strong bucket.
//
// The bucket's properties have it, but a change of N replaces them with those from its beginning.
// Every release must derive the same layout for that step. So the node keeps an acceptance that it
// sees during such a change.
//
//   "accepted/" bucket := version:u32
#pragma once

#include <cstdint>
#include <map>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv::strong {

class AcceptedLosses {
 public:
  explicit AcceptedLosses(Store& store) : store_(store) {}

  /// Errors: corruption, storage.
  Status load();
  /// With each layout that the node adopts.
  void follow(const Layout& layout);
  /// Zero if there was none.
  std::uint32_t of(const Layout& layout, BytesView keyspace) const;

 private:
  Store& store_;
  /// By listed name.
  std::map<Bytes, std::uint32_t, std::less<>> kept_;
};

}  // namespace dynakv::strong
