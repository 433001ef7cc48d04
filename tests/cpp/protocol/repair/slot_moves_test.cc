// Slots move to other owners while requests go on (docs/internals/layouts.md, rules 5 to 10).
#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/repair/handover_messages.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/layout_changes.h"
#include "tests/cpp/support/reaping.h"

namespace dynakv::testing {
namespace {

constexpr int kKeys = 60;

class SlotMovesTest : public ::testing::Test {
 protected:
  SlotMovesTest() : cluster_(5) {
    cluster_.client_options.timeout = seconds(2);
    cluster_.run();
    for (int i = 0; i < kKeys; ++i) put(key(i), "v" + std::to_string(i));
  }

  static Bytes key(int i) { return "k" + std::to_string(i); }
  void put(const Bytes& name, const Bytes& value) {
    EXPECT_FALSE(CoreCluster::error_of(cluster_.put(0, name, value)));
  }
  const Layout& layout(int node = 0) { return *cluster_.core(node).layout(); }

  /// The first node gets a small part of what it had, and the last ones the rest.
  void begin_move() {
    std::vector<Member> members = layout().members;
    for (Member& member : members) {
      member.capacity_percent = member.name == "n0" ? 10 : member.name == "n4" ? 300 : 100;
    }
    const Layout planned = next_layout(layout(), members).value();
    const Layout next = with_move(layout(), planned).value();
    const Reply reply = cluster_.finish(begin_change(cluster_, 0, next));
    ASSERT_TRUE(holds_alternative<LayoutReply>(reply.outcome))
        << get_as<ErrorReply>(reply.outcome).error.message;
  }
  /// It gives away all that it owns, and is removed then.
  void begin_to_leave(const Bytes& name = "n2") {
    std::vector<Member> members = layout().members;
    std::erase_if(members, [&](const Member& member) { return member.name == name; });
    const Layout planned = next_layout(layout(), members).value();
    cluster_.finish(begin_change(cluster_, 0, with_move(layout(), planned).value()));
  }
  bool is_settled() {
    for (int i = 0; i < 5; ++i) {
      if (!cluster_.node(i).core) continue;
      const bool has_leftovers = cluster_.node(i).timers.contains({TimerKind::handover, 0});
      if (layout(i).move.stage != MoveStage::settled || has_leftovers) return false;
    }
    return true;
  }
  void let_move_end() {
    for (int i = 0; i < 60 && !is_settled(); ++i) cluster_.advance(milliseconds(500));
    EXPECT_TRUE(is_settled());
  }
  bool has_copy(int node, const Bytes& name) {
    return cluster_.node(node)
        .store->get(Space::objects, object_key({"default", name}))
        ->has_value();
  }
  /// Each key is at its owners, and at no other node that runs.
  void expect_in_place() {
    const Ring ring = Ring::build(layout());
    for (int i = 0; i < kKeys; ++i) {
      for (int node = 0; node < 5; ++node) {
        if (!cluster_.node(node).core) continue;
        const Slot slot = slot_of(token_of_key(key(i)));
        EXPECT_EQ(has_copy(node, key(i)), ring.owns(cluster_.id(node), slot, 3))
            << key(i) << " at n" << node;
      }
    }
  }
  void expect_readable() {
    for (int i = 0; i < kKeys; ++i) {
      EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, key(i))),
                std::multiset<Bytes>{"v" + std::to_string(i)});
    }
  }

  /// A key that the first node owns, and gives away in the move that has begun.
  Bytes key_given_away() {
    const Ring ring = Ring::build(layout());
    const std::uint16_t first = *ring.index_of(cluster_.id(0));
    const auto is_given_away = [&](const Bytes& name) {
      const auto coming = ring.others(slot_of(token_of_key(name)), 3);
      // Only the first owner coordinates a conditional write.
      return !coming.empty() && ring.owners(slot_of(token_of_key(name)), 3).front() == first &&
             has_copy(0, name) && std::find(coming.begin(), coming.end(), first) == coming.end();
    };
    int i = 0;
    while (!is_given_away(key(i))) ++i;
    return key(i);
  }
  /// The first node coordinates what `begin` asks for, and hears no owner before reads have
  /// switched to those that come.
  Reply finish_after_switch(
      const std::function<OperationId(int client, const Bytes& name)>& begin) {
    const NodeId first = cluster_.id(0);
    bool may_switch = false;
    cluster_.filter = [&, first](const NodeId& from, const NodeId& to, const Message& message) {
      const auto* error = get_if<ErrorReply>(&message.body);
      if (from == first && error != nullptr) refusals_.push_back(error->error.code);
      if (holds_alternative<RecoveryPage>(message.body)) return may_switch;
      // Its hints stay where they are.
      if (from == first && holds_alternative<ReplicaPut>(message.body)) return false;
      return to != first || !holds_alternative<ReplicaGetReply>(message.body) ||
             layout().move.stage == MoveStage::switched;
    };
    begin_move();
    cluster_.client_options = {.timeout = seconds(60), .silent_after = seconds(60), .prefer = "n0"};
    cluster_.finish(cluster_.begin_write(9, CoreCluster::put_of("any", "v")));  // learns the layout
    refusals_.clear();
    const OperationId operation = begin(9, key_given_away());
    cluster_.run();
    may_switch = true;
    Reply reply = cluster_.finish(operation);
    cluster_.filter = nullptr;
    return reply;
  }

  void start_newcomer() {
    cluster_.nodes.push_back(std::make_unique<TestNode>());
    cluster_.node(5).name = "n5";
    cluster_.node(5).contact_points = {"n0:1"};
    cluster_.start(5);
    cluster_.connect(5);
    cluster_.run();
  }
  Member newcomer() { return {.id = cluster_.id(5), .name = "n5", .address = "n5:1"}; }
  /// Members say which layout they would agree to, and agree to none.
  void keep_agreements_away() {
    cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
      const auto* proposal = get_if<LayoutProposal>(&message.body);
      return proposal == nullptr || proposal->next.empty();
    };
  }
  /// It was wiped, comes back under another id, and reaches one member first. Its first id is gone
  /// for ever.
  void replace_newcomer(int reached) {
    const NodeId first = cluster_.id(5);
    cluster_.crash(5);
    for (int i = 0; i < 10; ++i) cluster_.advance(seconds(1));
    *cluster_.node(5).store = MemoryStore();
    cluster_.start(5, 3);
    cluster_.greet(reached, 5);
    cluster_.greet(5, reached);
    for (int i = 0; i < 5; ++i) cluster_.advance(seconds(1));
    ASSERT_TRUE(cluster_.core(0).membership().find(first)->has_left());
  }
  void wait_until_gone(const NodeId& id) {
    for (int i = 0; i < 120 && layout().find(id) != nullptr; ++i) cluster_.advance(seconds(1));
    EXPECT_EQ(layout().find(id), nullptr);
  }

  /// One ends, and the others notice.
  NodeId lose_member() {
    const NodeId dead = cluster_.id(2);
    cluster_.crash(2);
    cluster_.advance(seconds(1));
    return dead;
  }

  /// An operator says so to the first node.
  Reply call_dead(const std::vector<NodeId>& dead, const std::vector<Member>& newcomers = {}) {
    std::vector<Member> members = layout().members;
    std::erase_if(members, [&](const Member& member) {
      return std::find(dead.begin(), dead.end(), member.id) != dead.end();
    });
    members.insert(members.end(), newcomers.begin(), newcomers.end());
    const Layout planned = next_layout(layout(), members).value();
    return cluster_.finish(
        begin_change(cluster_, 0, without_dead(layout(), dead, planned).value()));
  }
  bool is_recovering() {
    for (const auto& node : cluster_.nodes) {
      if (node->core && node->core->is_recovering()) return true;
    }
    return false;
  }
  void let_recoveries_end() {
    for (int i = 0; i < 60 && (is_recovering() || !is_settled()); ++i) {
      cluster_.advance(milliseconds(500));
    }
    EXPECT_FALSE(is_recovering());
  }

  CoreCluster cluster_;
  /// What the first node refused in finish_after_switch().
  std::vector<ErrorCode> refusals_;
};

