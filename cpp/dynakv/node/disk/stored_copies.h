// What lies in the data directory of a node, read without changing it: for counting copies.
//
// Copies come in the order of their object keys, which is the same in all directories, so those of
// several nodes can be compared side by side with bounded memory.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/storage/index_audit.h"
#include "dynakv/protocol/storage/pending_clears.h"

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
  /// The next copies: at most `count_max`, and about 256 KiB unless one is larger. Empty at the
  /// end. Errors: corruption, storage.
  Result<std::vector<StoredCopy>> next(std::size_t count_max);
  /// Makes next() also compare the indexes with the objects. Call it first. Errors: as for next().
  Status audit_indexes();
  /// REQUIRES: next() has reached the end.
  std::vector<IndexAudit::Finding> index_findings() const { return audit_.findings(); }
  /// The nodes for which this one keeps hints. Errors: as for next().
  Result<std::vector<NodeId>> hint_owners();
  /// As next(), of the hints for one owner.
  Result<std::vector<StoredCopy>> next_hints(const NodeId& owner, std::size_t count_max);
  /// The slots that the node was still recovering. Errors: as for next().
  Result<std::vector<SlotRange>> incomplete_slots();

 private:
  Status load_clears();
  /// Errors: corruption.
  Result<StoredCopy> copy_of(const Bytes& place, Bytes object) const;

  StoredCopies(std::unique_ptr<RocksDbReader> reader, std::string name, Layout layout,
               WallTime wall);

  std::unique_ptr<RocksDbReader> reader_;
  WallTime wall_;
  std::string name_;
  Layout layout_;
  /// What they hide is left out.
  PendingClears clears_;
  IndexAudit audit_;
  Bytes next_;
  /// By owner.
  std::map<NodeId, Bytes> next_hint_;
};

}  // namespace dynakv
