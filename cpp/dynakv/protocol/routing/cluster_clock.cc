#include "dynakv/protocol/routing/cluster_clock.h"

#include <algorithm>
#include <cstdlib>

#include "dynakv/protocol/config/canary.h"

namespace dynakv {
namespace {

/// Keeps differences of offsets in range, whatever a member sends.
constexpr std::int64_t kAnsweredWallMax = std::int64_t{1} << 52;

}  // namespace

std::optional<std::int64_t> majority_offset(std::vector<std::int64_t> offsets,
                                            std::size_t member_count) {
  if (2 * offsets.size() <= member_count) return std::nullopt;
  std::ranges::sort(offsets);
  const std::int64_t median = offsets[(offsets.size() - 1) / 2];
  const auto agreeing =
      static_cast<std::size_t>(std::ranges::count_if(offsets, [median](std::int64_t each) {
        return std::abs(each - median) <= kClockToleranceMs;
      }));
  if (2 * agreeing <= member_count) return std::nullopt;
  return median;
}

Now ClusterClock::correct(Now now) const {
  const std::int64_t own = own_clock_offset(now);
  const std::int64_t difference = agreed_.value_or(own) - own;
  const std::int64_t correction = std::abs(difference) > kClockToleranceMs ? difference : 0;
  if (canary(Canary::wrong_clock_is_trusted)) return now;
  return {now.steady, {now.own_wall().milliseconds + correction}, correction};
}

void ClusterClock::adopt_from_member(Now now, const ClockAnswer& answer) {
  if (!agreed_) agreed_ = offset_of(now, answer);
}

std::vector<std::int64_t> ClusterClock::votes(Now now, bool is_member) const {
  std::vector<std::int64_t> offsets;
  if (is_member) offsets.push_back(own_clock_offset(now));
  for (const auto& [member, answer] : answers_) {
    if (answer.wall.milliseconds != 0) offsets.push_back(offset_of(now, answer));
  }
  return offsets;
}

bool ClusterClock::decide(Now now, bool is_member, std::size_t member_count) {
  const auto offset = majority_offset(votes(now, is_member), member_count);
  if (offset) agreed_ = offset;
  return offset.has_value();
}

std::int64_t ClusterClock::offset_of(Now now, const ClockAnswer& answer) const {
  const WallTime wall{std::clamp<std::int64_t>(answer.wall.milliseconds, 0, kAnsweredWallMax)};
  // Each clock is rounded to a millisecond.
  return std::clamp(agreed_.value_or(own_clock_offset(now)), clock_offset(answer.arrived, wall) - 1,
                    clock_offset(answer.asked, wall) + 1);
}

}  // namespace dynakv
