// Records of strong buckets that need a proposal although no client asks for them: values that have
// expired, and heads with obsolete receipts or effects. The Reaper finds them, and the Proposer
// takes them. A chore that is dropped is found again.
//
// They fall to a slot's last proposer, so that they make no rival of the first owner. That takes
// them over when the proposer has been idle for a while.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/domain/strong/partition_name.h"

namespace dynakv::strong {

struct Chores {
  static constexpr std::size_t kPendingCount = 1024;
  static constexpr Duration kIdleProposerTime = seconds(3);

  bool is_full() const { return found.size() + running_count >= kPendingCount; }

  void note_own_round(Slot slot) { set_busy_until(slot, Instant::far_future()); }
  void note_other_proposer(Slot slot, Instant now) {
    set_busy_until(slot, now + kIdleProposerTime);
  }
  void forget_proposers() { busy_until_.clear(); }
  bool is_last_proposer(Slot slot) const {
    return !busy_until_.empty() && busy_until_[to_number(slot)] == Instant::far_future();
  }
  bool is_idle(Slot slot, Instant now) const {
    return busy_until_.empty() || now >= busy_until_[to_number(slot)];
  }

  std::vector<Location> found;
  std::size_t running_count = 0;
  /// Proposals that chores have caused; the Reaper looks again sooner while this grows.
  std::uint64_t proposal_count = 0;

 private:
  void set_busy_until(Slot slot, Instant time) {
    busy_until_.resize(kSlotCount);
    busy_until_[to_number(slot)] = time;
  }

  /// By slot; empty until the first round.
  std::vector<Instant> busy_until_;
};

}  // namespace dynakv::strong
