// Planted bugs of the choice of layouts. Each ends in two layouts that are both the second one.
#include <gtest/gtest.h>

#include <set>
#include <vector>

#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/repair/tree_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "tests/cpp/support/layout_changes.h"

namespace dynakv {
namespace {

using testing::CoreCluster;

class LayoutCanary : public ::testing::Test {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

/// Whether nodes have different layouts of one version.
bool has_two_second_layouts(CoreCluster& cluster) {
  std::set<std::pair<std::uint64_t, std::uint64_t>> digests;
  for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
    const Layout& layout = *cluster.core(static_cast<int>(i)).layout();
    const Hash128 digest = digest_of(layout);
    if (to_number(layout.version) == 2) digests.insert({digest.high, digest.low});
  }
  return digests.size() > 1;
}

void let_time_pass(CoreCluster& cluster, Duration span = seconds(6)) {
  for (Duration passed; passed < span; passed = passed + milliseconds(100)) {
    cluster.advance(milliseconds(100));
  }
}

/// Two sides of a partition wish for different layouts.
bool both_sides_choose() {
  CoreCluster cluster(4);
  const Layout one = testing::with_own_properties(cluster.layout, "one");
  const Layout other = testing::with_own_properties(cluster.layout, "other");
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message&) {
    const int a = cluster.index_of(from);
    const int b = cluster.index_of(to);
    return a < 0 || b < 0 || (a < 2) == (b < 2);
  };
  testing::begin_change(cluster, 0, one);
  testing::begin_change(cluster, 2, other);
  let_time_pass(cluster);
  return has_two_second_layouts(cluster);
}

TEST_F(LayoutCanary, HalfOfTheMembersAreNoMajority) {
  EXPECT_FALSE(both_sides_choose());
  planted_canary = &row_of(Canary::half_is_majority);
  EXPECT_TRUE(both_sides_choose()) << "the planted bug is not caught";
}

/// Only votes, and what asks for them, get through: nobody is told what was chosen.
bool is_about_votes(const Message& message) {
  return holds_alternative<LayoutProposal>(message.body) ||
         holds_alternative<LayoutVote>(message.body) ||
         holds_alternative<LayoutChange>(message.body);
}

/// A proposer's last question comes late, after another one had its layout chosen.
bool a_late_proposal_is_agreed_to() {
  CoreCluster cluster(3);
  const Layout early = testing::with_own_properties(cluster.layout, "early");
  const Layout late = testing::with_own_properties(cluster.layout, "late");
  std::vector<CoreCluster::Envelope> held;
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (!is_about_votes(message) || from == cluster.id(2) || to == cluster.id(2)) return false;
    const auto* proposal = get_if<LayoutProposal>(&message.body);
    if (proposal == nullptr || proposal->next.empty()) return true;
    held.push_back({from, to, message});
    return false;
  };
  testing::begin_change(cluster, 0, early);
  cluster.run();
  EXPECT_FALSE(held.empty());
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    return is_about_votes(message) && from != cluster.id(0) && to != cluster.id(0);
  };
  testing::begin_change(cluster, 2, late);
  let_time_pass(cluster, seconds(1));
  EXPECT_EQ(digest_of(*cluster.core(2).layout()), digest_of(late));
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return is_about_votes(message);
  };
  cluster.queue.assign(held.begin(), held.end());
  cluster.run();
  return has_two_second_layouts(cluster);
}

TEST_F(LayoutCanary, WhoPromisedALaterBallotAgreesToNoEarlierOne) {
  EXPECT_FALSE(a_late_proposal_is_agreed_to());
  planted_canary = &row_of(Canary::promises_broken);
  EXPECT_TRUE(a_late_proposal_is_agreed_to()) << "the planted bug is not caught";
}

/// Node 0 has its layout chosen by itself and the node behind it, and is cut off before it tells.
void choose_unseen(CoreCluster& cluster, const Layout& next) {
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    const bool has_chosen = to_number(cluster.core(0).layout()->version) > 1;
    return is_about_votes(message) && from != cluster.id(2) && to != cluster.id(2) && !has_chosen;
  };
  testing::begin_change(cluster, 0, next);
  cluster.run();
  EXPECT_EQ(digest_of(*cluster.core(0).layout()), digest_of(next));
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message&) {
    return from != cluster.id(0) && to != cluster.id(0);
  };
}

