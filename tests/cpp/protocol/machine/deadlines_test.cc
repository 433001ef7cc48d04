#include "dynakv/protocol/machine/deadlines.h"

#include <set>
#include <utility>

#include <gtest/gtest.h>

#include "dynakv/base/random.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv::test {
namespace {

Instant at(std::uint64_t time) { return {static_cast<std::int64_t>(time)}; }

/// When the step sets the timer; far_future() when it does not.
Instant set_in(Outbox& out) {
  Instant set = Instant::far_future();
  for (const Effect& effect : out.take()) set = std::get<SetTimer>(effect).at;
  return set;
}

TEST(Deadlines, TheTimerIsSetOnceForAll) {
  Deadlines deadlines(TimerKind::get_deadline);
  Outbox out;
  deadlines.add(at(5), RequestId{1}, out);
  EXPECT_EQ(set_in(out), at(5));
  deadlines.add(at(6), RequestId{2}, out);
  EXPECT_EQ(set_in(out), Instant::far_future()) << "it fires early enough";
  deadlines.add(at(3), RequestId{3}, out);
  EXPECT_EQ(set_in(out), at(3));
  deadlines.remove(at(3), RequestId{3});
  EXPECT_TRUE(deadlines.take_expired(at(3), out).empty());
  EXPECT_EQ(set_in(out), at(5));
}

// Against the plain definition: a sorted set.
TEST(Deadlines, AgreeWithASortedSet) {
  const std::uint64_t seed = seed_from_environment().value_or(18);
  SCOPED_TRACE(replay_command(seed));
  Random random(seed);
  Deadlines deadlines(TimerKind::get_deadline);
  std::set<std::pair<Instant, RequestId>> twin;
  std::uint64_t now = 0;
  Instant fires = Instant::far_future();
  Outbox out;
  for (std::uint64_t id = 1; id < 20'000; ++id) {
    const bool is_usual = random.chance(9, 10);
    const Instant deadline = at(now + (is_usual ? 100 : random.below(300)));
    deadlines.add(deadline, RequestId{id}, out);
    twin.emplace(deadline, RequestId{id});
    fires = std::min(fires, set_in(out));
    while (random.chance(1, 2) && !twin.empty()) {
      auto ended = twin.begin();
      std::advance(ended, static_cast<std::ptrdiff_t>(random.below(std::min(twin.size(), 50ul))));
      deadlines.remove(ended->first, ended->second);
      deadlines.remove(ended->first, ended->second);
      twin.erase(ended);
    }
    ASSERT_TRUE(twin.empty() || fires <= twin.begin()->first) << "nobody waits too long";
    now += random.below(4);
    if (at(now) < fires) continue;
    std::vector<RequestId> expected;
    while (!twin.empty() && twin.begin()->first <= at(now)) {
      expected.push_back(twin.begin()->second);
      twin.erase(twin.begin());
    }
    ASSERT_EQ(deadlines.take_expired(at(now), out), expected);
    fires = set_in(out);
    ASSERT_EQ(fires, twin.empty() ? Instant::far_future() : twin.begin()->first);
  }
}

}  // namespace
}  // namespace dynakv::test