// Slots that come from one owner lie far apart, and most of them may be empty.
TEST_F(SlotMovesTest, EmptySlotsNeedNoPagesOfTheirOwn) {
  cluster_.protocol.recovery.scan_count = 1;
  cluster_.protocol.anti_entropy.is_on = false;  // without trees nobody knows which are empty
  for (int i = 0; i < 5; ++i) {
    cluster_.crash(i);
    cluster_.start(i, 1);
    cluster_.connect(i);
  }
  int pages = 0;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    pages += holds_alternative<RecoveryPage>(message.body) ? 1 : 0;
    return true;
  };
  begin_move();
  let_move_end();
  EXPECT_GT(pages, 0);
  EXPECT_LT(pages, 1000);
  expect_in_place();
}

TEST_F(SlotMovesTest, CopiesGoToTheirNewOwnersAndLeaveTheOld) {
  const Ring before = Ring::build(layout());
  begin_move();
  EXPECT_EQ(layout().move.stage, MoveStage::moving);
  expect_readable();
  let_move_end();
  const Ring after = Ring::build(layout());
  EXPECT_LT(after.slots_owned(3)[*after.index_of(cluster_.id(0))],
            before.slots_owned(3)[*before.index_of(cluster_.id(0))] / 2);
  expect_in_place();
  expect_readable();
}

