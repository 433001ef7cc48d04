// Predicts which data a message will read, before the message is handled: it warms the CPU caches
// and the object cache, and tells ReadScheduler which reads would block on the disk.
//
// Only performance depends on these predictions. A message is handled correctly without them.
#pragma once

#include <optional>
#include <span>

#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/storage/recent_objects.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

class ClusterView;
class ObjectTable;
class RangeReplica;
class RecoverySource;
class ScanReplica;

namespace strong {
class PageSource;
}

class ReadPrefetcher {
 public:
  struct Needs {
    const ClusterView& view;
    ObjectTable& objects;
    const RecoverySource& recovery;
    const ScanReplica& scans;
    const RangeReplica& ranges;
    const strong::PageSource& pages;
  };
  explicit ReadPrefetcher(const Needs& needs)
      : view_(needs.view),
        objects_(needs.objects),
        recovery_(needs.recovery),
        scans_(needs.scans),
        ranges_(needs.ranges),
        pages_(needs.pages) {}

  /// Looks up the objects of messages that will be handled next, as one batch.
  void prefetch(std::span<const Message> messages);
  void prefetch(const MultiGet& request);

  /// The range reads that the store should perform before the message is handled, if any.
  std::optional<ReadAhead> reads_of(Now now, const NodeId& from, const Message& message) const;
  /// Whether the message reads one object that is not cached. If so, sets `store_key` to its key.
  bool needs_object(const Message& message, Bytes& store_key) const;
  bool has_in_memory(const KeyRef& key, ReadNeed need) const;
  /// See ObjectTable::look_for().
  Whereabouts look_for(const KeyRef& key, ReadNeed need);

 private:
  /// Loads the per-slot state that the message uses into the CPU caches.
  void prefetch_slot(const Body& body, Slot slot) const;

  const ClusterView& view_;
  ObjectTable& objects_;
  const RecoverySource& recovery_;
  const ScanReplica& scans_;
  const RangeReplica& ranges_;
  const strong::PageSource& pages_;
};

}  // namespace dynakv
