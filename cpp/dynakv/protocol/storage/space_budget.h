// How a store divides the free space of its disk. RocksDbStore and the simulator's disk model both
// decide by these functions.
//
// Free space is spent in this order. Writes that add data stop at the *reserve*. Large writes that
// add none stop where the next flush and the largest compaction just fit. Compactions stop at the
// *floor*, which holds the flush. The WAL may use the rest.
#pragma once

#include <cstdint>

#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// What a store will write even if it accepts no more data.
struct SpaceDemand {
  /// For deletes and the store's bookkeeping.
  std::uint64_t margin_bytes = 0;
  std::uint64_t unflushed_bytes = 0;
  std::uint64_t compaction_bytes = 0;
  /// For the write that crosses the reserve, and large ones that add no data.
  std::uint64_t slack_bytes = 0;
  std::uint64_t missing_ballast_bytes = 0;
};

class SpaceBudget {
 public:
  SpaceBudget(std::uint64_t free_bytes, std::uint64_t reserve_bytes_min, const SpaceDemand& demand);

  std::uint64_t floor_bytes() const { return floor_bytes_; }
  std::uint64_t reserve_bytes() const { return reserve_bytes_; }
  /// The free space beyond the reserve.
  std::uint64_t headroom_bytes() const;

  /// `new_bytes` have been written or accepted since the free space was measured.
  bool is_full(std::uint64_t new_bytes = 0) const;
  SpareSpace spare_space(std::uint64_t new_bytes = 0) const;
  /// Less than twice the reserve is free.
  bool is_nearly_full() const { return headroom_bytes() < reserve_bytes_; }
  /// Half of the slack is used.
  bool is_running_out() const { return free_bytes_ < needed_bytes_ + slack_bytes_ / 2; }
  /// A disk that was full counts as free only from here on, so that its state does not flap.
  bool is_clear_of_reserve() const { return free_bytes_ >= reserve_bytes_ + slack_bytes_ / 2; }

 private:
  std::uint64_t free_bytes_;
  std::uint64_t slack_bytes_;
  std::uint64_t floor_bytes_;
  /// The floor and the largest compaction.
  std::uint64_t needed_bytes_;
  std::uint64_t reserve_bytes_;
};

/// The size of the ballast: two margins, the unflushed data, which a start writes to a table, and a
/// compaction of up to 5 % of the tables. REQUIRES: the demand has a margin.
std::uint64_t ballast_bytes_for(const SpaceDemand& demand, std::uint64_t table_bytes);

}  // namespace dynakv