TEST_F(SlotMovesTest, SlotsThatTheirOwnersHoldAreLetGoWhole) {
  int questions = 0;
  int copies_asked = 0;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    questions += holds_alternative<HandoverRequest>(message.body) ? 1 : 0;
    copies_asked += holds_alternative<ReplicaGet>(message.body) ? 1 : 0;
    return true;
  };
  begin_move();
  let_move_end();
  EXPECT_GT(questions, 0);
  EXPECT_EQ(copies_asked, 0);
  expect_in_place();
}

TEST_F(SlotMovesTest, ObjectsThatWereOverwrittenSinceTheMoveAreLetGoInPages) {
  bool may_ask = false;
  int copies_asked = 0;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    if (RequestIds::waiter_of(message.id) != Waiter::handover) return true;
    copies_asked += may_ask && holds_alternative<ReplicaGet>(message.body) ? 1 : 0;
    return may_ask;
  };
  begin_move();
  for (int i = 0; i < 300 && layout().move.stage != MoveStage::settled; ++i) {
    cluster_.advance(milliseconds(100));
  }
  ASSERT_EQ(layout().move.stage, MoveStage::settled);
  for (int i = 0; i < kKeys; ++i) {
    WriteOperation write = CoreCluster::put_of(key(i), "v" + std::to_string(i));
    write.precondition = Precondition::overwrite;
    EXPECT_FALSE(CoreCluster::error_of(cluster_.finish(cluster_.begin_write(0, write))));
  }
  ASSERT_EQ(cluster_.counter(0, "leftovers"), 1U);
  may_ask = true;
  let_move_end();
  EXPECT_EQ(copies_asked, 0);
  expect_in_place();
  expect_readable();
}

// Or each late answer would begin the next pass at once, and that one would ask again.
TEST_F(SlotMovesTest, ALateAnswerBeginsNothing) {
  std::optional<CoreCluster::Envelope> first;
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    const bool asks = holds_alternative<HandoverRequest>(message.body);
    if (asks && !first) first = {from, to, message};
    return !asks && !holds_alternative<ReplicaGet>(message.body);
  };
  begin_move();
  for (int i = 0; i < 40; ++i) cluster_.advance(milliseconds(500));
  ASSERT_TRUE(first);
  const int asker = cluster_.index_of(first->from);
  EXPECT_EQ(cluster_.counter(asker, "leftovers"), 1U);
  Outbox out;
  cluster_.core(asker).handle_message(cluster_.now, first->to, {first->message.id, HandoverReply{}},
                                      out);
  EXPECT_TRUE(out.empty());
}

TEST_F(SlotMovesTest, I10AWriteDuringAMoveIsReadAfterIt) {
  begin_move();
  for (int i = 0; i < kKeys; ++i) {
    WriteOperation write = CoreCluster::put_of(key(i), "new", {.mode = QuorumMode::strict});
    write.precondition = Precondition::overwrite;
    EXPECT_FALSE(CoreCluster::error_of(cluster_.write(2, write)));
    if (i % 10 == 0) cluster_.advance(milliseconds(300));
  }
  let_move_end();
  for (int i = 0; i < kKeys; ++i) {
    EXPECT_EQ(CoreCluster::values_of(cluster_.get(3, key(i))), std::multiset<Bytes>{"new"});
  }
}

