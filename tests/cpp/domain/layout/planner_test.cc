// The planner: zones first, then balance, then fewest moves, for every kind of change.
#include "dynakv/domain/layout/planner.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/placement.h"
#include "dynakv/domain/layout/plan_report.h"
#include "dynakv/domain/layout/shares.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv {
namespace {

using test::make_layout;
using test::make_member;
using test::Numbers;

constexpr int kNoWay = 1000;

/// The rule for the owners of one slot: all different, and spread over as many zones as they can;
/// no zone has more than its share, rounded up.
bool keeps_rules(std::span<const std::uint16_t> owners, const std::vector<Place>& places,
                 const std::vector<std::size_t>& zone_most) {
  std::array<std::size_t, 5> copies{};
  std::size_t zones = 0;
  for (const std::uint16_t owner : owners) {
    const std::uint16_t zone = places[owner].zone;
    zones += ++copies[zone] == 1;
    if (copies[zone] > zone_most[zone] || std::count(owners.begin(), owners.end(), owner) > 1) {
      return false;
    }
  }
  return zones == std::min(owners.size(), zone_most.size());
}

/// Fails unless all owners of each slot keep the rule, and the first of them cover as many zones as
/// they can, however many are counted.
void expect_rules_kept(const Assignment& assignment, const std::vector<Place>& places) {
  const std::vector<std::size_t> zone_most = zone_copies_max(places, assignment.copies);
  const std::vector<std::size_t> any(zone_most.size(), assignment.copies);
  std::size_t unsound = 0;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto owners = assignment.owners_of(slot);
    unsound += !keeps_rules(owners, places, zone_most);
    for (std::size_t copies = 1; copies < owners.size(); ++copies) {
      unsound += !keeps_rules(owners.first(copies), places, any);
    }
  }
  EXPECT_EQ(unsound, 0U);
}

/// The most slots that a member lies above or below its fair share of the first `copies` owners,
/// in thousandths of a slot.
std::uint64_t worst_balance(const Assignment& assignment, const std::vector<Place>& places,
                            std::size_t copies) {
  std::vector<std::int64_t> parts;
  for (const std::uint64_t share : fair_shares(places, copies)) {
    parts.push_back(-static_cast<std::int64_t>(share));
  }
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (const std::uint16_t owner : assignment.owners_of(slot).first(copies)) {
      parts[owner] += kPartsPerSlot;
    }
  }
  std::int64_t worst = 0;
  for (const std::int64_t excess : parts) {
    worst = std::max(worst, std::abs(excess));
  }
  return static_cast<std::uint64_t>(worst) * 1000 / kPartsPerSlot;
}

/// A cluster whose layouts follow each other; every step checks all promises but that on moves.
class Cluster {
 public:
  explicit Cluster(Layout layout, std::size_t copies = 3) : layout_(std::move(layout)) {
    change_to(layout_, copies);
  }

  PlanReport change_to(const Layout& layout, std::size_t copies = 3) {
    SCOPED_TRACE(std::to_string(layout.members.size()) + " members, copies " +
                 std::to_string(copies));
    const std::vector<Place> places = places_of(layout);
    const Assignment next = plan_assignment(assignment_, places, copies);
    expect_rules_kept(next, places);
    EXPECT_EQ(next.copies, std::min(copies, places.size()));
    EXPECT_LE(worst_balance(next, places, next.copies), 1000U);
    const PlanReport report = report_plan(assignment_, next, {{places, next.copies}});
    EXPECT_GE(report.moved, report.moved_least);
    layout_ = layout;
    assignment_ = next;
    return report;
  }

  const Layout& layout() const { return layout_; }
  const Assignment& assignment() const { return assignment_; }

 private:
  Layout layout_;
  Assignment assignment_;
};

Layout with_joined(Layout layout, std::uint64_t seed, const Numbers& zones,
                   const Numbers& capacities) {
  Random random(seed);
  layout.members.push_back(make_member(layout.members.size(), random, zones, capacities));
  return layout;
}

Layout without(Layout layout, std::size_t member) {
  layout.members.erase(layout.members.begin() + static_cast<std::ptrdiff_t>(member));
  return layout;
}

