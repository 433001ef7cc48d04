#include "dynakv/protocol/repair/reaper.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

#include <gtest/gtest.h>

#include <optional>
#include <utility>

#include "tests/cpp/support/damaged_store.h"
#include "tests/cpp/support/layout_changes.h"
#include "tests/cpp/support/reaping.h"

namespace dynakv {
namespace {

using testing::CoreCluster;

/// Two nodes beyond the three owners of each key.
class ReaperTest : public ::testing::Test {
 protected:
  ReaperTest() : cluster_(5) { cluster_.run(); }

  /// Owners first, in their order.
  std::vector<int> nodes_of(BytesView key) {
    std::vector<int> nodes;
    const Ring ring = Ring::build(cluster_.layout);
    for (const NodeId& id : ring.preference_list(slot_of(token_of_key(key)), 5)) {
      nodes.push_back(cluster_.index_of(id));
    }
    return nodes;
  }
  /// What was said to `cluster_.protocol` since holds from now on.
  void restart_all() {
    for (int node = 0; node < 5; ++node) {
      cluster_.crash(node);
      cluster_.start(node);
      cluster_.connect(node);
    }
  }
  bool can_read(BytesView key, const Bytes& value) {
    return CoreCluster::values_of(cluster_.get(3, Bytes(key))).contains(value);
  }

  CoreCluster cluster_;
};

// Recovery pages carry no reap epoch, so one that is in flight could bring a value back.
TEST_F(ReaperTest, I2NothingIsReapedWhileAnOwnerCatchesUp) {
  cluster_.put(0, "k", "v");
  const NodeId late = cluster_.id(nodes_of("k")[1]);
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    return to != late || !holds_alternative<RecoveryPage>(message.body);
  };
  const Layout next = with_bucket(cluster_.layout, "other", {.w = QuorumSize::count(3)}).value();
  testing::begin_change(cluster_, 0, next);
  for (int turn = 0; turn < 20; ++turn) cluster_.advance(milliseconds(100));
  ASSERT_TRUE(cluster_.core(nodes_of("k")[1]).is_recovering());
  testing::remove(cluster_, 0, "k");
  EXPECT_FALSE(testing::is_reaped(cluster_, "k"));
  cluster_.filter = nullptr;
  EXPECT_TRUE(testing::is_reaped(cluster_, "k") || testing::is_reaped(cluster_, "k"));
}

TEST_F(ReaperTest, I2ADeletedKeyLeavesNothingBehind) {
  cluster_.put(0, "k", "v");
  testing::remove(cluster_, 0, "k");
  EXPECT_TRUE(testing::has_record(cluster_, nodes_of("k")[0], "k"));
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
  EXPECT_TRUE(CoreCluster::values_of(cluster_.get(1, "k")).empty());
}

TEST_F(ReaperTest, I19WithoutTombstonesNothingIsSentAndNoTimerSet) {
  cluster_.put(0, "k", "v");
  int count = 0;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    count += holds_alternative<ReapRequest>(message.body) ? 1 : 0;
    return true;
  };
  for (int i = 0; i < 100; ++i) cluster_.advance(seconds(1));
  EXPECT_EQ(count, 0);
  for (const auto& node : cluster_.nodes) {
    EXPECT_FALSE(node->timers.contains({TimerKind::reaping, 0}));
  }
}

TEST_F(ReaperTest, AMemberThatAnswersLateIsAskedLessAndLessOften) {
  cluster_.put(0, "k", "v");
  const NodeId slow = cluster_.id(nodes_of("k")[4]);
  int count = 0;
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    const bool is_held = to == slow && holds_alternative<ReapRequest>(message.body);
    count += is_held ? 1 : 0;
    return !is_held;
  };
  testing::remove(cluster_, 0, "k");
  for (int turn = 0; turn < 100; ++turn) cluster_.advance(milliseconds(50));
  EXPECT_GE(count, 3);
  EXPECT_LE(count, 7);
}

// Nothing would replace it: the other owners have forgotten the key (seed 616475).
TEST_F(ReaperTest, I20ATombstoneThatIsDamagedWhileItIsReapedGoesToo) {
  cluster_.protocol.objects.cache_bytes = 0;
  restart_all();
  cluster_.put(0, "k", "v");
  const int owner = nodes_of("k")[1];
  bool is_damaged = false;
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    const auto* request = get_if<ReapRequest>(&message.body);
    const bool is_drop = request != nullptr && request->stage == ReapStage::drop;
    if (is_drop && to == cluster_.id(owner) && !std::exchange(is_damaged, true)) {
      cluster_.node(owner).store->put(Space::objects, object_key({"default", "k"}), "damaged");
    }
    return true;
  };
  testing::remove(cluster_, 0, "k");
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
  EXPECT_TRUE(CoreCluster::values_of(cluster_.get(1, "k")).empty());
}

