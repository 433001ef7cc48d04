// The rules of layouts that change (docs/internals/layouts.md), on the model that runs them: they
// hold in some thousand random schedules, and none can be left out.
#include "tools/layout_search.h"

#include <gtest/gtest.h>

#include <ostream>

#include "tools/layout_story.h"

namespace dynakv::layout_model {
namespace {

constexpr std::uint64_t kScheduleCount = 4000;

struct Quorums {
  int n;
  int w;
  int r;
};

std::ostream& operator<<(std::ostream& out, const Quorums& quorums) {
  return out << "N=" << quorums.n << " W=" << quorums.w << " R=" << quorums.r;
}

class LayoutRules : public testing::TestWithParam<Quorums> {};

TEST_P(LayoutRules, KeepTheirPromisesInRandomSchedules) {
  const auto [n, w, r] = GetParam();
  const Search search{.options = {.n = n, .w = w, .r = r}};
  int switches = 0;
  for (std::uint64_t seed = 1; seed <= kScheduleCount; ++seed) {
    const Cluster cluster = search.run(seed);
    ASSERT_EQ(cluster.violation, nullptr) << cluster.violation << ", seed " << seed;
    for (int i = 0; i < cluster.layout_count; ++i) {
      switches += cluster.layout(i).step == Step::switched;
    }
  }
  EXPECT_GT(switches, static_cast<int>(kScheduleCount / 2));  // the schedules do move the slot
}

INSTANTIATE_TEST_SUITE_P(Quorums, LayoutRules,
                         testing::Values(Quorums{3, 2, 2}, Quorums{2, 2, 2}, Quorums{3, 3, 1},
                                         Quorums{3, 1, 3}, Quorums{5, 3, 3}));

/// A schedule that breaks a promise when the rule is left out. Where the model changes, others do:
/// `dynakv_layout_model --without each` finds them.
struct Needed {
  Rule rule;
  std::uint64_t seed;
};

std::ostream& operator<<(std::ostream& out, const Needed& needed) {
  return out << kRules[static_cast<std::size_t>(needed.rule)].name;
}

class LayoutRule : public testing::TestWithParam<Needed> {};

TEST_P(LayoutRule, IsNeeded) {
  const auto [rule, seed] = GetParam();
  Search search;
  EXPECT_EQ(search.run(seed).violation, nullptr);
  search.options.left_out = 1U << static_cast<int>(rule);
  EXPECT_NE(search.run(seed).violation, nullptr);
}

INSTANTIATE_TEST_SUITE_P(
    Each, LayoutRule,
    testing::Values(Needed{Rule::majority, 129}, Needed{Rule::promise, 45}, Needed{Rule::adopt, 3},
                    Needed{Rule::renew, 498}, Needed{Rule::turn, 8691}, Needed{Rule::refuse, 249},
                    Needed{Rule::restart, 1339}, Needed{Rule::both, 36}, Needed{Rule::whole, 18},
                    Needed{Rule::copy_quorum, 10}, Needed{Rule::copy_whole, 4681},
                    Needed{Rule::copy_fresh, 1575}, Needed{Rule::all_complete, 7353},
                    Needed{Rule::all_told, 49438}, Needed{Rule::one_change, 3696},
                    Needed{Rule::hand_over, 36704}, Needed{Rule::place, 1115240},
                    Needed{Rule::force_all, 5702}));

/// Chance meets this one too rarely. A majority of a, b and c accepts what d proposed, and is wiped
/// before anybody hears of it. c and d go on by force; then the late answers reach d.
TEST(ForcedLayout, GoesBeforeWhatOnlyLostDisksKnew) {
  constexpr std::uint8_t kAll = 0xff, kA = 0, kB = 1, kC = 2, kD = 3, kAAndB = 0b11;
  constexpr std::uint8_t kDWithHighBallot = 129;  // 129 % 7 is d, 129 / 64 the rounds it skips
  constexpr std::uint8_t kElsewhere = 3, kByVote = 1, kByForce = 0;
  const Schedule schedule{{Event::gossip, kA, kD},
                          {Event::propose, kDWithHighBallot, kElsewhere, 0, kByVote},
                          {Event::drive, 0, kAAndB, kAAndB},  // promised
                          {Event::drive, 0, kAAndB, 0},       // accepted, but d does not hear it
                          {Event::wipe, kA, 0, 1},
                          {Event::wipe, kB, 0, 1},
                          {Event::propose, kC, kElsewhere, 0, kByForce},
                          {Event::drive, 0, kAll, kAll},
                          {Event::drive, 0, kAll, kAll},
                          {Event::drive, 1, 0, kAAndB}};
  const auto run = [&schedule](std::uint32_t left_out) {
    Cluster cluster = make_cluster({.left_out = left_out}, 3, 4);
    cluster.disks_to_lose = 2;
    for (const Action& action : schedule) apply(cluster, action);
    EXPECT_NE(cluster.node(kC).layout, 0);  // it went on
    return cluster.violation;
  };
  EXPECT_EQ(run(0), nullptr);
  EXPECT_NE(run(1U << static_cast<int>(Rule::force_first)), nullptr);
}

TEST(LayoutSchedule, ShrinksToFewEventsThatBreakTheSamePromise) {
  constexpr std::uint64_t kSeed = 3;
  Search search;
  search.options.left_out = 1U << static_cast<int>(Rule::adopt);
  Schedule schedule;
  const char* violation = search.run(kSeed, &schedule).violation;
  ASSERT_NE(violation, nullptr);
  const Schedule shorter = search.shrink(kSeed, schedule);
  EXPECT_EQ(search.replay(kSeed, shorter).violation, violation);
  EXPECT_LT(shorter.size(), 15u);
  EXPECT_NE(tell(search, kSeed, shorter).find("after layout 0 comes"), std::string::npos);
}

}  // namespace
}  // namespace dynakv::layout_model