// Nodes that are one layout apart read different owners of a slot.
TEST_F(SlotMovesTest, I11ABlockingReadWaitsForTheOwnersThatAreNotReadYet) {
  bool may_repair = false;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    if (holds_alternative<ReplicaPut>(message.body)) return may_repair;
    return !holds_alternative<RecoveryPage>(message.body);
  };
  begin_move();
  const Ring ring = Ring::build(layout());
  // The last node is about to own more than it did.
  int i = 0;
  while (has_copy(4, key(i)) || !ring.owns(cluster_.id(4), slot_of(token_of_key(key(i))), 3)) ++i;
  const OperationOptions one{.quorum = QuorumSize::count(1), .read_repair = ReadRepair::blocking};
  EXPECT_TRUE(CoreCluster::error_of(cluster_.get(1, key(i), one)));
  may_repair = true;
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, key(i), one)),
            std::multiset<Bytes>{"v" + std::to_string(i)});
  EXPECT_TRUE(has_copy(4, key(i)));
}

// A session repeats a stale read with all owners, but its next read asks one again.
TEST_F(SlotMovesTest, I11ARepeatedBlockingReadWaitsForTheOwnersThatAreNotReadYet) {
  std::set<NodeId> missing = {cluster_.id(4)};
  int repeat_count = 0;
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    const auto* get = get_if<GetRequest>(&message.body);
    if (get != nullptr && get->r == QuorumSize::all()) {
      ++repeat_count;
      missing = {cluster_.id(4)};
    }
    const auto* put = get_if<ReplicaPut>(&message.body);
    if (put != nullptr && put->object.find("new") != Bytes::npos) return !missing.contains(to);
    return !holds_alternative<RecoveryPage>(message.body);
  };
  begin_move();
  const Ring ring = Ring::build(layout());
  int i = 0;
  while (has_copy(4, key(i)) || !ring.owns(cluster_.id(4), slot_of(token_of_key(key(i))), 3)) ++i;
  const std::vector<NodeId> owners = cluster_.core(0).owners_of({"default", key(i)});
  missing.insert(owners[2]);
  const OperationOptions one{
      .quorum = QuorumSize::count(1), .flow = FlowId{7}, .read_repair = ReadRepair::blocking};
  ASSERT_FALSE(CoreCluster::error_of(cluster_.put(1, key(i), "new", one)));
  for (const NodeId& owner : {owners[0], owners[1]}) {
    Outbox out;
    cluster_.client(1).handle_peer_down(cluster_.now, owner, out);
  }
  EXPECT_TRUE(CoreCluster::error_of(cluster_.get(1, key(i), one)));
  EXPECT_GT(repeat_count, 0);
  // A read that itself asks for all owners needs only one of the future owners.
  const OperationOptions all{.quorum = QuorumSize::all(), .read_repair = ReadRepair::blocking};
  EXPECT_FALSE(CoreCluster::error_of(cluster_.get(2, key(i), all)));
}

// It took its own hint for an answer of the owners (seed 2518556).
TEST_F(SlotMovesTest, I9AStrictReadLeavesACoordinatorThatOwnsTheKeyNoMore) {
  const Reply reply = finish_after_switch([&](int client, const Bytes& name) {
    const Ring ring = Ring::build(layout());
    const NodeId owner = ring.node(ring.others(slot_of(token_of_key(name)), 3).front());
    const Bytes object = get_as<GetReply>(cluster_.get(1, name).outcome).object;
    cluster_.queue.push_back(
        {cluster_.id(1),
         cluster_.id(0),
         {{}, HintPut{{"default", name, {layout().version}}, owner, object, {}}}});
    cluster_.run();
    return cluster_.begin_get(client, name, {.mode = QuorumMode::strict});
  });
  const auto& read = get_as<GetReply>(reply.outcome);
  EXPECT_GE(read.answered.size(), 2U);
  EXPECT_TRUE(read.fallbacks.empty());
}

// All owners before must have what it shows, and its coordinator never asked itself.
TEST_F(SlotMovesTest, ABlockingReadLeavesACoordinatorThatOwnsTheKeyNoMore) {
  const Reply reply = finish_after_switch([&](int client, const Bytes& name) {
    return cluster_.begin_get(
        client, name, {.quorum = QuorumSize::count(1), .read_repair = ReadRepair::blocking});
  });
  EXPECT_EQ(CoreCluster::error_of(reply), std::nullopt);
}

