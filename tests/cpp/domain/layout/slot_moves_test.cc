// Slots come to other owners in steps, and who may take one depends on what the members know.
#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/domain/layout/layout_steps.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv::test {
namespace {

class SlotMoves : public ::testing::Test {
 protected:
  SlotMoves() : first_(first_layout(make_layout(5, 1, {1}, {100}).members, {}, {}).value()) {}

  Member newcomer(std::size_t number = 9) {
    Random random(number);
    return make_member(number, random, {1}, {100});
  }
  Layout with_newcomer(const Layout& parent) {
    std::vector<Member> members = parent.members;
    members.push_back(newcomer());
    return with_move(parent, next_layout(parent, members).value()).value();
  }
  static Layout without_last(const Layout& parent) {
    std::vector<Member> members = parent.members;
    members.pop_back();
    return with_move(parent, next_layout(parent, members).value()).value();
  }
  static Layout settled(Layout layout) {
    while (layout.move.stage != MoveStage::settled) layout = with_next_stage(layout);
    return layout;
  }
  /// All members are so far, but for those in `others`.
  static std::optional<Layout> due(const Layout& layout, MemberProgress all,
                                   std::map<NodeId, MemberProgress> others = {}) {
    return due_step(layout, [&](const NodeId& id) {
      const auto other = others.find(id);
      return other != others.end() ? other->second : all;
    });
  }

  const Layout first_;
};

TEST_F(SlotMoves, AJoinGoesThroughThreeLayouts) {
  const Layout moving = with_newcomer(first_);
  const NodeId joined = newcomer().id;
  EXPECT_EQ(moving.members.size(), 6U);
  EXPECT_EQ(moving.move.begun_from, first_.version);
  const Ring before = Ring::build(first_);
  const Ring ring = Ring::build(moving);
  const Ring after = Ring::build(settled(moving));
  int gained = 0;
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    // Reads stay where they are, and writes go to both.
    ASSERT_EQ(ring.preference_list(slot, 3), before.preference_list(slot, 3));
    std::vector<NodeId> others;
    for (const std::uint16_t member : ring.others(slot, 3)) others.push_back(ring.node(member));
    ASSERT_EQ(others, after.preference_list(slot, 3));
    gained += after.owns(joined, slot, 3) ? 1 : 0;
    ASSERT_EQ(ring.owns(joined, slot, 3), after.owns(joined, slot, 3));
  }
  EXPECT_NEAR(gained, kSlotCount / 2, 1);
  const Layout switched = with_next_stage(moving);
  EXPECT_EQ(switched.assignment, moving.move.others);
  EXPECT_EQ(switched.move.others, moving.assignment);
  EXPECT_TRUE(idle_members(settled(moving)).empty());
}

TEST_F(SlotMoves, WhoLeavesStaysUntilItIsClear) {
  const NodeId leaving = first_.members.back().id;
  const Layout moving = without_last(first_);
  EXPECT_TRUE(idle_members(moving).empty());
  const Layout idle = settled(moving);
  ASSERT_EQ(idle_members(idle), std::vector{leaving});
  const Ring ring = Ring::build(idle);
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto walk = ring.preference_list(static_cast<Slot>(i), static_cast<int>(kWalkLength));
    ASSERT_EQ(std::count(walk.begin(), walk.end(), leaving), 0) << "it takes no hints";
  }
  const MemberProgress done{idle.version, true, true};
  EXPECT_FALSE(due(idle, done, {{leaving, {idle.version, true, false}}}));
  EXPECT_FALSE(due(idle, done, {{leaving, {moving.version, true, true}}}));
  const Layout gone = due(idle, done).value();
  EXPECT_EQ(gone.members.size(), 4U);
  EXPECT_EQ(gone.find(leaving), nullptr);
  EXPECT_TRUE(check_next(idle, gone).has_value());
  EXPECT_FALSE(due(gone, {gone.version, true, true}));
}