TEST_F(ReaperTest, I2AMemberThatIsAwayHoldsTheTombstone) {
  const int away = nodes_of("k")[4];  // not even an owner: it might have a hint
  cluster_.put(0, "k", "v");
  cluster_.crash(away);
  testing::remove(cluster_, 0, "k");
  EXPECT_FALSE(testing::is_reaped(cluster_, "k"));
  cluster_.start(away);
  cluster_.connect(away);
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
  for (int i = 0; i < 60; ++i) cluster_.advance(seconds(1));
  for (int i = 0; i < 5; ++i) EXPECT_EQ(cluster_.counter(i, "tombstones"), 0u);
}

TEST_F(ReaperTest, I22ErasingTombstonesLeavesTheSpaceForTheNextFlush) {
  for (const std::size_t place : {0, 1}) {  // the leader of the round, and another owner
    const Bytes key = "k" + std::to_string(place);
    const int owner = nodes_of(key)[place];
    MemoryStore& store = *cluster_.node(owner).store;
    cluster_.put(0, key, "v");
    store.set_condition(StoreCondition::disk_full, {.bytes = 0, .last_resort_bytes = 0});
    testing::remove(cluster_, 0, key);
    EXPECT_FALSE(testing::is_reaped(cluster_, key));
    EXPECT_TRUE(testing::has_record(cluster_, owner, key));
    store.set_condition(StoreCondition::disk_full, {.bytes = 0, .last_resort_bytes = 1});
    EXPECT_TRUE(testing::is_reaped(cluster_, key));
    store.set_condition(StoreCondition::healthy);
  }
}

TEST_F(ReaperTest, I2AMemberThatHungForAWhileHoldsTheTombstoneNoLonger) {
  cluster_.put(0, "k", "v");
  testing::remove(cluster_, 0, "k");
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<ReapReply>(message.body);
  };
  for (int turn = 0; turn < 70; ++turn) cluster_.advance(milliseconds(100));
  ASSERT_TRUE(testing::has_record(cluster_, nodes_of("k")[0], "k"));
  cluster_.filter = nullptr;
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
}

// Seed 533417: the rest after a look at everything followed the duration of the rounds.
TEST_F(ReaperTest, I2RoundsThatWaitForSlowMembersDoNotHoldUpTheNextTombstone) {
  cluster_.protocol.reaping.key_count = 1;
  restart_all();
  for (int i = 0; i < 40; ++i) {
    cluster_.put(0, "k" + std::to_string(i), "v");
    testing::remove(cluster_, 0, "k" + std::to_string(i));
  }
  bool is_late = false;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    if (holds_alternative<ReapReply>(message.body)) is_late = !is_late;
    return !is_late || !holds_alternative<ReapReply>(message.body);
  };
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(testing::is_reaped(cluster_, "k" + std::to_string(i)));
  cluster_.put(0, "k", "v");
  testing::remove(cluster_, 0, "k");
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
}

TEST_F(ReaperTest, B16AFallbackThatHoldsTheOldValueHoldsTheTombstone) {
  const auto nodes = nodes_of("k");
  const NodeId owner = cluster_.id(nodes[2]);
  // The fallback keeps the value for an owner that refuses it.
  cluster_.put(0, "k", "old");
  const Object old = CoreCluster::object_of(cluster_.get(0, "k"));
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    return from != cluster_.id(nodes[3]) || to != owner ||
           !holds_alternative<ReplicaPut>(message.body);
  };
  cluster_.queue.push_back(
      {cluster_.id(nodes[0]),
       cluster_.id(nodes[3]),
       {RequestId{1},
        HintPut{{"default", "k", {cluster_.layout.version}}, owner, encode_object(old), {}}}});
  testing::remove(cluster_, 0, "k");
  EXPECT_FALSE(testing::is_reaped(cluster_, "k"));
  EXPECT_GT(cluster_.counter(nodes[0], "tombstones_blocked"), 0u);
  cluster_.filter = nullptr;
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
  EXPECT_FALSE(can_read("k", "old"));
}