TEST(Planner, JoinLeaveAndCapacityMoveTheLeastPossible) {
  const std::vector<std::pair<std::size_t, Numbers>> shapes{{3, {100}}, {30, {50, 100, 200}}};
  for (const auto& [nodes, capacities] : shapes) {
    Cluster cluster(make_layout(nodes, 1, {1}, capacities));
    const PlanReport join = cluster.change_to(with_joined(cluster.layout(), 7, {1}, capacities));
    EXPECT_EQ(join.moved, join.moved_least);
    Layout heavier = cluster.layout();
    heavier.members[1].capacity_percent *= 2;
    const PlanReport weight = cluster.change_to(heavier);
    EXPECT_EQ(weight.moved, weight.moved_least);
    const PlanReport leave = cluster.change_to(without(cluster.layout(), 2));
    EXPECT_EQ(leave.moved, leave.moved_least);
  }
}

TEST(Planner, OneOfAThousandMembersMovesOnlyItsOwnSlots) {
  Cluster cluster(make_layout(1000, 1, {1, 1, 1}, {100}));
  const PlanReport join = cluster.change_to(with_joined(cluster.layout(), 7, {1, 1, 1}, {100}));
  EXPECT_EQ(join.moved, join.moved_least);
  EXPECT_LE(join.moved, 50U);
}

TEST(Planner, ANewMemberTakesThePlaceOfADeadOne) {
  Cluster cluster(make_layout(12, 1, {1, 1, 1}, {100}));
  Layout replaced = cluster.layout();
  const NodeId dead = std::exchange(replaced.members[4].id, NodeId{1, 2});
  const PlanReport report = cluster.change_to(replaced);
  EXPECT_EQ(report.moved, report.moved_least);
  ASSERT_EQ(report.moves.size(), 1U) << "nobody else has anything to do with it";
  EXPECT_EQ(report.moves.begin()->first, std::pair(dead, NodeId{1, 2}));
  EXPECT_EQ(report.moves.begin()->second, 3 * kSlotCount / 12);
}

TEST(Planner, MembersThatJoinTogetherShareFewSlots) {
  const Layout small = make_layout(40, 1, {1}, {100});
  Layout large = small;
  for (const std::uint64_t seed : {7, 8, 9, 10, 11, 12, 13, 14}) {
    large = with_joined(large, seed, {1}, {100});
  }
  const std::vector<Place> places = places_of(large);
  const Assignment next = plan_assignment(plan_assignment({}, places_of(small), 3), places, 3);
  std::vector<std::vector<std::size_t>> shared(48, std::vector<std::size_t>(48));
  std::size_t most = 0;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (const std::uint16_t one : next.owners_of(slot)) {
      for (const std::uint16_t other : next.owners_of(slot)) {
        most = std::max(most, one == other ? 0 : ++shared[one][other]);
      }
    }
  }
  EXPECT_LE(most, 3 * kSlotCount / 48 / 5) << "a fifth of what a member owns";
}

TEST(Planner, TheSameMembersInAnyOrderGiveTheSamePlan) {
  Layout layout = make_layout(20, 3, {2, 1, 1}, {100, 50});
  const Assignment parent = plan_assignment({}, places_of(layout), 3);
  layout = with_joined(without(layout, 3), 7, {2, 1, 1}, {100, 50});
  const Assignment next = plan_assignment(parent, places_of(layout), 3);
  Random(5).shuffle(layout.members);
  EXPECT_EQ(plan_assignment(parent, places_of(layout), 3), next);
  EXPECT_EQ(plan_assignment(next, places_of(layout), 3), next) << "nothing changed, nothing moves";
}

TEST(Planner, BucketsWithFewerCopiesAreBalancedAndMoveLittle) {
  const Layout layout = make_layout(20, 3, {1}, {100});
  const Assignment parent = plan_assignment({}, places_of(layout), 5);
  const std::vector<Place> places = places_of(with_joined(layout, 7, {1}, {100}));
  const Assignment next = plan_assignment(parent, places, 5);
  for (std::size_t copies = 1; copies < 5; ++copies) {
    EXPECT_LE(worst_balance(next, places, copies), 1000U);
    const PlanReport report =
        report_plan(first_owners(parent, copies), first_owners(next, copies), {{places, copies}});
    EXPECT_LE(report.moved, report.moved_least + 10) << copies;
  }
}

