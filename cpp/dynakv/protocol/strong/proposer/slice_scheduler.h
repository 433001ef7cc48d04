// Decides which suspended execution runs its next slice. One slice runs in each step.
//
// The first few executions take turns, which bounds their memory.
#pragma once

#include <deque>
#include <optional>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv::strong {

class SliceScheduler {
 public:
  static constexpr TimerId kTimer{TimerKind::proposer, 1};

  /// A slice has ended, and the partition's execution needs another one.
  void note_suspended(const PartitionName& partition);
  /// Its execution has ended or was discarded.
  void remove(const PartitionName& partition);
  void clear() { queue_.clear(); }
  bool empty() const { return queue_.empty(); }

  /// Sets kTimer if an execution waits. Call it at the end of each step.
  void arm(Instant now, Outbox& out);
  void handle_timer();
  /// The partition whose turn it is, once after each timer.
  std::optional<PartitionName> take_turn();

 private:
  std::deque<PartitionName> queue_;
  bool is_armed_ = false;
  bool is_due_ = false;
};

}  // namespace dynakv::strong
