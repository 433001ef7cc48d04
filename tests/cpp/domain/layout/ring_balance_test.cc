// Placement measured against the goals of DESIGN §5, and against a dumb twin.
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/domain/layout/claims.h"
#include "dynakv/domain/layout/placement.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/domain/layout/shares.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv {
namespace {

using test::make_layout;
using test::make_member;
using test::moved_pairs;

/// The heaviest member in thousandths of its fair share.
std::uint64_t heaviest(const Layout& layout, const Ring& ring, int n) {
  const std::vector<std::uint32_t> owned = ring.slots_owned(n);
  const auto shares =
      fair_shares(places_of(layout), std::min(static_cast<std::size_t>(n), layout.members.size()));
  std::uint64_t most = 0;
  for (std::size_t member = 0; member < owned.size(); ++member) {
    most = std::max(most, owned[member] * kPartsPerSlot * 1000 / shares[member]);
  }
  return most;
}

TEST(Claims, EachMemberClaimsEachSlotOnceWhoeverElseIsThere) {
  const auto places = places_of(make_layout(5, 1, {}, {50, 100, 1600}));
  const ClaimOrder order(places);
  const ClaimOrder alone({places[3]});
  for (std::size_t member = 0; member < places.size(); ++member) {
    std::set<std::uint16_t> slots;
    std::uint64_t before = 0;
    for (std::uint16_t rank = 0; rank < kSlotCount; ++rank) {
      const std::uint16_t slot = order.slot_of_claim(member, rank);
      slots.insert(slot);
      ASSERT_EQ(order.claim_of_slot(member, slot), rank);
      ASSERT_LE(before, order.time_of_claim(member, rank));
      before = order.time_of_claim(member, rank);
      ASSERT_TRUE(member != 3 ||
                  (alone.slot_of_claim(0, rank) == slot && alone.time_of_claim(0, rank) == before));
    }
    EXPECT_EQ(slots.size(), kSlotCount);
  }
}

TEST(Claims, EarliestAreTheHeadOfAllClaimsSorted) {
  const auto places = places_of(make_layout(4, 2, {}, {100, 300}));
  const ClaimOrder order(places);
  std::vector<std::tuple<std::uint64_t, std::uint16_t, std::uint16_t>> all;
  for (std::uint16_t member = 0; member < places.size(); ++member) {
    for (std::uint16_t rank = 0; rank < kSlotCount; ++rank) {
      all.emplace_back(order.time_of_claim(member, rank), member,
                       order.slot_of_claim(member, rank));
    }
  }
  std::sort(all.begin(), all.end());
  const std::vector<Claim> head = order.earliest(40000);
  ASSERT_EQ(head.size(), 40000U);
  for (std::size_t i = 0; i < head.size(); ++i) {
    ASSERT_EQ(head[i].member, std::get<1>(all[i]));
    ASSERT_EQ(head[i].slot, std::get<2>(all[i]));
  }
  EXPECT_EQ(order.earliest(1 << 20).size(), all.size());
}

TEST(Shares, AddUpAndFollowCapacityAndZones) {
  for (const test::Numbers& zones : {test::Numbers{1}, {5, 1, 1}, {3, 1}, {}}) {
    for (std::size_t depth = 1; depth <= 7; ++depth) {
      const auto places = places_of(make_layout(23, depth, zones, {50, 100, 200}));
      std::uint64_t sum = 0;
      for (const std::uint64_t share : fair_shares(places, depth)) {
        EXPECT_LE(share, kSlotCount * kPartsPerSlot);
        sum += share;
      }
      EXPECT_NEAR(static_cast<double>(sum), static_cast<double>(depth * kSlotCount * kPartsPerSlot),
                  23.0 * static_cast<double>(kPartsPerSlot));
    }
  }
  const auto shares = fair_shares(places_of(make_layout(9, 1, {7, 1, 1}, {100})), 3);
  EXPECT_EQ(std::count(shares.begin(), shares.end(), kSlotCount * kPartsPerSlot), 2)
      << "two zones of one member each hold a copy of everything";
}

/// Sorts every claim there is, looks through all of them, and knows zones and limits only.
std::vector<std::set<std::uint16_t>> dumb_sets_of_three(const std::vector<Place>& places) {
  const ClaimOrder order(places);
  const auto limits = slot_limits(places, 3);
  std::vector<std::tuple<std::uint64_t, std::uint16_t, std::uint16_t>> claims;
  for (std::uint16_t member = 0; member < places.size(); ++member) {
    for (std::uint16_t slot = 0; slot < kSlotCount; ++slot) {
      const std::uint16_t rank = order.claim_of_slot(member, slot);
      claims.emplace_back(order.time_of_claim(member, rank), member, slot);
    }
  }
  std::sort(claims.begin(), claims.end());
  std::vector<std::set<std::uint16_t>> sets(kSlotCount);
  std::vector<std::uint32_t> load(places.size());
  for (const auto& [time, member, slot] : claims) {
    bool accepted = sets[slot].size() < 3 && load[member] < limits[member];
    for (const std::uint16_t other : sets[slot]) {
      accepted = accepted && places[other].zone != places[member].zone;
    }
    if (accepted) {
      sets[slot].insert(member);
      ++load[member];
    }
  }
  return sets;
}

TEST(Placement, OwnersAgreeWithADumbTwin) {
  for (const test::Numbers& zones : {test::Numbers{}, {3, 3, 3, 2, 2}}) {
    const auto places = places_of(make_layout(23, 5, zones, {100, 70}));
    const auto sets = dumb_sets_of_three(places);
    const std::vector<std::uint16_t> table = place_slots(places, 16);
    for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
      const auto first = table.begin() + static_cast<std::ptrdiff_t>(slot * 16);
      if (sets[slot].size() == 3) {  // else the twin ran out of members with room
        ASSERT_EQ((std::set<std::uint16_t>(first, first + 3)), sets[slot]);
      }
    }
    EXPECT_LE(std::count_if(sets.begin(), sets.end(), [](const auto& s) { return s.size() < 3; }),
              20);
  }
}