TEST(Planner, CopiesGrowAndShrinkWithTheBucketsAndTheMembers) {
  Cluster cluster(make_layout(2, 1, {1, 1}, {100}));
  EXPECT_EQ(cluster.assignment().copies, 2U);
  EXPECT_EQ(cluster.change_to(with_joined(cluster.layout(), 7, {1, 1}, {100})).moved, kSlotCount);
  cluster.change_to(make_layout(6, 1, {1, 1}, {100}));
  const PlanReport more = cluster.change_to(cluster.layout(), 5);
  EXPECT_EQ(more.moved, 2 * kSlotCount);
  EXPECT_EQ(cluster.change_to(cluster.layout(), 2).moved, 0U);
}

/// For each two members the fewest copies that move when the one passes a slot to the other,
/// compared with now: -1, 0 or 1.
std::vector<std::vector<int>> costs_of_passing_on(const Assignment& parent, const Assignment& next,
                                                  const std::vector<Place>& places) {
  const std::vector<std::size_t> zone_most = zone_copies_max(places, next.copies);
  std::vector<std::vector<int>> costs(places.size(), std::vector<int>(places.size(), kNoWay));
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto moves = [&](std::uint16_t member) {
      const auto before = parent.owners_of(slot);
      return std::none_of(before.begin(), before.end(), [&](std::uint16_t owner) {
        return parent.members[owner] == places[member].id;
      });
    };
    std::vector<std::uint16_t> owners(next.owners_of(slot).begin(), next.owners_of(slot).end());
    for (std::uint16_t& owner : owners) {
      const std::uint16_t giver = owner;
      for (owner = 0; owner < places.size(); ++owner) {
        int& cost = costs[giver][owner];
        if (cost >= 0 && keeps_rules(owners, places, zone_most)) {
          cost = std::min(cost, int{moves(owner)} - int{moves(giver)});
        }
      }
      owner = giver;
    }
  }
  return costs;
}

/// True when members could pass slots round in a ring and so save a move. If they cannot, no other
/// owners of the slots, with as many for each member, move less (Klein 1967).
bool can_save_a_move(std::vector<std::vector<int>> costs) {
  for (std::size_t via = 0; via < costs.size(); ++via) {
    for (std::size_t from = 0; from < costs.size(); ++from) {
      for (std::size_t to = 0; to < costs.size(); ++to) {
        costs[from][to] = std::min(costs[from][to], costs[from][via] + costs[via][to]);
      }
    }
  }
  for (std::size_t member = 0; member < costs.size(); ++member) {
    if (costs[member][member] < 0) return true;
  }
  return false;
}

Layout changed_at_random(Layout layout, Random& random, const Numbers& zones) {
  Member& member = layout.members[random.below(layout.members.size())];
  switch (random.below(5)) {
    case 0:
      return layout.members.size() > 1 ? without(layout, random.below(layout.members.size()))
                                       : layout;
    case 1:
      member.id = {random.next(), random.next()};
      return layout;
    case 2:
      member.capacity_percent = static_cast<std::uint32_t>(random.between(20, 300));
      return layout;
    case 3:
      member.zone = layout.members[random.below(layout.members.size())].zone;
      return layout;
    default:
      return with_joined(layout, random.next(), zones, {50, 100, 200});
  }
}

TEST(Planner, NoOwnersWithTheSameLoadsMoveLessAfterAnyChange) {
  std::size_t moved = 0;
  std::size_t moved_least = 0;
  for (std::uint64_t seed = 2; seed <= 5; ++seed) {
    Random random(seed);
    const Numbers zones(seed, 1);  // 2 to 5 zones
    Cluster cluster(make_layout(6, 100 + seed, zones, {100}));
    for (int step = 0; step < 3; ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " + std::to_string(step));
      const Assignment parent = cluster.assignment();
      const PlanReport report =
          cluster.change_to(changed_at_random(cluster.layout(), random, zones));
      EXPECT_FALSE(can_save_a_move(
          costs_of_passing_on(parent, cluster.assignment(), places_of(cluster.layout()))));
      moved += report.moved;
      moved_least += report.moved_least;
    }
  }
  EXPECT_LE(moved * 10, moved_least * 11);
}

}  // namespace
}  // namespace dynakv