TEST_F(SlotMoves, ReadsSwitchWhenEveryComingOwnerIsComplete) {
  const Layout moving = with_newcomer(first_);
  const MemberProgress done{moving.version, true, true};
  EXPECT_FALSE(due(moving, done, {{newcomer().id, {moving.version, false, true}}}));
  EXPECT_FALSE(due(moving, done, {{first_.members[0].id, {first_.version, true, true}}}));
  EXPECT_EQ(due(moving, done)->move.stage, MoveStage::switched);
}

// Else those who know nothing of it could answer a read among themselves.
TEST_F(SlotMoves, OwnersBeforeAreLetGoWhenEnoughOfThemKnow) {
  const Layout switched = with_next_stage(with_newcomer(first_));
  const MemberProgress done{switched.version, true, true};
  const MemberProgress behind{first_.version, true, true};
  EXPECT_EQ(due(switched, done)->move.stage, MoveStage::settled);
  // With R=2 of 3, one of each slot's owners may be away; no two nodes are, which share a slot.
  EXPECT_TRUE(due(switched, done, {{first_.members[0].id, behind}}));
  EXPECT_FALSE(
      due(switched, done, {{first_.members[0].id, behind}, {first_.members[1].id, behind}}));
}

// With R=4 of 6, those in the other datacenter would be enough. A read may also ask for a majority
// in one.
TEST_F(SlotMoves, EnoughOfThemKnowInEachDatacenter) {
  std::vector<Member> members = make_layout(8, 1, {1}, {100}).members;
  for (std::size_t i = 4; i < 8; ++i) members[i].zone = "dc2/r1";
  const BucketProperties six{.n = 6, .r = QuorumSize::majority(), .w = QuorumSize::majority()};
  const Layout first = first_layout(members, six, {}).value();
  members[0].capacity_percent = 50;
  const Layout planned = next_layout(first, members).value();
  const Layout switched = with_next_stage(with_move(first, planned).value());
  const MemberProgress done{switched.version, true, true};
  const MemberProgress behind{first.version, true, true};
  std::map<NodeId, MemberProgress> unaware;
  for (std::size_t i = 0; i < 4; ++i) unaware[members[i].id] = behind;
  EXPECT_FALSE(due(switched, done, unaware));
  unaware.erase(members[0].id);
  unaware.erase(members[1].id);
  unaware.erase(members[2].id);
  EXPECT_TRUE(due(switched, done, unaware));
}

TEST_F(SlotMoves, EachStepIsAgreedToAndNothingElse) {
  const Layout moving = with_newcomer(first_);
  const Layout switched = with_next_stage(moving);
  const Layout after = with_next_stage(switched);
  for (const auto& [parent, next] :
       {std::pair{first_, moving}, std::pair{moving, switched},
        std::pair{moving, without_move(moving)}, std::pair{switched, after}}) {
    EXPECT_TRUE(check_next(parent, next).has_value()) << check_next(parent, next).error().message;
    EXPECT_EQ(decode_layout(encode_layout(next)).value(), next);
    EXPECT_EQ(decode_next(parent, encode_next(parent, next)).value(), next);
  }
  EXPECT_FALSE(with_move(moving, next_layout(first_, first_.members).value()));
  Layout skipped = next_layout(first_, first_.members).value();
  EXPECT_FALSE(check_next(first_, skipped));
  Layout stolen = moving;
  std::swap(stolen.assignment, stolen.move.others);
  EXPECT_FALSE(check_next(first_, stolen)) << "reads would go to who has nothing";
  Layout gone = successor_of(after);
  gone.members.pop_back();
  EXPECT_FALSE(check_next(after, gone));
}

TEST_F(SlotMoves, WhatNodesDoByThemselvesTravelsAsAFewBytes) {
  const Layout moving = with_newcomer(first_);
  const Layout switched = with_next_stage(moving);
  EXPECT_EQ(encode_next(moving, switched).size(), 1U);
  EXPECT_EQ(encode_next(moving, without_move(moving)).size(), 1U);
  const Layout renewed = with_life(moving, newcomer().id, 7);
  EXPECT_EQ(decode_next(moving, encode_next(moving, renewed)).value(), renewed);
  EXPECT_LT(encode_next(moving, renewed).size(), 30U);
  const Layout carts = with_bucket(moving, "carts", {}).value();
  EXPECT_EQ(decode_next(moving, encode_next(moving, carts)).value(), carts);
  EXPECT_LT(encode_next(moving, carts).size(), 1000U);
  EXPECT_FALSE(decode_next(first_, encode_next(moving, switched)));
  EXPECT_FALSE(decode_next(first_, "nonsense"));
}