// It was told that too few owners can be reached.
TEST_F(SlotMovesTest, AConditionalWriteLeavesACoordinatorThatOwnsTheKeyNoMore) {
  const Reply reply = finish_after_switch([&](int client, const Bytes& name) {
    WriteOperation write = CoreCluster::put_of(name, "new");
    write.precondition = Precondition::if_absent;
    return cluster_.begin_write(client, write);
  });
  EXPECT_EQ(CoreCluster::error_of(reply), ErrorCode::condition_failed);
  EXPECT_EQ(refusals_, std::vector{ErrorCode::stale_layout});
}

TEST_F(SlotMovesTest, I15WhoStillCopiesIsNotRead) {
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body);
  };
  begin_move();
  for (int i = 0; i < 20; ++i) cluster_.advance(seconds(1));
  EXPECT_EQ(layout().move.stage, MoveStage::moving);
  expect_readable();
  cluster_.filter = nullptr;
  let_move_end();
  expect_in_place();
}

TEST_F(SlotMovesTest, AMoveCanBeGivenUp) {
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body);
  };
  const Layout before = layout();
  begin_move();
  cluster_.filter = nullptr;
  cluster_.finish(begin_change(cluster_, 0, without_move(layout())));
  let_move_end();
  EXPECT_EQ(layout().assignment, assignment_of(before));
  expect_in_place();
  expect_readable();
}

TEST_F(SlotMovesTest, I14AHintForAFormerOwnerGoesToTheNewOnes) {
  cluster_.crash(0);
  for (int i = 0; i < 10; ++i) cluster_.advance(seconds(1));
  for (int i = 0; i < kKeys; ++i) {
    WriteOperation write = CoreCluster::put_of(key(i), "late");
    write.precondition = Precondition::overwrite;
    EXPECT_FALSE(CoreCluster::error_of(cluster_.write(2, write)));
  }
  std::vector<Member> members = layout(1).members;
  for (Member& member : members) member.capacity_percent = member.name == "n0" ? 10 : 100;
  const Layout planned = next_layout(layout(1), members).value();
  cluster_.finish(begin_change(cluster_, 1, with_move(layout(1), planned).value()));
  // It must know of the move before the owners can be let go: it is one of the coming owners.
  cluster_.start(0);
  cluster_.connect(0);
  cluster_.run();
  let_move_end();
  for (int node = 0; node < 5; ++node) {
    EXPECT_EQ(cluster_.counter(node, "hints_pending"), 0U) << "n" << node;
  }
  expect_in_place();
  for (int i = 0; i < kKeys; ++i) {
    EXPECT_EQ(CoreCluster::values_of(cluster_.get(3, key(i))), std::multiset<Bytes>{"late"});
  }
}

TEST_F(SlotMovesTest, I2ADeletedKeyStaysDeletedThroughAMove) {
  for (int i = 0; i < kKeys; i += 2) {
    EXPECT_FALSE(CoreCluster::error_of(remove(cluster_, 1, key(i))));
  }
  begin_move();
  let_move_end();
  for (int i = 0; i < kKeys; ++i) {
    EXPECT_TRUE(i % 2 != 0 || is_reaped(cluster_, key(i))) << key(i);
    const std::multiset<Bytes> expected =
        i % 2 == 0 ? std::multiset<Bytes>{} : std::multiset<Bytes>{"v" + std::to_string(i)};
    EXPECT_EQ(CoreCluster::values_of(cluster_.get(3, key(i))), expected);
  }
}

TEST_F(SlotMovesTest, AMemberThatLeavesGivesEverythingAwayAndGoes) {
  const NodeId leaving = cluster_.id(2);
  begin_to_leave();
  for (int i = 0; i < 60 && layout().find(leaving) != nullptr; ++i) {
    cluster_.advance(milliseconds(500));
  }
  EXPECT_EQ(layout().members.size(), 4U);
  EXPECT_TRUE(cluster_.core(0).membership().find(leaving)->has_left());
  ASSERT_TRUE(cluster_.core(2).failure());
  EXPECT_EQ(cluster_.core(2).failure()->code, ErrorCode::closed);
  expect_in_place();
  expect_readable();
}

