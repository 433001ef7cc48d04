// How the copies of a slot are shared out among datacenters.
#include "dynakv/domain/layout/datacenters.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "dynakv/domain/layout/placement.h"
#include "dynakv/domain/layout/plan_report.h"
#include "dynakv/domain/layout/planner.h"
#include "dynakv/domain/layout/shares.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv {
namespace {

/// So many nodes in each datacenter, in two racks.
std::vector<Member> members_in(const std::vector<std::size_t>& sizes, std::uint64_t seed = 1) {
  Layout layout = test::make_layout(20, seed, {}, {100});
  std::vector<Member> members;
  for (std::size_t datacenter = 0; datacenter < sizes.size(); ++datacenter) {
    for (std::size_t i = 0; i < sizes[datacenter]; ++i) {
      Member member = layout.members[members.size()];
      member.zone = "dc" + std::to_string(datacenter) + "/r" + std::to_string(i % 2);
      members.push_back(member);
    }
  }
  return members;
}

/// The fewest and the most copies of a slot that any datacenter has, among its first owners.
std::pair<std::size_t, std::size_t> spread(const Assignment& assignment,
                                           const std::vector<Member>& members, std::size_t copies) {
  const std::vector<std::uint16_t> datacenter = datacenters_of(members);
  const std::size_t count =
      *std::max_element(datacenter.begin(), datacenter.end()) + std::size_t{1};
  std::pair<std::size_t, std::size_t> found{copies, 0};
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    std::vector<std::size_t> held(count);
    for (const std::uint16_t owner : assignment.owners_of(slot).first(copies)) {
      ++held[datacenter[owner]];
    }
    const auto [least, most] = std::minmax_element(held.begin(), held.end());
    found = {std::min(found.first, *least), std::max(found.second, *most)};
  }
  return found;
}

using Spread = std::pair<std::size_t, std::size_t>;

TEST(DatacenterPlan, EachHoldsEquallyManyCopiesOfEverySlot) {
  const std::vector<Member> members = members_in({5, 4});
  const Assignment planned = plan_owners({}, members, 6);
  EXPECT_EQ(spread(planned, members, 6), Spread(3, 3));
  EXPECT_EQ(spread(planned, members, 4), Spread(2, 2)) << "buckets with fewer copies too";
  EXPECT_EQ(spread(planned, members, 3), Spread(1, 2));
  const auto parts = parts_of(members, 6);
  ASSERT_EQ(parts.size(), 2u);
  const PlanReport report = report_plan({}, planned, parts);
  EXPECT_LE(report.heaviest_slots, report.heaviest_share / kPartsPerSlot + 1);
  // First owners are balanced too: clients ask them first.
  std::map<std::uint16_t, int> first;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) ++first[planned.owners_of(slot).front()];
  EXPECT_EQ(first.size(), members.size());
}

TEST(DatacenterPlan, ANodeThatJoinsTakesCopiesOnlyFromItsOwn) {
  const std::vector<Member> before = members_in({4, 4});
  const Assignment parent = plan_owners({}, before, 6);
  std::vector<Member> after = before;
  after.push_back(test::make_layout(1, 9, {}, {100}).members.front());
  after.back().zone = "dc1/r7";
  std::sort(after.begin(), after.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  const Assignment next = plan_owners(parent, after, 6);
  EXPECT_EQ(spread(next, after, 6), Spread(3, 3));
  const PlanReport report = report_plan(parent, next, parts_of(after, 6));
  EXPECT_EQ(report.moved, report.moved_least);
  std::set<NodeId> in_first;
  for (const Member& member : before) {
    if (datacenter_of(member.zone) == "dc0") in_first.insert(member.id);
  }
  for (const auto& [way, count] : report.moves) EXPECT_FALSE(in_first.contains(way.first));
}

TEST(DatacenterPlan, ANewDatacenterGetsItsPart) {
  const std::vector<Member> before = members_in({4, 4});
  const Assignment parent = plan_owners({}, before, 6);
  std::vector<Member> after = members_in({4, 4, 3});
  const Assignment next = plan_owners(parent, after, 6);
  EXPECT_EQ(spread(next, after, 6), Spread(2, 2));
  EXPECT_EQ(report_plan(parent, next, parts_of(after, 6)).moved, 2 * kSlotCount);
}

TEST(DatacenterPlan, CopiesThatDoNotGoUpAreInEachAllTheSame) {
  const std::vector<Member> members = members_in({4, 5});
  EXPECT_EQ(spread(plan_owners({}, members, 3), members, 3), Spread(1, 2));
  EXPECT_EQ(spread(plan_owners({}, members, 5), members, 5), Spread(2, 3));
  const std::vector<Member> many = members_in({2, 2, 2, 2});
  EXPECT_EQ(spread(plan_owners({}, many, 3), many, 3), Spread(0, 1));
  const std::vector<Member> small = members_in({5, 1});
  EXPECT_EQ(spread(plan_owners({}, small, 4), small, 4), Spread(1, 3));
}

TEST(DatacenterPlan, OneDatacenterIsPlannedAsEver) {
  const std::vector<Member> members = members_in({7});
  Layout layout;
  layout.members = members;
  EXPECT_EQ(plan_owners({}, members, 3), plan_assignment({}, places_of(layout), 3));
}

TEST(DatacenterPlan, AFirstLayoutCarriesTheOwnersOfSeveral) {
  const Layout one = first_layout(members_in({4}), {}, {}).value();
  EXPECT_TRUE(one.assignment.owners.empty());
  const Layout two = first_layout(members_in({3, 3}), {.n = 6}, {}).value();
  EXPECT_EQ(spread(two.assignment, two.members, 6), Spread(3, 3));
  EXPECT_EQ(decode_layout(encode_layout(two)).value(), two);
}

}  // namespace
}  // namespace dynakv