TEST_F(SlotMoves, AMoveThatIsGivenUpLeavesTheNewcomerIdle) {
  const Layout given_up = without_move(with_newcomer(first_));
  EXPECT_EQ(idle_members(given_up), std::vector{newcomer().id});
  const Ring before = Ring::build(first_);
  const Ring after = Ring::build(given_up);
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    ASSERT_EQ(after.preference_list(slot, 3), before.preference_list(slot, 3));
  }
}

TEST_F(SlotMoves, WhoCannotComeIsToldWhy) {
  Layout planned = next_layout(first_, first_.members).value();
  Member namesake = newcomer();
  namesake.name = first_.members.front().name;
  std::vector<Member> members = first_.members;
  members.erase(members.begin());
  members.push_back(namesake);
  const auto refused = with_move(first_, next_layout(first_, members).value());
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message.find("give the joining node another name"), std::string::npos);
}

TEST_F(SlotMoves, QuorumsStayWhileSlotsMove) {
  BucketProperties properties;
  properties.w = QuorumSize::all();
  const Layout known = with_bucket(first_, "carts", {}).value();
  const Layout moving = with_newcomer(known);
  EXPECT_FALSE(with_bucket(moving, "carts", properties));
  EXPECT_TRUE(with_bucket(moving, "new", properties));
  BucketProperties quieter;
  quieter.read_repair = ReadRepair::off;
  EXPECT_TRUE(with_bucket(moving, "carts", quieter));
  EXPECT_TRUE(with_bucket(settled(moving), "carts", properties));
}

Layout plan_without(const Layout& parent, const std::vector<NodeId>& dead,
                    const std::vector<Member>& newcomers = {}) {
  std::vector<Member> members = parent.members;
  std::erase_if(members, [&](const Member& member) {
    return std::find(dead.begin(), dead.end(), member.id) != dead.end();
  });
  members.insert(members.end(), newcomers.begin(), newcomers.end());
  const auto next = without_dead(parent, dead, next_layout(parent, members).value());
  EXPECT_TRUE(next) << next.error().message;
  return next.value_or(Layout{});
}

/// Who owned a slot and lives still does, in its place; the others had no place there.
void expect_only_places_of(const std::vector<NodeId>& dead, const Layout& parent,
                           const Layout& next) {
  const Ring before = Ring::build(parent);
  const Ring after = Ring::build(next);
  const auto groups = [](const Ring& ring, Slot slot) {
    std::vector<std::vector<NodeId>> both{ring.preference_list(slot, 3), {}};
    for (const std::uint16_t other : ring.others(slot, 3)) both[1].push_back(ring.node(other));
    return both;
  };
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    const auto old_groups = groups(before, slot);
    const auto new_groups = groups(after, slot);
    for (std::size_t group = 0; group < 2; ++group) {
      ASSERT_EQ(old_groups[group].size(), new_groups[group].size());
      for (std::size_t place = 0; place < old_groups[group].size(); ++place) {
        const NodeId& owner = new_groups[group][place];
        if (std::count(dead.begin(), dead.end(), old_groups[group][place]) == 0) {
          ASSERT_EQ(owner, old_groups[group][place]);
        } else {
          ASSERT_FALSE(before.owns(owner, slot, 3));
          ASSERT_EQ(std::count(new_groups[group].begin(), new_groups[group].end(), owner), 1);
        }
      }
    }
  }
}