// The first member that is up proposes that idle members go, also when it is one of them.
TEST_F(SlotMovesTest, AMemberThatChoosesToGoTellsTheOthersFirst) {
  const Member first = layout().members.front();
  begin_to_leave(first.name);
  const int leaving = cluster_.index_of(first.id);
  for (int i = 0; i < 60 && !cluster_.core(leaving).failure(); ++i) {
    cluster_.advance(milliseconds(500));
  }
  ASSERT_TRUE(cluster_.core(leaving).failure());
  for (int i = 0; i < 5; ++i) EXPECT_EQ(layout(i).find(first.id), nullptr) << "n" << i;
}

// The proposer of the layout without it was held up. The node came back, wished to be sure of its
// votes again, and so chose that layout itself (seed 2721162).
TEST_F(SlotMovesTest, AMemberThatWasCalledDeadTellsTheOthersBeforeItGoes) {
  const NodeId dead = lose_member();
  // The others agree to the layout, and do not hear of each other that they did.
  cluster_.filter = [dead](const NodeId&, const NodeId& to, const Message& message) {
    const auto* vote = get_if<LayoutVote>(&message.body);
    return to == dead || vote == nullptr || vote->agreed == Ballot{};
  };
  EXPECT_EQ(CoreCluster::error_of(call_dead({dead})), ErrorCode::quorum_timeout);
  wipe(cluster_, 2, {0, 1});
  for (int i = 0; i < 10 && !cluster_.core(2).failure(); ++i) cluster_.advance(seconds(1));
  ASSERT_TRUE(cluster_.core(2).failure());
  for (const int other : {0, 1, 3, 4}) EXPECT_EQ(layout(other).find(dead), nullptr) << "n" << other;
}

// The others may have chosen the layout without it already, and never ask it again (seed 1056886).
TEST_F(SlotMovesTest, I1AMemberOnItsWayOutKeepsNoWriteForOthers) {
  begin_to_leave();
  for (int i = 0; i < 100 && layout(2).move.stage != MoveStage::settled; ++i) {
    cluster_.advance(milliseconds(100));
  }
  cluster_.get(2, key(0));  // the client learns the layout
  ASSERT_EQ(idle_members(layout(2)), std::vector{cluster_.id(2)});
  for (const int other : {0, 1, 3, 4}) cluster_.crash(other);
  const Reply reply = cluster_.put(2, key(0), "late", {.quorum = QuorumSize::count(1)});
  EXPECT_EQ(CoreCluster::error_of(reply), ErrorCode::quorum_unavailable);
  EXPECT_EQ(cluster_.counter(2, "hints_pending"), 0U);
}

TEST_F(SlotMovesTest, I14AMemberStaysUntilItHasGivenEverythingAway) {
  const NodeId leaving = cluster_.id(2);
  cluster_.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
    return from != leaving || !(holds_alternative<HandoverRequest>(message.body) ||
                                holds_alternative<ReplicaGet>(message.body));
  };
  begin_to_leave();
  for (int i = 0; i < 40; ++i) cluster_.advance(milliseconds(500));
  EXPECT_EQ(idle_members(layout()), std::vector{leaving});
  cluster_.filter = nullptr;
  for (int i = 0; i < 120; ++i) cluster_.advance(milliseconds(500));
  EXPECT_EQ(layout().find(leaving), nullptr);
}

// Tombstones were reaped while it was no member. That is no reason to take its directory for an old
// backup when it starts again (seed 8927243).
TEST_F(SlotMovesTest, B6ANewcomerMayRestartThoughRoundsWentOnWithoutIt) {
  start_newcomer();
  remove(cluster_, 0, key(0));
  EXPECT_TRUE(is_reaped(cluster_, key(0)));
  std::vector<Member> members = layout().members;
  members.push_back(newcomer());
  const Layout planned = next_layout(layout(), members).value();
  cluster_.finish(begin_change(cluster_, 0, with_move(layout(), planned).value()));
  let_move_end();
  cluster_.crash(5);
  cluster_.start(5);
  cluster_.connect(5);
  cluster_.run();
  EXPECT_FALSE(cluster_.core(5).is_outdated());
}

