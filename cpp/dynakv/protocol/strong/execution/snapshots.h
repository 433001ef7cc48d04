// Lets a client read a partition page by page as it was at one moment, for backups and exports.
//
// While a snapshot is open, the proposer keeps in memory the earlier value of each record that it
// changes. A snapshot ends with another node's proposal or a flush, after a minute without use, or
// when all snapshots together exceed their memory; its reader then starts again.
#pragma once

#include <cstddef>
#include <list>
#include <map>

#include "dynakv/base/time.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/domain/strong/record.h"

namespace dynakv::strong {

/// Values by the names of their records.
using ValueMap = std::map<Bytes, Value, std::less<>>;

/// Open snapshots of one node. Another one ends the oldest.
inline constexpr std::size_t kSnapshotCountMax = 64;

class Snapshots {
 public:
  explicit Snapshots(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// `id` is a fresh stamp of the proposer's ballot.
  void open(const PartitionName& partition, Stamp id, Instant now);
  /// The earlier values; null if the snapshot has ended. Valid until the next call.
  const ValueMap* use(const PartitionName& partition, Stamp id, Instant now);
  void close(const PartitionName& partition, Stamp id);
  void close(const PartitionName& partition);
  void close_others(const PartitionName& partition, Stamp id);
  void close_idle(Instant now);
  void close_all();
  bool empty() const { return open_.empty(); }

  /// A draft begins with the head `found`. Under a new ballot, others may have proposed it.
  void note_draft(const PartitionName& partition, Stamp ballot, Stamp found);
  /// After this node's draft, the partition has this head.
  void note_head(const PartitionName& partition, Stamp head);
  /// A record is about to change.
  void note_change(const PartitionName& partition, BytesView name, const Value& before);

 private:
  struct Snapshot {
    PartitionName partition;
    Stamp id = 0;
    Instant used_at;
    Stamp head = 0;
    ValueMap earlier;
    std::size_t bytes = 0;
  };

  template <typename Predicate>
  void close_if(Predicate is_chosen);

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::list<Snapshot> open_;
};

}  // namespace dynakv::strong
