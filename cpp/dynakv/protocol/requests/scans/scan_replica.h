// The serving side of a scan: lists one page of the keys or buckets that this node stores.
// ScanCoordinator merges the pages of several owners.
//
// The work for a page is bounded (ScanOptions), so a page may be empty before the scan ends. Slots
// that are corrupt or still being recovered are reported as incomplete. The BucketCensus tells
// which slots can be skipped.
#pragma once

#include <optional>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/requests/scans/index_replica.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// Whether a reader would find a value in the encoded object. Errors: corruption.
Result<bool> shows_value(BytesView encoded, WallTime wall);

class ScanReplica {
 public:
  ScanReplica(const Identity& identity, Store& store, ObjectTable& objects, IndexReplica& entries,
              const ScanOptions& options)
      : identity_(identity),
        store_(store),
        objects_(objects),
        entries_(entries),
        options_(options) {}

  /// Errors: invalid_argument, storage.
  Result<ReplicaScanPage> make_page(Now now, const ReplicaScan& request);
  /// What the store should read ahead of a ScanRequest or ReplicaScan; nothing for other messages.
  std::optional<ReadAhead> reads_of(Now now, const Message& message) const;
  /// This node's keys and tombstones in the keyspace; nothing while many slots are uncounted.
  std::optional<std::uint64_t> record_count(BytesView keyspace) const;

 private:
  const Identity& identity_;
  Store& store_;
  ObjectTable& objects_;
  IndexReplica& entries_;
  const ScanOptions& options_;
};

}  // namespace dynakv