TEST_F(SlotMovesTest, ANewcomerGetsItsShare) {
  start_newcomer();
  std::vector<Member> members = layout().members;
  members.push_back(newcomer());
  const Layout planned = next_layout(layout(), members).value();
  cluster_.finish(begin_change(cluster_, 0, with_move(layout(), planned).value()));
  let_move_end();
  EXPECT_EQ(layout().move.stage, MoveStage::settled);
  ASSERT_NE(layout().find(cluster_.id(5)), nullptr);
  expect_in_place();
  const Ring ring = Ring::build(layout());
  int held = 0;
  for (int i = 0; i < kKeys; ++i) {
    const bool is_owner = ring.owns(cluster_.id(5), slot_of(token_of_key(key(i))), 3);
    EXPECT_EQ(has_copy(5, key(i)), is_owner);
    held += is_owner ? 1 : 0;
  }
  EXPECT_GT(held, 10);
  expect_readable();
}

// One member has agreed to a layout with a newcomer, and proposes it again later. By then the
// newcomer was wiped, has come back under another id, and its first id is gone (seed 2325838).
TEST_F(SlotMovesTest, AMoveToANewcomerThatCanNeverComeIsGivenUp) {
  start_newcomer();
  const NodeId wished = cluster_.id(5);
  std::vector<Member> members = layout().members;
  members.push_back(newcomer());
  const Layout planned = next_layout(layout(), members).value();
  keep_agreements_away();
  const Reply reply =
      cluster_.finish(begin_change(cluster_, 0, with_move(layout(), planned).value()));
  EXPECT_EQ(CoreCluster::error_of(reply), ErrorCode::quorum_timeout);

  replace_newcomer(0);
  cluster_.filter = nullptr;
  for (int i = 0; i < 240 && layout().find(wished) == nullptr; ++i) {
    cluster_.advance(milliseconds(250));
  }
  ASSERT_NE(layout().find(wished), nullptr);
  let_move_end();
  for (int i = 0; i < 60 && layout().members.size() > 5; ++i) cluster_.advance(milliseconds(500));
  EXPECT_EQ(layout().members.size(), 5U);
  expect_in_place();
  expect_readable();
}

// It was to take the places of a dead member at once, and no move is left to give up. Too few
// members are sure of their votes, and all must choose together: all but the one that never comes
// (seed 2720883).
TEST_F(SlotMovesTest, ANewcomerThatCanNeverComeKeepsNoPlacesOfTheDead) {
  start_newcomer();
  const NodeId wished = cluster_.id(5);
  const NodeId dead = lose_member();
  keep_agreements_away();
  EXPECT_EQ(CoreCluster::error_of(call_dead({dead}, {newcomer()})), ErrorCode::quorum_timeout);
  replace_newcomer(0);
  for (const int wiped : {3, 4}) wipe(cluster_, wiped, {0, 1});
  cluster_.filter = nullptr;
  for (int i = 0; i < 240 && layout().find(wished) == nullptr; ++i) cluster_.advance(seconds(1));
  ASSERT_NE(layout().find(wished), nullptr);
  EXPECT_EQ(layout().find(dead), nullptr);
  wait_until_gone(wished);
  cluster_.advance(seconds(2));
  for (const int node : {1, 3, 4, 5}) EXPECT_EQ(digest_of(layout(node)), digest_of(layout()));
}

// The member that it reaches has not heard yet that it has places.
TEST_F(SlotMovesTest, ANewcomerThatIsGoneAfterItWasChosenKeepsNoPlacesOfTheDead) {
  start_newcomer();
  const NodeId chosen = cluster_.id(5);
  const NodeId dead = lose_member();
  const NodeId behind = cluster_.id(4);
  cluster_.filter = [behind](const NodeId&, const NodeId& to, const Message& message) {
    return to != behind || !holds_alternative<LayoutReply>(message.body);
  };
  call_dead({dead}, {newcomer()});
  ASSERT_NE(layout().find(chosen), nullptr);
  replace_newcomer(4);
  cluster_.filter = nullptr;
  wait_until_gone(chosen);
}

