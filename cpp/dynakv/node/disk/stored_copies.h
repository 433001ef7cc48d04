// What lies in the data directory of a node, read without changing it: for counting copies.
//
// Copies come in the order of their object keys, which is the same in all directories, so those of
// several nodes can be compared side by side with bounded memory.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

class RocksDbReader;

struct StoredCopy {
  /// The object_key() (protocol/storage/store_keys.h).
  Bytes place;
  Bytes bucket;
  Bytes key;
  /// Equal for copies that show a reader the same; nothing where they show no value. What only the
  /// nodes need may differ for a while: they let tombstones go, and shorten contexts, one after the
  /// other.
  std::optional<Hash128> digest;
  /// As it is stored (encode_object()).
  Bytes object;
};

class StoredCopies {
 public:
  /// Values that have expired by `wall` are not shown. Errors: invalid_argument (no node was ever
  /// started there, or it was in no cluster yet), corruption, storage.
  static Result<std::unique_ptr<StoredCopies>> open(const std::string& data_dir, WallTime wall);
  ~StoredCopies();

  const std::string& node_name() const { return name_; }
  const Layout& layout() const { return layout_; }
  /// The next copies, `count_max` at most; none = the end. Errors: corruption, storage.
  Result<std::vector<StoredCopy>> next(std::size_t count_max);
  /// The same of the hints that the node keeps for others, in an order of their own.
  Result<std::vector<StoredCopy>> next_hints(std::size_t count_max);

 private:
  /// Errors: corruption.
  Result<StoredCopy> copy_of(const Bytes& place, Bytes object) const;

  StoredCopies(std::unique_ptr<RocksDbReader> reader, std::string name, Layout layout,
               WallTime wall);

  std::unique_ptr<RocksDbReader> reader_;
  WallTime wall_;
  std::string name_;
  Layout layout_;
  Bytes next_;
  Bytes next_hint_;
};

}  // namespace dynakv
