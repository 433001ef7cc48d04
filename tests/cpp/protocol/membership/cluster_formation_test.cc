// How the first members come to one layout.
#include "dynakv/protocol/membership/cluster_formation.h"

#include "dynakv/protocol/membership/former_cluster.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "tests/cpp/support/machine_state.h"

namespace dynakv::testing {
namespace {

std::vector<Member> first_members(int count) {
  std::vector<Member> members;
  for (int i = 0; i < count; ++i) members.push_back({.name = "n" + std::to_string(i)});
  return members;
}

class ClusterFormationTest : public ::testing::Test {
 protected:
  Status begin(int count, int n = 1) {
    return state_.formation.begin({first_members(count), copies(n), {}});
  }
  void greet(const Hello& hello) {
    Outbox out;
    state_.formation.handle_peer_up(state_.now, hello, out);
    EXPECT_TRUE(out.empty());
  }

  MachineState state_;
};

TEST_F(ClusterFormationTest, TheLayoutComesWithTheLastMembersIdAndOnce) {
  ASSERT_TRUE(begin(3).has_value());
  EXPECT_FALSE(state_.formation.take_layout().has_value());
  greet(state_.hello_of(2));
  EXPECT_FALSE(state_.formation.take_layout().has_value());
  greet(state_.hello_of(1));
  const auto formed = state_.formation.take_layout();
  ASSERT_TRUE(formed && *formed);
  EXPECT_EQ(**formed, state_.layout_of(3));
  EXPECT_FALSE(state_.formation.take_layout().has_value());
  EXPECT_TRUE(state_.formation.members().empty());
}

TEST_F(ClusterFormationTest, ANodeAloneFormsAtOnce) {
  ASSERT_TRUE(begin(1).has_value());
  EXPECT_TRUE(state_.formation.take_layout().has_value());
}

TEST_F(ClusterFormationTest, WhatTheLayoutWillRefuseIsRefusedAtOnce) {
  EXPECT_FALSE(begin(3, 4).has_value()) << "N of more than there are";
  EXPECT_TRUE(state_.formation.members().empty());
  const std::vector<Member> strangers{{.name = "n1"}, {.name = "n2"}};
  const Status begun = state_.formation.begin({strangers, copies(1), {}});
  EXPECT_EQ(begun.error().code, ErrorCode::invalid_argument) << "this node is not in the list";
}

TEST_F(ClusterFormationTest, WhoHasALayoutFormsNone) {
  state_.view.adopt(state_.layout_of(3));
  EXPECT_TRUE(begin(3).has_value()) << "the same names: it goes on with what it has";
  EXPECT_TRUE(state_.formation.members().empty());
  EXPECT_EQ(begin(4).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(begin(2).error().code, ErrorCode::invalid_argument) << "fewer are others, too";
  const Status other = begin(3, 2);
  ASSERT_FALSE(other.has_value()) << "other properties would be ignored in silence";
  EXPECT_NE(other.error().message.find("n is 1, not 2"), Bytes::npos) << other.error().message;
}

TEST_F(ClusterFormationTest, TwoNodesOfOneIdFormNothing) {
  ASSERT_TRUE(begin(3).has_value());
  greet(state_.hello_of(1));
  Hello copy = state_.hello_of(2);
  copy.sender = MachineState::other(1);
  greet(copy);
  const auto formed = state_.formation.take_layout();
  ASSERT_TRUE(formed.has_value());
  EXPECT_FALSE(formed->has_value());
}

TEST_F(ClusterFormationTest, WhoGivesUpIsToldWhomItKnew) {
  ASSERT_TRUE(begin(3).has_value());
  EXPECT_EQ(state_.formation.give_up().size(), 3u);
  greet(state_.hello_of(1));
  greet(state_.hello_of(2));
  EXPECT_FALSE(state_.formation.take_layout().has_value());
}

TEST_F(ClusterFormationTest, EachMemberBringsItsZoneAndCapacityUnlessTheListHasOne) {
  state_.options.zone = "east/r1";
  std::vector<Member> members = first_members(3);
  members[2].zone = "listed/r1";
  ASSERT_TRUE(state_.formation.begin({members, copies(1), {}}).has_value());
  for (const int i : {1, 2}) {
    Hello hello = state_.hello_of(i);
    hello.zone = "west/r1";
    hello.capacity_percent = 250;
    greet(hello);
  }
  const Layout layout = state_.formation.take_layout().value().value();
  EXPECT_EQ(layout.find_by_name("n0")->zone, "east/r1");
  EXPECT_EQ(layout.find_by_name("n1")->zone, "west/r1");
  EXPECT_EQ(layout.find_by_name("n1")->capacity_percent, 250u);
  EXPECT_EQ(layout.find_by_name("n2")->zone, "listed/r1");
}

TEST_F(ClusterFormationTest, OtherTermsAreRefusedInClustersOfAnySize) {
  for (const int count : {3, 500}) {
    const auto hello_with = [&](int n) {
      MachineState peer;
      std::vector<Member> members = first_members(count);
      std::ranges::reverse(members);
      EXPECT_TRUE(peer.formation.begin({members, copies(n), {}}).has_value());
      Hello hello = state_.hello_of(1);
      hello.padding = encode_padding({.first_cluster = peer.formation.terms()});
      EXPECT_LE(hello.padding.size(), kHelloPaddingBytesMax);
      return hello;
    };
    ASSERT_TRUE(begin(count).has_value());
    EXPECT_TRUE(state_.formation.check(hello_with(1)).has_value());
    const Status other = state_.formation.check(hello_with(2));
    ASSERT_FALSE(other.has_value());
    EXPECT_NE(other.error().message.find(count == 3 ? "n is 2, not 1" : "differ;"), Bytes::npos);
  }
}

TEST_F(ClusterFormationTest, NothingFormsBesideALayoutThatAPeerHas) {
  ASSERT_TRUE(begin(2).has_value());
  Hello formed = state_.hello_of(1);
  formed.cluster = {7, 7};
  greet(formed);
  EXPECT_FALSE(state_.formation.take_layout().has_value());
  formed.cluster = state_.layout_of(2).cluster;
  greet(formed);
  EXPECT_TRUE(state_.formation.take_layout().has_value());
}

TEST_F(ClusterFormationTest, AMemberThatDisconnectsIsForgotten) {
  ASSERT_TRUE(begin(3).has_value());
  greet(state_.hello_of(1));
  Outbox out;
  state_.formation.handle_peer_down(state_.now, MachineState::other(1), out);
  greet(state_.hello_of(2));
  EXPECT_FALSE(state_.formation.take_layout().has_value());
  EXPECT_TRUE(state_.formation.members()[1].id.is_nil());
}

TEST_F(ClusterFormationTest, ANodeThatHasTakenOverAnIdentityFormsNothing) {
  state_.identity.take_over({5, 5}, 1);
  ASSERT_TRUE(begin(1).has_value());
  EXPECT_FALSE(state_.formation.take_layout().has_value());
}

Layout cluster_named(std::uint64_t origin, const std::vector<std::string>& names) {
  std::vector<Member> members;
  for (const std::string& name : names) {
    members.push_back({{origin, members.size() + 1}, name, name + ":1"});
  }
  return first_layout(members, copies(1), {}).value();
}

TEST(FormerCluster, OneMachineYieldsToAnyMemberThatKnowsItsNameAndAddress) {
  const Layout own = cluster_named(1, {"a/0", "a/1"});
  const Layout former = cluster_named(2, {"a/0", "a/1", "b", "c", "d"});
  Member self = own.members[0];
  EXPECT_TRUE(must_yield(self, own, former, {{2, 3}}));
  EXPECT_FALSE(must_yield(self, own, former, {{3, 3}})) << "the caller is not a member";
  EXPECT_FALSE(must_yield(self, own, cluster_named(2, {"x", "y", "b"}), {{2, 3}}));
  self.address = "elsewhere:1";
  EXPECT_FALSE(must_yield(self, own, former, {{2, 3}}));
}

TEST(FormerCluster, SeveralMachinesYieldOnlyToHalfOfTheMembers) {
  Layout own = cluster_named(1, {"a", "b"});
  const Layout former = cluster_named(2, {"a", "b", "c", "d"});
  EXPECT_FALSE(must_yield(own.members[0], own, former, {{2, 3}}));
  EXPECT_FALSE(must_yield(own.members[0], own, former, {{2, 2}, {2, 3}})) << "b was rebuilt";
  EXPECT_TRUE(must_yield(own.members[0], own, former, {{2, 3}, {2, 4}}));
  own.move.begun_from = LayoutVersion{1};
  EXPECT_FALSE(must_yield(own.members[0], own, former, {{2, 3}, {2, 4}}));
}

}  // namespace
}  // namespace dynakv::testing