TEST_F(SlotMovesTest, ThePlacesOfADeadMemberAreFilledFromTheOthers) {
  const NodeId dead = cluster_.id(2);
  cluster_.crash(2);
  for (int i = 0; i < 10; ++i) cluster_.advance(seconds(1));
  put("late", "hinted");
  const Reply reply = call_dead({dead});
  ASSERT_TRUE(holds_alternative<LayoutReply>(reply.outcome))
      << get_as<ErrorReply>(reply.outcome).error.message;
  EXPECT_EQ(layout().find(dead), nullptr);
  expect_readable();
  let_recoveries_end();
  expect_in_place();
  expect_readable();
  for (const int node : {0, 1, 3, 4}) {
    EXPECT_EQ(cluster_.counter(node, "hints_pending"), 0U) << "n" << node;
  }
  // It was only away after all: it is told.
  cluster_.start(2);
  const Hello hello = cluster_.core(2).hello_for(cluster_.id(0));
  const Status checked = cluster_.core(0).check_hello(hello);
  ASSERT_FALSE(checked);
  EXPECT_NE(checked.error().message.find("was removed from this cluster"), std::string::npos);
}

TEST_F(SlotMovesTest, ARemovedMemberIsForgottenAndStillCannotReturn) {
  cluster_.protocol.gossip.left_count = 0;
  cluster_.restart_cleanly(0);
  const NodeId dead = cluster_.id(2);
  const auto is_stored = [&](const Bytes& name) {
    return cluster_.node(0).store->get(Space::node_state, name)->has_value();
  };
  cluster_.crash(2);
  for (int i = 0; i < 10; ++i) cluster_.advance(seconds(1));
  call_dead({dead});
  for (int i = 0; i < 8; ++i) {
    EXPECT_TRUE(is_stored(member_key(dead)) && is_stored(peer_key(dead)));
    cluster_.finish(begin_change(cluster_, 0, with_own_properties(layout(), key(i))));
  }
  // The other members still tell it of the removal.
  for (int i = 0; i < 5; ++i) cluster_.advance(seconds(1));
  ASSERT_EQ(cluster_.core(0).membership().find(dead), nullptr);
  EXPECT_FALSE(is_stored(member_key(dead)) || is_stored(peer_key(dead)));

  cluster_.start(2);
  Hello hello = cluster_.core(2).hello_for(cluster_.id(0));
  const Status checked = cluster_.core(0).check_hello(hello);
  ASSERT_FALSE(checked);
  EXPECT_TRUE(cluster_.core(0).refusal_for(hello, checked.error()).claim.has_left);

  const auto is_admitted = [&](Standing standing) {
    hello.padding = encode_padding({.standing = standing});
    return cluster_.core(0).check_hello(hello).has_value();
  };
  EXPECT_TRUE(is_admitted(Standing::spare));
  hello.layout = LayoutVersion{to_number(layout().version) + 1};
  EXPECT_TRUE(is_admitted(Standing::joined));
}

TEST_F(SlotMovesTest, WhoAnswersIsNotDead) {
  const Reply reply = call_dead({cluster_.id(2)});
  const auto& error = get_as<ErrorReply>(reply.outcome).error;
  EXPECT_EQ(error.code, ErrorCode::invalid_argument);
  EXPECT_NE(error.message.find("'n2' is not dead"), std::string::npos) << error.message;
}

// Rule 4: the members that are left choose without a majority, when an operator calls the others
// dead.
TEST_F(SlotMovesTest, WhenAMajorityIsDeadTheOthersGoOnWithANewNode) {
  start_newcomer();
  const std::vector<NodeId> dead{cluster_.id(2), cluster_.id(3), cluster_.id(4)};
  for (const int node : {2, 3, 4}) cluster_.crash(node);
  cluster_.advance(seconds(1));
  const Reply reply = call_dead(dead, {newcomer()});
  ASSERT_TRUE(holds_alternative<LayoutReply>(reply.outcome))
      << get_as<ErrorReply>(reply.outcome).error.message;
  EXPECT_EQ(layout().members.size(), 3U);
  EXPECT_EQ(digest_of(layout(1)), digest_of(layout()));
  let_recoveries_end();
  EXPECT_FALSE(CoreCluster::error_of(
      cluster_.write(0, CoreCluster::put_of("new", "v", {.quorum = QuorumSize::all()}))));
}

}  // namespace
}  // namespace dynakv::testing