// Rule 11, at any stage of a move.
TEST_F(SlotMoves, ThePlacesOfADeadMemberGoToOthersAtOnce) {
  const Layout moving = with_newcomer(first_);
  const Layout switched = with_next_stage(moving);
  for (const Layout& parent : {first_, moving, switched, settled(moving)}) {
    const std::vector<NodeId> dead{first_.members[1].id};
    const Layout next = plan_without(parent, dead);
    expect_only_places_of(dead, parent, next);
    EXPECT_EQ(next.find(dead.front()), nullptr);
    EXPECT_EQ(next.move.stage, parent.move.stage);
    EXPECT_EQ(next.move.begun_from, parent.version);
    EXPECT_TRUE(check_next(parent, next).has_value());
    EXPECT_EQ(decode_next(parent, encode_next(parent, next)).value(), next);
  }
}

TEST_F(SlotMoves, ANewNodeTakesThePlaceOfADeadOne) {
  std::vector<Member> three(first_.members.begin(), first_.members.begin() + 3);
  const Layout parent = first_layout(three, {}, {}).value();
  const std::vector<NodeId> dead{three[0].id};
  const Layout next = plan_without(parent, dead, {newcomer()});
  expect_only_places_of(dead, parent, next);
  EXPECT_EQ(Ring::build(next).slots_owned(3), std::vector<std::uint32_t>(3, kSlotCount));
  EXPECT_TRUE(check_next(parent, next).has_value());
  const auto nobody = without_dead(parent, dead, parent);
  ASSERT_FALSE(nobody);
  EXPECT_NE(nobody.error().message.find("too few nodes remain"), std::string::npos);
}

// The layout may have been agreed to so late that its newcomer had gone for ever.
TEST_F(SlotMoves, ANewcomerThatNeverComesHoldsUpNothing) {
  const NodeId lost = newcomer().id;
  const std::map<NodeId, MemberProgress> gone{{lost, {.has_left = true}}};
  const Layout moving = with_newcomer(first_);
  const auto given_up = due(moving, {moving.version, true, true}, gone);
  ASSERT_TRUE(given_up);
  EXPECT_EQ(given_up->move.stage, MoveStage::settled);
  EXPECT_EQ(given_up->assignment, moving.assignment);
  const auto rest = due(*given_up, {given_up->version, true, true}, gone);
  ASSERT_TRUE(rest);
  EXPECT_EQ(rest->members.size(), first_.members.size());

  // It was to take the place of a dead member.
  const Layout heir = plan_without(first_, {first_.members[0].id}, {newcomer()});
  const auto without = due(heir, {heir.version, true, true}, gone);
  ASSERT_TRUE(without);
  EXPECT_EQ(without->find(lost), nullptr);
  EXPECT_TRUE(check_move(heir, *without));
}

TEST_F(SlotMoves, TheDeadLeaveTheOthersNearlyBalanced) {
  const std::vector<NodeId> dead{first_.members[0].id, first_.members[3].id};
  const Layout next = plan_without(first_, dead);
  expect_only_places_of(dead, first_, next);
  for (const std::uint32_t slots : Ring::build(next).slots_owned(3)) {
    EXPECT_EQ(slots, kSlotCount);  // three are left
  }
  const Layout four = plan_without(first_, {first_.members[0].id});
  for (const std::uint32_t slots : Ring::build(four).slots_owned(3)) {
    EXPECT_NEAR(slots, kSlotCount * 3 / 4, kSlotCount / 50);
  }
}

TEST_F(SlotMoves, WhoLivesDoesNotLoseItsPlaceWithTheDead) {
  const std::vector<NodeId> dead{first_.members[1].id};
  const Layout right = plan_without(first_, dead);
  Layout wrong = right;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    std::swap(wrong.assignment.owners[slot * 3], wrong.assignment.owners[slot * 3 + 1]);
    if (wrong.assignment == right.assignment) continue;
    EXPECT_FALSE(check_next(first_, wrong));
    break;
  }
  Layout renamed = right;
  renamed.members[0].name = renamed.members[1].name;
  EXPECT_FALSE(check_next(first_, renamed));
}

}  // namespace
}  // namespace dynakv::test