TEST(Placement, HeaviestNodeStaysNearItsFairShare) {
  for (const std::size_t nodes : {3, 5, 10, 30, 100}) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      const Layout layout = make_layout(nodes, seed, {1}, {100});
      const Ring ring = Ring::build(layout);
      EXPECT_LE(heaviest(layout, ring, 3), 1050U) << nodes;
      for (int n = 1; n <= 7; ++n) {
        EXPECT_LE(heaviest(layout, ring, n), 1120U) << nodes << " nodes, n " << n;
      }
    }
  }
}

TEST(Placement, HeaviestOfAThousandNodesIsLimitedByTheGranularityOfSlots) {
  const Layout layout = make_layout(1000, 1, {1}, {100});
  const Ring ring = Ring::build(layout);
  EXPECT_LE(heaviest(layout, ring, 3), 1150U);
  Random random(8);
  Layout joined = layout;
  for (int joins = 1; joins <= 2; ++joins) {
    joined.members.push_back(make_member(1000, random, {1}, {100}));
  }
  const std::size_t moved = moved_pairs(ring, Ring::build(joined), 3);
  EXPECT_LE(static_cast<double>(moved), 1.25 * 2 * 3 * kSlotCount / 1002);
}

TEST(Placement, CapacitiesAndZonesAreFollowed) {
  const Layout weighted = make_layout(30, 1, {1}, {50, 100, 200});
  EXPECT_LE(heaviest(weighted, Ring::build(weighted), 3), 1060U);
  const Layout zoned = make_layout(30, 1, {3, 2, 1}, {100});
  EXPECT_LE(heaviest(zoned, Ring::build(zoned), 3), 1070U);
}

TEST(Placement, EqualZonesHoldEqualPartsOfMoreCopiesThanZones) {
  const auto places = places_of(make_layout(20, 3, {1, 1}, {100}));
  const std::vector<std::uint16_t> table = place_slots(places, 16);
  for (std::size_t at = 0; at < table.size(); at += 16) {
    int in_first_zone = 0;
    for (std::size_t i = 0; i < 7; ++i) {
      in_first_zone += places[table[at + i]].zone == 0;
    }
    ASSERT_TRUE(in_first_zone == 3 || in_first_zone == 4) << in_first_zone;
  }
}

TEST(Placement, JoinAndLeaveMoveLittleMoreThanTheLeastPossible) {
  for (const std::size_t nodes : {3, 5, 10, 30, 100}) {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      const Layout small = make_layout(nodes, seed, {1}, {100});
      Layout large = small;
      Random random(1000 + seed);
      large.members.push_back(make_member(nodes, random, {1}, {100}));
      const NodeId newcomer = large.members.back().id;
      const Ring before = Ring::build(small);
      const Ring after = Ring::build(large);
      const auto least = 3.0 * kSlotCount / static_cast<double>(nodes + 1);
      EXPECT_LE(static_cast<double>(moved_pairs(before, after, 3)), 1.15 * least) << nodes;
      const auto held = after.slots_owned(3)[*after.index_of(newcomer)];
      if (nodes > 3) {
        EXPECT_LE(static_cast<double>(moved_pairs(after, before, 3)), 1.15 * held) << nodes;
      }
    }
  }
}

}  // namespace
}  // namespace dynakv
