// Layouts that follow each other: what is kept, who owns what, and how they travel.
#include "dynakv/domain/layout/next_layout.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/domain/layout/ring.h"
#include "tests/cpp/support/check_guard.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv::test {
namespace {

Layout layout_of(std::size_t nodes) {
  BucketProperties votes;
  votes.n = 5;
  const Layout drawn = make_layout(nodes, 1, {2, 1, 1}, {100, 50});
  return first_layout(drawn.members, {}, {{"votes", votes}}).value();
}

Layout with_newcomer(const Layout& parent, std::uint64_t seed) {
  Random random(100 + seed);
  std::vector<Member> members = parent.members;
  members.push_back(make_member(100 + seed, random, {2, 1, 1}, {100}));
  return next_layout(parent, std::move(members)).value();
}

TEST(NextLayout, FollowsItsParentAndKeepsTheRest) {
  const Layout first = layout_of(6);
  const Layout second = with_newcomer(first, 1);
  EXPECT_EQ(second.version, static_cast<LayoutVersion>(2));
  EXPECT_EQ(second.parent, digest_of(first));
  EXPECT_EQ(second.cluster, first.cluster);
  EXPECT_EQ(second.buckets, first.buckets);
  EXPECT_EQ(second.members.size(), 7U);
  EXPECT_EQ(with_newcomer(first, 1), second);
}

// The draft alone would move more, and another planner's version must not move anything.
TEST(NextLayout, I16_TheRingHasTheOwnersThatTheLayoutNames) {
  Layout layout = layout_of(6);
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const Ring before = Ring::build(layout);
    layout = with_newcomer(layout, seed);
    const Ring ring = Ring::build(layout);
    ASSERT_EQ(layout.assignment.copies, 5U);
    for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
      const auto walk = ring.walk(static_cast<Slot>(slot));
      const auto owners = layout.assignment.owners_of(slot);
      ASSERT_TRUE(std::equal(owners.begin(), owners.end(), walk.begin()));
      ASSERT_EQ(std::set<std::uint16_t>(walk.begin(), walk.end()).size(), layout.members.size());
    }
    const auto owned = ring.slots_owned(5)[*ring.index_of(layout.members.back().id)];
    EXPECT_GT(owned, 0U);
    EXPECT_LT(moved_pairs(before, ring, 5), kSlotCount * 5 / 6);
  }
}

TEST(NextLayout, AChangeOfNothingMovesNothing) {
  const Layout first = layout_of(6);
  const Layout second = next_layout(first, first.members).value();
  const Layout third = next_layout(second, second.members).value();
  EXPECT_EQ(third.assignment, second.assignment);
}

TEST(NextLayout, RefusesWhatAFirstLayoutRefuses) {
  const Layout layout = layout_of(5);
  std::vector<Member> members = layout.members;
  members.pop_back();
  const auto refused = next_layout(layout, members);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::invalid_argument);
  EXPECT_NE(refused.error().message.find("bucket 'votes'"), std::string::npos);
}

TEST(NextLayout, TravelsAsBytes) {
  const CheckGuard guard;  // a check that fails on foreign bytes would stop the node
  const Layout layout = with_newcomer(layout_of(6), 1);
  const Bytes good = encode_layout(layout);
  const auto decoded = decode_layout(good);
  ASSERT_TRUE(decoded);
  EXPECT_EQ(*decoded, layout);
  EXPECT_FALSE(decode_layout(good + '\0'));
  Random random(1);
  for (int i = 0; i < 200; ++i) {
    EXPECT_FALSE(decode_layout(BytesView(good).substr(0, random.below(good.size()))));
    Bytes bytes = good;
    bytes[random.below(good.size())] = static_cast<char>(random.below(256));
    const auto other = decode_layout(bytes);
    EXPECT_TRUE(!other || encode_layout(*other) == bytes);
  }
}

TEST(NextLayout, BytesWithImpossibleOwnersAreRefused) {
  const Layout layout = with_newcomer(layout_of(6), 1);
  const auto is_refused = [&](const auto& change) {
    Layout other = layout;
    change(other.assignment);
    return !decode_layout(encode_layout(other));
  };
  EXPECT_FALSE(is_refused([](Assignment&) {}));
  EXPECT_TRUE(is_refused([](Assignment& a) { a.owners[0] = 7; }));
  EXPECT_TRUE(is_refused([](Assignment& a) { a.owners[1] = a.owners[0]; }));
  EXPECT_TRUE(is_refused([](Assignment& a) { a.owners.pop_back(); }));
  EXPECT_TRUE(is_refused([](Assignment& a) {
    a.copies = 4;
    a.owners.resize(kSlotCount * 4);
  }));
}

BucketProperties quorums(int r, int w) {
  BucketProperties properties;
  properties.r = QuorumSize::count(static_cast<std::int16_t>(r));
  properties.w = QuorumSize::count(static_cast<std::int16_t>(w));
  return properties;
}

TEST(NextLayout, ABucketGetsPropertiesAndNothingMoves) {
  const Layout first = layout_of(6);
  const Layout second = with_bucket(first, "carts", quorums(3, 2)).value();
  EXPECT_TRUE(check_next(first, second).has_value());
  EXPECT_TRUE(has_same_places(first, second));
  EXPECT_EQ(second.properties_of("carts"), quorums(3, 2));
  EXPECT_EQ(second.properties_of("others"), first.defaults());
  EXPECT_EQ(decode_layout(encode_layout(second)).value(), second);
  EXPECT_FALSE(check_next(second, first).has_value());
}

// By each step, reads must go on to meet what was acknowledged before, and what others acknowledge
// who know only one of the two layouts.
TEST(NextLayout, I10QuorumsChangeInStepsThatOverlap) {
  const Layout first = layout_of(6);
  for (int r = 1; r <= 3; ++r) {
    for (int w = 1; w <= 3; ++w) {
      const bool overlaps = 2 + r > 3 && w + 2 > 3;
      EXPECT_EQ(with_bucket(first, "carts", quorums(r, w)).has_value(), overlaps) << r << " " << w;
    }
  }
  // Who never promised it need not keep it.
  const Layout loose = first_layout(first.members, quorums(1, 1), {}).value();
  EXPECT_TRUE(with_bucket(loose, "carts", quorums(1, 2)).has_value());
}

TEST(NextLayout, WhatNodesCannotFollowIsRefused) {
  const Layout first = layout_of(6);
  const Layout second = with_bucket(first, "carts", quorums(2, 2)).value();
  BucketProperties fewer = quorums(1, 1);
  fewer.n = 1;
  EXPECT_TRUE(with_bucket(first, "new", fewer).has_value());
  EXPECT_FALSE(with_bucket(second, "carts", fewer).has_value());
  BucketProperties more;
  more.n = 6;
  EXPECT_FALSE(with_bucket(first, "new", more).has_value());
  EXPECT_FALSE(check_next(first, with_newcomer(first, 1)).has_value());
  Layout without = second;
  without.version = static_cast<LayoutVersion>(3);
  without.parent = digest_of(second);
  without.buckets.erase("carts");
  EXPECT_FALSE(check_next(second, without).has_value());
  const NodeId& member = first.members.front().id;
  const Layout renewed = with_life(first, member, 7);
  EXPECT_TRUE(check_next(first, renewed).has_value());
  EXPECT_FALSE(check_next(renewed, with_life(renewed, member, 6)).has_value());
}

}  // namespace
}  // namespace dynakv::test
