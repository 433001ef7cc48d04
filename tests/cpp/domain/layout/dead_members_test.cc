// Dead members can be removed at every stage of a change, as long as N members survive.
#include "dynakv/domain/layout/dead_members.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/layout_steps.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv::test {
namespace {

class DeadMembers : public ::testing::Test {
 protected:
  Layout cluster_of(std::size_t count, int n = 3) const {
    BucketProperties defaults;
    defaults.n = n;
    defaults.r = defaults.w = QuorumSize::majority();
    return first_layout(first(count), defaults, {}).value();
  }
  Layout moving_to(const Layout& parent, std::size_t count) const {
    return with_move(parent, next_layout(parent, first(count)).value()).value();
  }
  std::vector<Member> first(std::size_t count) const {
    return {nodes_.begin(), nodes_.begin() + static_cast<std::ptrdiff_t>(count)};
  }
  NodeId id(std::size_t index) const { return nodes_[index].id; }

  /// Takes steps until the dead are gone. Every node must accept each of them.
  static Layout remove(Layout layout, const std::vector<NodeId>& dead, const Layout& planned) {
    for (int steps = 0; steps < 2 && layout.find(dead.front()) != nullptr; ++steps) {
      const auto next = removal_step(layout, dead, planned);
      EXPECT_TRUE(next) << next.error().message;
      if (!next) break;
      EXPECT_TRUE(check_next(layout, *next));
      EXPECT_EQ(decode_next(layout, encode_next(layout, *next)).value(), *next);
      layout = *next;
    }
    EXPECT_EQ(layout.find(dead.front()), nullptr);
    return layout;
  }

  const std::vector<Member> nodes_ = make_layout(7, 1, {1}, {100}).members;
};

TEST_F(DeadMembers, AnyMemberCanDieAtAnyStageOfAJoinALeaveOrAResize) {
  BucketProperties wider = cluster_of(4).defaults();
  wider.n = 4;
  const Layout resizing = with_copies(cluster_of(5), Bytes(kOtherBuckets), wider).value();
  for (const Layout& moving :
       {moving_to(cluster_of(3), 4), moving_to(cluster_of(4), 3), resizing}) {
    for (const Layout& parent : {moving, with_next_stage(moving)}) {
      for (const std::size_t index : {0U, 3U}) {
        const Layout after = remove(parent, {id(index)}, Layout{});
        EXPECT_EQ(after, after_removal(parent, {id(index)}, Layout{}).value());
      }
    }
  }
}

TEST_F(DeadMembers, AJoinIsGivenUpWhenTheJoiningNodeDies) {
  const Layout before = cluster_of(6);
  const Layout after = remove(moving_to(before, 7), {id(6)}, Layout{});
  EXPECT_EQ(after.move.stage, MoveStage::settled);
  EXPECT_EQ(after.assignment, assignment_of(before));
}

TEST_F(DeadMembers, ALeavingMemberGetsNoPlacesWhileOthersAreFree) {
  const Layout after = remove(moving_to(cluster_of(7), 6), {id(0)}, Layout{});
  ASSERT_EQ(after.move.stage, MoveStage::moving);
  EXPECT_EQ(idle_members(with_next_stage(with_next_stage(after))), std::vector{id(6)});
}

TEST_F(DeadMembers, OnlyWithoutAMajorityOneLayoutEndsTheMoveAndRemovesThem) {
  const Layout pair = moving_to(cluster_of(1, 1), 2);
  for (const Layout& parent : {pair, with_next_stage(pair)}) {
    for (const std::size_t index : {0U, 1U}) {
      const Layout after = remove(parent, {id(index)}, Layout{});
      EXPECT_EQ(to_number(after.version), to_number(parent.version) + 1);
    }
  }
  const Layout joining = moving_to(cluster_of(3), 4);
  Layout shortcut = after_removal(joining, {id(0)}, Layout{}).value();
  shortcut.version = successor_of(joining).version;
  shortcut.parent = digest_of(joining);
  shortcut.move.begun_from = joining.version;
  EXPECT_FALSE(check_next(joining, shortcut));
}

TEST_F(DeadMembers, NoMoveIsEndedWhenTooFewMembersWouldSurvive) {
  EXPECT_FALSE(removal_step(moving_to(cluster_of(3), 4), {id(0), id(1)}, Layout{}));
}

}  // namespace
}  // namespace dynakv::test
