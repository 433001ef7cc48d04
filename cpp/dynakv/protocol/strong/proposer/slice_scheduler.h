// Decides which suspended execution runs its next slice. One slice runs in each step.
//
// Executions take turns until they are *large*: they hold much memory, or their scripts have had
// many slices. Only a few large ones continue, and the others wait in order. That bounds memory,
// and lets some scripts meet their deadlines when not all can.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv::strong {

class SliceScheduler {
 public:
  static constexpr TimerId kTimer{TimerKind::proposer, 1};
  static constexpr std::size_t kLargeBytes = std::size_t{16} << 20;
  static constexpr int kScriptSliceCount = 10;
  static constexpr std::ptrdiff_t kLargeCount = 4;

  /// A slice has ended, and the partition's execution needs another one.
  void note_suspended(const PartitionName& partition, std::size_t held_bytes, bool is_in_script);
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
  struct Suspended {
    PartitionName partition;
    int script_slice_count = 0;
    bool is_large = false;
    /// It is one of the large ones that continue, and stays so until it ends.
    bool may_grow = false;
  };

  std::deque<Suspended> queue_;
  bool is_armed_ = false;
  bool is_due_ = false;
};

}  // namespace dynakv::strong
