// Every reason for a machine to wake up by itself.
#pragma once

#include <compare>
#include <cstdint>

namespace dynakv {

enum class TimerKind : std::uint8_t {
  /// The earliest deadline of the gets in flight at this coordinator.
  get_deadline = 1,
  /// The earliest deadline of the puts and deletes in flight at this coordinator.
  write_deadline = 2,
  /// The earliest deadline of the requests that this node forwarded.
  forward_deadline = 3,
  /// How long a started node waits to hear from its peers about its past before it mints new
  /// actors.
  identity_check = 4,
  /// The earliest deadline or retry of a client's operations.
  client_deadline = 5,
  /// The next round of gossip.
  gossip_round = 6,
  /// The next time at which a silent peer becomes suspect.
  suspicion = 7,
  /// When the hints that are kept are checked again.
  hinted_handoff = 8,
  /// When an amnesic node asks again for the data it lost.
  recovery = 9,
  /// When the Merkle trees are read on, or compared with those of the next owner.
  anti_entropy = 10,
  /// When tombstones are looked for, or a round that reaps some goes on.
  reaping = 11,
  /// When members that have not voted for a layout are asked again, or another ballot begins.
  layout_election = 12,
  /// When a node looks on for what it does not own any more.
  handover = 13,
  /// The earliest deadline of the scans in flight at this coordinator.
  scan_deadline = 14,
  /// The earliest time at which many gets at once are not waited for any longer.
  multi_get_deadline = 15,
  /// When the next objects are counted by bucket.
  census = 16,
  /// When the next records of cleared buckets are erased.
  bucket_erasure = 17,
  /// When peers are told of the last step that replicated a write.
  progress_notice = 18,
  /// The earliest deadline of the range reads in flight at this coordinator.
  range_deadline = 20,
  /// A proposer's own votes are durable, or its retries and deadlines are due.
  proposer = 21,
  /// When overdue pages of partitions are requested again.
  partition_copier = 22,
  /// When the next slots of strong buckets are copied.
  slot_copier = 23,
  /// When the next slice of large effects is applied.
  acceptor = 25,
  /// When peers are asked again for the stamps of their large partitions.
  lag_check = 26,
  /// When the nodes at which requests wait are probed.
  health_check = 27,
  /// When members are asked again for their clocks, or the poll ends.
  clock_poll = 28,
  /// When a client's watcher reads its key again without a notice.
  watch = 30,
  /// When the next records of journals are erased.
  feed_trimming = 31,
  /// When unlisted slots are compared or listed.
  feed_listing = 32,
  /// When the next entries of indexes are built or erased.
  index_build = 33,
};

/// Setting a timer that is set already replaces it.
struct TimerId {
  TimerKind kind{};
  std::uint64_t id = 0;

  auto operator<=>(const TimerId&) const = default;
};

}  // namespace dynakv
