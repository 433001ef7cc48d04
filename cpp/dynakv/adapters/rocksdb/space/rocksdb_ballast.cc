#include "dynakv/adapters/rocksdb/space/rocksdb_ballast.h"

#include <utility>

namespace dynakv {
namespace {

constexpr std::uint64_t kFillingBytes = std::uint64_t{256} << 10;
/// A failed attempt takes the remaining space for a moment.
constexpr Duration kRefusedGrowthInterval = seconds(2);

}  // namespace

std::uint64_t RocksDbBallast::bytes() const {
  return platform_.file_at(path_).value_or(RocksDbPlatform::File{}).bytes;
}

void RocksDbBallast::follow(const State& state) {
  const std::uint64_t present = bytes();
  const std::uint64_t free = space_.free_bytes();
  const SpaceBudget budget = space_.budget();
  // A program that is still filling the disk would take the ballast's space too.
  const bool is_filling = std::exchange(last_free_bytes_, free) > free + kFillingBytes;
  if (budget.spare_space().bytes == 0 || state.are_writes_stopped) {
    if (present != 0 && !is_filling) give_up();
  } else if (state.wanted_bytes > present) {
    if (free < budget.reserve_bytes() || state.now < next_growth_at_) return;
    const bool is_refused = !platform_.occupy(path_, state.wanted_bytes);
    space_.note_refusing(is_refused);
    if (is_refused) next_growth_at_ = state.now + kRefusedGrowthInterval;
  } else {
    space_.note_refusing(false);
    if (state.wanted_bytes < present && (state.is_settled || space_.is_full())) {
      platform_.occupy(path_, state.wanted_bytes);
    }
  }
}

}  // namespace dynakv
