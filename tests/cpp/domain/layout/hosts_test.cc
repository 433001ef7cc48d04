// Copies keep apart on machines that run several nodes each.
#include "dynakv/domain/layout/hosts.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "dynakv/domain/layout/datacenters.h"
#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/plan_report.h"
#include "dynakv/domain/layout/shares.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv {
namespace {

/// So many nodes on each host; hosts are in so many racks.
std::vector<Member> members_on(const std::vector<std::size_t>& hosts, std::size_t racks = 1,
                               const std::string& datacenter = "dc1") {
  std::size_t count = 0;
  for (const std::size_t nodes : hosts) count += nodes;
  std::vector<Member> members = test::make_layout(count, datacenter.back(), {}, {100}).members;
  std::size_t next = 0;
  for (std::size_t host = 0; host < hosts.size(); ++host) {
    for (std::size_t i = 0; i < hosts[host]; ++i) {
      members[next++].zone =
          datacenter + "/r" + std::to_string(host % racks) + "/h" + std::to_string(host);
    }
  }
  return members;
}

/// The most copies of any slot that a host has.
std::size_t most_on_one_host(const Assignment& planned, const std::vector<Member>& members) {
  const std::vector<std::uint16_t> hosts = hosts_of(members);
  std::size_t most = 0;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    std::vector<std::size_t> held(members.size());
    for (const std::uint16_t owner : planned.owners_of(slot)) ++held[hosts[owner]];
    most = std::max(most, *std::max_element(held.begin(), held.end()));
  }
  return most;
}

void expect_good(const Assignment& parent, const std::vector<Member>& members, std::size_t copies) {
  const Assignment planned = plan_owners(parent, members, copies);
  EXPECT_EQ(most_on_one_host(planned, members), 1u);
  const PlanReport report = report_plan(parent, planned, parts_of(members, copies));
  EXPECT_LE(report.heaviest_slots, report.heaviest_share / kPartsPerSlot + 2);
  // Nodes of one host balance among themselves what it gave away.
  EXPECT_LE(report.moved, report.moved_least + copies * kSlotCount / 50);
}

TEST(Hosts, AZoneOfThreePartsNamesOne) {
  EXPECT_EQ(rack_of("dc1/r1/h1"), "dc1/r1");
  EXPECT_EQ(rack_of("dc1/r1"), "dc1/r1");
  EXPECT_EQ(rack_of("dc1"), "dc1");
  EXPECT_EQ(hosts_of(members_on({2, 1, 2})), (std::vector<std::uint16_t>{0, 0, 1, 2, 2}));
  EXPECT_TRUE(share_hosts(members_on({2, 1})));
  EXPECT_FALSE(share_hosts(members_on({1, 1})));
}

TEST(Hosts, HaveOneCopyOfASlotEach) {
  expect_good({}, members_on({2, 2, 2}), 3);
  expect_good({}, members_on({4, 2, 1, 2}), 3);
  expect_good({}, members_on({2, 2, 2, 2, 2}, 2), 3);
  expect_good({}, members_on({3, 3, 3, 1}), 2);
}

TEST(Hosts, ThatAreFewerThanCopiesShareThemEvenly) {
  const std::vector<Member> members = members_on({2, 3});
  EXPECT_EQ(most_on_one_host(plan_owners({}, members, 3), members), 2u);
}

TEST(Hosts, JoinAndLeaveWithFewMoves) {
  const std::vector<Member> before = members_on({2, 2, 2, 2});
  const Assignment parent = plan_owners({}, before, 3);
  std::vector<Member> more = before;
  for (const Member& member : members_on({2}, 1, "dc2")) {
    more.push_back(member);
    more.back().zone = "dc1/r0/new";
  }
  std::sort(more.begin(), more.end(), [](const Member& a, const Member& b) { return a.id < b.id; });
  expect_good(parent, more, 3);
  const std::vector<Member> fewer(before.begin() + 2, before.end());
  expect_good(parent, fewer, 3);
}

TEST(Hosts, KeepApartInDatacentersThatAreEven) {
  std::vector<Member> members = members_on({2, 2, 2});
  for (const Member& member : members_on({2, 3, 2}, 1, "dc2")) members.push_back(member);
  std::sort(members.begin(), members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  for (const std::size_t copies : {6, 3, 2}) {
    EXPECT_EQ(most_on_one_host(plan_owners({}, members, copies), members), 1u) << copies;
  }
}

TEST(Hosts, KeepApartWhenADeadNodeIsReplaced) {
  const Layout parent = first_layout(members_on({2, 2, 2, 2}), {}, {}).value();
  ASSERT_EQ(most_on_one_host(parent.assignment, parent.members), 1u);
  std::vector<Member> left(parent.members.begin() + 1, parent.members.end());
  const Layout planned = next_layout(parent, left).value();
  const Layout next = without_dead(parent, {parent.members.front().id}, planned).value();
  EXPECT_EQ(most_on_one_host(next.assignment, next.members), 1u);
}

TEST(Hosts, WithANodeEachAreNothingSpecial) {
  EXPECT_TRUE(first_layout(members_on({1, 1, 1}), {}, {}).value().assignment.owners.empty());
}

}  // namespace
}  // namespace dynakv