// A node that recovers takes no part in the rounds, and so its epoch stays behind. The others go on
// to the next one faster than it tries a refused hint again.
TEST_F(ReaperTest, B47AHintComesHomeThoughTheRoundsGoOn) {
  cluster_.protocol.reaping.pause = cluster_.protocol.reaping.pause_max = milliseconds(200);
  cluster_.protocol.hints.retry_pause = seconds(5);
  const auto nodes = nodes_of("k");
  const NodeId holder = cluster_.id(nodes[3]);
  Bytes damaged = "a";
  while (nodes_of(damaged)[0] != nodes[3]) damaged += 'a';
  cluster_.node(nodes[3]).store->put(Space::objects, object_key({"default", damaged}), "damaged");
  restart_all();
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    return to != holder || !holds_alternative<RecoveryPage>(message.body);
  };
  cluster_.put(0, damaged, "v");
  cluster_.put(0, "k", "old");
  const Object old = CoreCluster::object_of(cluster_.get(0, "k"));
  testing::remove(cluster_, 0, "k");
  EXPECT_FALSE(testing::is_reaped(cluster_, "k"));
  ASSERT_TRUE(cluster_.core(nodes[3]).is_recovering());
  const LayoutStamp stamp{cluster_.layout.version,
                          cluster_.core(nodes[0]).hello_for(holder).reap_epoch};
  HintPut hint{{"default", "k", stamp}, cluster_.id(nodes[2]), encode_object(old), {}};
  cluster_.queue.push_back({cluster_.id(nodes[0]), holder, {RequestId{1}, std::move(hint)}});
  cluster_.run();
  ASSERT_EQ(cluster_.counter(nodes[3], "hints_pending"), 1u);
  for (int turn = 0; turn < 600; ++turn) cluster_.advance(milliseconds(100));
  EXPECT_EQ(cluster_.counter(nodes[3], "hints_pending"), 0u);
}

// An owner that missed a new value goes on asking whether the old tombstone may go. So its reap
// epoch is newer than the one under which the read began that finds the difference.
TEST_F(ReaperTest, I7AReadRepairsAnOwnerThoughRoundsWentByMeanwhile) {
  cluster_.protocol.anti_entropy.is_on = false;
  cluster_.protocol.reaping.pause = cluster_.protocol.reaping.pause_max = milliseconds(200);
  cluster_.protocol.coordinators.hint_timeout = seconds(5);
  restart_all();
  const auto nodes = nodes_of("k");
  const NodeId behind = cluster_.id(nodes[0]);
  const auto copy_of = [&](int node) {
    return cluster_.node(node).store->written(Space::objects).at(object_key({"default", "k"}));
  };
  cluster_.put(0, "k", "old");
  testing::remove(cluster_, 0, "k");
  bool is_written = false;
  std::optional<CoreCluster::Envelope> answer;
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (from == behind && holds_alternative<ReplicaGetReply>(message.body)) {
      answer = {from, to, message};
      return false;
    }
    if (holds_alternative<ReapRequest>(message.body) && !is_written) return false;
    // Only a read brings it the new value.
    const bool is_put = holds_alternative<ReplicaPut>(message.body);
    const bool is_repair = RequestIds::waiter_of(message.id) == Waiter::get_coordinator;
    return to != behind || !is_put || is_repair;
  };
  Outbox out;
  cluster_.client(0).handle_peer_down(cluster_.now, behind, out);
  cluster_.put(0, "k", "new");
  is_written = true;
  cluster_.get(0, "k");
  ASSERT_TRUE(answer);
  for (int turn = 0; turn < 15; ++turn) cluster_.advance(milliseconds(100));
  ASSERT_NE(copy_of(nodes[0]), copy_of(nodes[1]));
  cluster_.filter = nullptr;
  cluster_.queue.push_back(*answer);
  cluster_.run();
  EXPECT_EQ(copy_of(nodes[0]), copy_of(nodes[1]));
}

TEST_F(ReaperTest, I5AConcurrentPutOutlivesTheDelete) {
  OperationOptions flow;
  flow.flow = FlowId{7};
  cluster_.put(0, "k", "seen", flow);
  cluster_.put(1, "k", "unseen");
  WriteOperation remove = CoreCluster::put_of("k", {}, flow);
  remove.kind = WriteKind::remove;
  cluster_.write(0, remove);
  EXPECT_FALSE(testing::is_reaped(cluster_, "k"));
  EXPECT_FALSE(can_read("k", "seen"));
}

TEST_F(ReaperTest, B4AKeyThatIsWrittenAgainOutlivesALateHint) {
  cluster_.put(0, "k", "old");
  const Object old = CoreCluster::object_of(cluster_.get(0, "k"));
  testing::remove(cluster_, 0, "k");
  ASSERT_TRUE(testing::is_reaped(cluster_, "k"));
  cluster_.put(1, "k", "new");
  // The hint was on its way all the time.
  for (const int node : nodes_of("k")) {
    cluster_.queue.push_back(
        {cluster_.id((node + 1) % 5),
         cluster_.id(node),
         {RequestId{1},
          ReplicaPut{{"default", "k", {cluster_.layout.version}}, encode_object(old), {}, {}}}});
  }
  cluster_.run();
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(2, "k")), (std::multiset<Bytes>{"new"}));
}