/// Another proposer comes when a layout was chosen that it has not heard of.
bool a_choice_is_made_twice() {
  CoreCluster cluster(3);
  choose_unseen(cluster, testing::with_own_properties(cluster.layout, "first"));
  testing::begin_change(cluster, 2, testing::with_own_properties(cluster.layout, "second"));
  let_time_pass(cluster);
  return has_two_second_layouts(cluster);
}

TEST_F(LayoutCanary, AProposerTakesOverWhatMayBeChosen) {
  EXPECT_FALSE(a_choice_is_made_twice());
  planted_canary = &row_of(Canary::agreements_ignored);
  EXPECT_TRUE(a_choice_is_made_twice()) << "the planted bug is not caught";
}

/// The same, when the node that could tell of the choice was wiped meanwhile.
bool a_forgotten_choice_is_made_twice() {
  CoreCluster cluster(3);
  choose_unseen(cluster, testing::with_own_properties(cluster.layout, "first"));
  testing::wipe(cluster, 1, {2});
  let_time_pass(cluster);
  testing::begin_change(cluster, 2, testing::with_own_properties(cluster.layout, "second"));
  let_time_pass(cluster);
  return has_two_second_layouts(cluster);
}

TEST_F(LayoutCanary, AWipedMembersVoteDoesNotCount) {
  EXPECT_FALSE(a_forgotten_choice_is_made_twice());
  planted_canary = &row_of(Canary::forgotten_votes_count);
  EXPECT_TRUE(a_forgotten_choice_is_made_twice()) << "the planted bug is not caught";
}

/// A write is acknowledged by one owner, and by hints for the two others. Then the slot moves to
/// nodes that copy only from those two.
bool is_write_kept_through_a_move() {
  CoreCluster cluster(8);
  const Bytes key = "k";
  const Slot slot = slot_of(token_of_key(key));
  const std::vector<NodeId> walk = Ring::build(cluster.layout).preference_list(slot, 8);
  const std::vector<int> away{cluster.index_of(walk[1]), cluster.index_of(walk[2])};
  for (const int node : away) cluster.crash(node);
  EXPECT_FALSE(CoreCluster::error_of(cluster.put(0, key, "v")));
  bool is_held = true;
  cluster.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
    return !is_held || (!holds_alternative<ReplicaPut>(message.body) &&
                        !holds_alternative<LeafPage>(message.body) &&
                        (from != walk[0] || !holds_alternative<RecoveryPage>(message.body)));
  };
  for (const int node : away) {
    cluster.start(node);
    cluster.connect(node);
  }
  Layout planned = cluster.layout;
  planned.assignment = assignment_of(planned);
  for (std::size_t i = 0; i < 3; ++i) {
    const auto place = planned.find(walk[5 + i]) - planned.members.data();
    planned.assignment.owners[to_number(slot) * 3 + i] = static_cast<std::uint16_t>(place);
  }
  cluster.finish(begin_change(cluster, 0, with_move(cluster.layout, planned).value()));
  for (int i = 0; i < 1500 && cluster.core(0).layout()->move.stage != MoveStage::settled; ++i) {
    cluster.advance(milliseconds(100));
  }
  EXPECT_EQ(cluster.core(0).layout()->move.stage, MoveStage::settled);
  is_held = false;
  let_time_pass(cluster, seconds(20));
  return CoreCluster::values_of(cluster.get(3, key)) == std::multiset<Bytes>{"v"};
}

TEST_F(LayoutCanary, AFormerOwnerHandsOverWhatOnlyItHas) {
  EXPECT_TRUE(is_write_kept_through_a_move());
  planted_canary = &row_of(Canary::moved_copies_are_dropped);
  EXPECT_FALSE(is_write_kept_through_a_move()) << "the planted bug is not caught";
}

}  // namespace
}  // namespace dynakv
