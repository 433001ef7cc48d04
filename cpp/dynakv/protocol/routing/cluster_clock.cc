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
  if (canary(Canary::wrong_clock_is_trusted)) return now;
  Bounds time{own, own};
  if (agreed_) {
    if (std::abs(*agreed_ - own) > kClockToleranceMs) time = {*agreed_, *agreed_};
  } else if (!known_.empty() && !canary(Canary::disputed_clock_is_trusted)) {
    if (earliest_.high < own - kClockToleranceMs) time.low = earliest_.low;
    if (latest_.low > own + kClockToleranceMs) time.high = latest_.high;
  }
  const std::int64_t correction = time.low - own;
  return {now.steady,
          {now.own_wall().milliseconds + correction, time.high - time.low},
          correction,
          now.microseconds};
}

void ClusterClock::note_answer(const NodeId& member, const ClockAnswer& answer) {
  answers_[member] = answer;
  if (agreed_ || answer.wall.milliseconds == 0) return;
  const auto include = [this](const Bounds& bounds) {
    if (bounds.high < earliest_.high) earliest_ = bounds;
    if (bounds.low > latest_.low) latest_ = bounds;
  };
  const auto [known, is_new] = known_.insert_or_assign(member, bounds_of(answer));
  if (is_new && known_.size() > 1) return include(known->second);
  // The answer that it replaces may have been an extreme.
  earliest_ = latest_ = known->second;
  for (const auto& [other, bounds] : known_) include(bounds);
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

ClusterClock::Bounds ClusterClock::bounds_of(const ClockAnswer& answer) {
  const WallTime wall{std::clamp<std::int64_t>(answer.wall.milliseconds, 0, kAnsweredWallMax)};
  // Each clock is rounded to a millisecond.
  return {clock_offset(answer.arrived, wall) - 1, clock_offset(answer.asked, wall) + 1};
}

std::int64_t ClusterClock::offset_of(Now now, const ClockAnswer& answer) const {
  const Bounds bounds = bounds_of(answer);
  return std::clamp(agreed_.value_or(own_clock_offset(now)), bounds.low, bounds.high);
}

}  // namespace dynakv