TEST_F(ReaperTest, AFlowThatReadTheKeyBeforeFindsNothingMissing) {
  OperationOptions flow;
  flow.flow = FlowId{7};
  cluster_.put(0, "k", "v");
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, "k", flow)).size(), 1u);
  testing::remove(cluster_, 0, "k");
  ASSERT_TRUE(testing::is_reaped(cluster_, "k"));
  EXPECT_FALSE(CoreCluster::error_of(cluster_.get(1, "k", flow)));
}

TEST_F(ReaperTest, AValueWhoseLifetimeHasEndedLeavesNothingBehind) {
  WriteOperation put = CoreCluster::put_of("k", "v");
  put.ttl = seconds(5);
  cluster_.write(0, put);
  cluster_.advance(seconds(4));
  EXPECT_TRUE(can_read("k", "v"));
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
}

TEST_F(ReaperTest, ADeleteDoesNotScanTheSlotsOfValuesThatExpireLater) {
  const auto store = std::make_shared<DamagedStore>(*cluster_.node(0).store);
  cluster_.crash(0);
  cluster_.node(0).store = store;
  cluster_.start(0);
  cluster_.connect(0);
  cluster_.advance(seconds(5));
  for (int i = 0; i < 200; ++i) {
    WriteOperation put = CoreCluster::put_of(std::to_string(i), "v");
    put.ttl = seconds(86'400);
    cluster_.write(0, put);
  }
  const int before = store->scan_count;
  for (int i = 0; i < 10; ++i) {
    testing::remove(cluster_, 0, std::to_string(i));
    for (int turn = 0; turn < 20; ++turn) cluster_.advance(milliseconds(100));
  }
  EXPECT_LT(store->scan_count - before, 50);
  EXPECT_TRUE(testing::is_reaped(cluster_, "9"));
}

TEST_F(ReaperTest, I7AnExpiredValueGoesThoughOnlyOneOwnerHasDroppedIt) {
  cluster_.protocol.anti_entropy.is_on = false;
  restart_all();
  const std::vector<int> nodes = nodes_of("k");
  WriteOperation put = CoreCluster::put_of("k", "v");
  put.ttl = seconds(5);
  cluster_.write(0, put);
  for (int second = 0; second < 4; ++second) cluster_.advance(seconds(1));
  // No round is possible meanwhile, and two owners miss their chance to drop the value.
  cluster_.crash(nodes[1]);
  cluster_.crash(nodes[2]);
  for (int second = 0; second < 40; ++second) cluster_.advance(seconds(1));
  ASSERT_EQ(cluster_.counter(nodes[0], "expired_values_dropped"), 1u);
  for (const int owner : {nodes[1], nodes[2]}) cluster_.start(owner);
  for (const int owner : {nodes[1], nodes[2]}) cluster_.connect(owner);
  for (int second = 0; second < 120; ++second) cluster_.advance(seconds(1));
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
}

/// An object that many writers have written before, who are gone.
Object with_long_context(const Object& old) {
  Object object;
  object.join(old);
  for (std::uint64_t actor = 1; actor <= 200; ++actor) {
    object.put(object.context(), Dot{static_cast<ActorId>(actor), 1}, {.value = "v"});
  }
  return object;
}

TEST_F(ReaperTest, ALongContextIsForgottenAndNothingItCoveredComesBack) {
  cluster_.put(0, "k", "old");
  const Object old = CoreCluster::object_of(cluster_.get(0, "k"));
  const auto send_to_owners = [&](const Object& object) {
    const auto nodes = nodes_of("k");
    for (int i = 0; i < 3; ++i) {
      cluster_.queue.push_back(
          {cluster_.id(nodes[3]),
           cluster_.id(nodes[static_cast<std::size_t>(i)]),
           {RequestId{1},
            ReplicaPut{
                {"default", "k", {cluster_.layout.version}}, encode_object(object), {}, {}}}});
    }
    cluster_.run();
  };
  send_to_owners(with_long_context(old));
  const auto context = [&] { return CoreCluster::object_of(cluster_.get(1, "k")).context(); };
  ASSERT_GT(context().vector().entries().size(), 200u);
  for (int i = 0; i < 100 && context().vector().entries().size() > 1; ++i) {
    cluster_.advance(milliseconds(500));
  }
  EXPECT_EQ(context().vector().entries().size(), 1u);
  // It was on its way all the time.
  send_to_owners(old);
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(2, "k")), (std::multiset<Bytes>{"v"}));
}

TEST_F(ReaperTest, ItGoesOnAfterARestart) {
  cluster_.put(0, "k", "v");
  testing::remove(cluster_, 0, "k");
  for (int i = 0; i < 5; ++i) cluster_.crash(i);
  for (int i = 0; i < 5; ++i) cluster_.start(i);
  for (int i = 0; i < 5; ++i) cluster_.connect(i);
  EXPECT_TRUE(testing::is_reaped(cluster_, "k"));
}

}  // namespace
}  // namespace dynakv
