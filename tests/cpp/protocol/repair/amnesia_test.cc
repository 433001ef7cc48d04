// Nodes that forgot what they had acknowledged: recognised, kept out of R, and repaired (I15, B31,
// B36).
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/damaged_store.h"

namespace dynakv::testing {
namespace {

using Values = std::multiset<Bytes>;

OperationOptions quorum_of(QuorumSize size) {
  OperationOptions options;
  options.quorum = size;
  options.timeout = milliseconds(400);
  return options;
}

BucketProperties strict() {
  BucketProperties defaults;
  defaults.mode = QuorumMode::strict;
  return defaults;
}

/// Three nodes that all own everything; n0 is the one that forgets.
class Amnesia : public ::testing::Test {
 protected:
  Amnesia() : cluster_(3, strict()) {
    id_ = cluster_.id(0);
    for (int i = 0; i < 20; ++i) cluster_.put(0, key(i), "v" + std::to_string(i));
  }

  static Bytes key(int i) { return "k" + std::to_string(i); }
  std::uint64_t counter(int i, const std::string& name) {
    return cluster_.core(i).counters().at(name);
  }

  /// n0 comes back with another store, and nobody has greeted it yet.
  void come_back(const MemoryStore& store, std::uint64_t seed = 7) {
    if (cluster_.node(0).core) cluster_.crash(0);
    *cluster_.node(0).store = store;
    cluster_.start(0, seed);
  }
  void come_back_wiped() {
    cluster_.node(0).contact_points = {"n1:1", "n2:1"};
    come_back(MemoryStore());
  }
  /// Time passes until the others give n0 up.
  void wait_for_suspicion() {
    for (int i = 0; i < 60; ++i) cluster_.advance(milliseconds(100));
    ASSERT_TRUE(cluster_.core(1).is_suspect(id_));
    ASSERT_TRUE(cluster_.core(2).is_suspect(id_));
  }
  /// n0 says Hello to `j`, which refuses it and says why.
  Refusal be_refused_by(int j) {
    const Hello hello = cluster_.core(0).hello_for(cluster_.id(j));
    const Status checked = cluster_.core(j).check_hello(hello);
    EXPECT_FALSE(checked.has_value());
    if (checked) return {};
    const Refusal refusal = cluster_.core(j).refusal_for(hello, checked.error());
    Outbox out;
    cluster_.core(0).handle_refusal(cluster_.now, refusal, out);
    cluster_.end_step(0, out);
    return refusal;
  }
  void rejoin() {
    come_back_wiped();
    wait_for_suspicion();
    be_refused_by(1);
    ASSERT_EQ(cluster_.id(0), id_);
    cluster_.connect(0);
    cluster_.run();
  }

  CoreCluster cluster_;
  NodeId id_;
};

TEST_F(Amnesia, B36AWipedNodeTakesItsIdentityOverAndRecoversAll) {
  const std::uint64_t life = cluster_.core(0).incarnation();
  rejoin();
  EXPECT_GT(cluster_.core(0).incarnation(), life);
  EXPECT_EQ(counter(0, "rejoins"), 1u);
  EXPECT_EQ(counter(0, "recoveries"), 1u);
  EXPECT_FALSE(cluster_.core(0).is_recovering());
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(CoreCluster::values_of(cluster_.get(1, key(i), quorum_of(QuorumSize::all()))),
              Values{"v" + std::to_string(i)});
  }
  EXPECT_EQ(counter(1, "read_repairs") + counter(2, "read_repairs"), 0u);
}

TEST_F(Amnesia, B43RecoveryMissesNothingAfterAReadErrorThatPasses) {
  // Only n0 and n1 get these keys. They fill several pages, in slots that follow each other.
  cluster_.crash(2);
  for (int i = 20, count = 0; count < 40; ++i) {
    if (to_number(KeyRef(kDefaultBucket, key(i)).slot()) >= 4) continue;
    cluster_.put(0, key(i), "v");
    ++count;
  }
  cluster_.protocol.recovery.scan_count = 4;
  cluster_.crash(1);
  const auto source = std::make_shared<DamagedStore>(*cluster_.node(1).store);
  cluster_.node(1).store = source;
  cluster_.start(1);
  cluster_.connect(1);
  cluster_.run();
  come_back_wiped();
  for (int i = 0; i < 60; ++i) cluster_.advance(milliseconds(100));
  be_refused_by(1);
  source->failing_scan = source->scan_count + 1;
  cluster_.connect(0);
  cluster_.run();
  EXPECT_GE(source->scan_count, source->failing_scan);
  EXPECT_EQ(cluster_.node(0).store->scan(Space::objects, {}, {}, 100)->size(), 60u);
}

TEST_F(Amnesia, ANameWhoseNodeMayBeAliveIsNotTakenOver) {
  come_back_wiped();
  const NodeId fresh = cluster_.id(0);
  const Refusal refusal = be_refused_by(1);
  EXPECT_EQ(refusal.claim.node, id_);
  EXPECT_FALSE(refusal.claim.is_free);
  EXPECT_EQ(cluster_.id(0), fresh);
  EXPECT_FALSE(cluster_.core(0).is_ready());
}

TEST_F(Amnesia, ASecondEmptyDirectoryIsRefusedWhileTheFirstIsAlive) {
  come_back_wiped();
  be_refused_by(2);
  wait_for_suspicion();
  be_refused_by(2);
  EXPECT_EQ(cluster_.id(0), id_);
  // A second empty directory comes while the first one is alive.
  cluster_.connect(0);
  cluster_.run();
  TestNode other;
  other.core = std::make_unique<NodeCore>(
      NodeCoreOptions{.name = "n0", .address = "x:1", .contact_points = {"n1:1"}}, *other.store,
      Random(99));
  Outbox out;
  ASSERT_TRUE(other.core->start(cluster_.now, {"boot-9", "place-9"}, out).has_value());
  const Hello hello = other.core->hello_for({});
  for (const int j : {1, 2}) {
    const Status checked = cluster_.core(j).check_hello(hello);
    ASSERT_FALSE(checked.has_value());
    other.core->handle_refusal(cluster_.now, cluster_.core(j).refusal_for(hello, checked.error()),
                               out);
  }
  EXPECT_NE(other.core->id(), id_);
}

// The member that it takes over from has not heard that it was back after the first time.
TEST_F(Amnesia, ANodeThatIsWipedAgainSoonComesBack) {
  come_back_wiped();
  wait_for_suspicion();
  be_refused_by(1);
  ASSERT_EQ(cluster_.id(0), id_);
  const NodeId n1 = cluster_.id(1);
  cluster_.filter = [n1](const NodeId& from, const NodeId& to, const Message&) {
    return from != n1 && to != n1;
  };
  cluster_.greet(0, 2);
  cluster_.greet(2, 0);
  cluster_.run();

  come_back(MemoryStore(), 8);
  wait_for_suspicion();
  be_refused_by(1);
  ASSERT_EQ(cluster_.id(0), id_);
  const std::uint64_t life = cluster_.core(0).incarnation();
  be_refused_by(2);
  EXPECT_FALSE(cluster_.core(0).failure()) << cluster_.core(0).failure()->message;
  EXPECT_GT(cluster_.core(0).incarnation(), life);
  cluster_.filter = nullptr;
  cluster_.connect(0);
  cluster_.run();
  for (int i = 0; i < 60 && cluster_.core(0).is_recovering(); ++i) {
    cluster_.advance(milliseconds(100));
  }
  EXPECT_FALSE(cluster_.core(0).is_recovering());
}

TEST_F(Amnesia, ADirectoryWithALayoutIsToldNothing) {
  cluster_.crash(0);
  wait_for_suspicion();
  Hello hello{.sender = {1, 2}, .name = "n0", .cluster = cluster_.layout.cluster};
  ASSERT_FALSE(cluster_.core(1).check_hello(hello).has_value());
  EXPECT_TRUE(cluster_.core(1).refusal_for(hello, {}).claim.by.is_nil());
  hello.cluster = {};
  EXPECT_TRUE(cluster_.core(1).refusal_for(hello, {}).claim.is_free);
}

TEST_F(Amnesia, AnAmnesicCopyIsJoinedAndCountsForNothing) {
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body);
  };
  rejoin();
  ASSERT_TRUE(cluster_.core(0).is_recovering());
  EXPECT_TRUE(cluster_.core(0).is_ready());
  const Reply all = cluster_.get(1, key(3), quorum_of(QuorumSize::all()));
  EXPECT_TRUE(CoreCluster::error_of(all).has_value());
  const Reply two = cluster_.get(1, key(3), quorum_of(QuorumSize::count(2)));
  EXPECT_EQ(CoreCluster::values_of(two), Values{"v3"});
  for (const NodeId& owner : get_as<GetReply>(two.outcome).answered) EXPECT_NE(owner, id_);
  // It counts in W, and what it has is shown.
  const Reply written = cluster_.put(1, "new", "w", quorum_of(QuorumSize::all()));
  EXPECT_FALSE(CoreCluster::error_of(written).has_value());
  const Bytes joined = "only there";
  cluster_.crash(1);
  cluster_.crash(2);
  EXPECT_FALSE(CoreCluster::error_of(cluster_.put(1, joined, "x", quorum_of(QuorumSize::count(1))))
                   .has_value());
  cluster_.start(1, 1);
  cluster_.start(2, 1);
  cluster_.connect(1);
  cluster_.connect(2);
  cluster_.run();
  const Reply shown = cluster_.get(2, joined, quorum_of(QuorumSize::count(2)));
  EXPECT_EQ(CoreCluster::values_of(shown), Values{"x"});
}

// B31: one copy alone may have missed what the quorum acknowledged.
TEST_F(Amnesia, B31ARecoveryWaitsForEnoughOwners) {
  come_back_wiped();
  wait_for_suspicion();
  cluster_.crash(2);
  be_refused_by(1);
  ASSERT_EQ(cluster_.id(0), id_);
  cluster_.connect(0);
  for (int i = 0; i < 30; ++i) cluster_.advance(milliseconds(100));
  EXPECT_GT(counter(0, "recovered_records"), 0u);
  EXPECT_TRUE(cluster_.core(0).is_recovering());
  cluster_.start(2, 1);
  cluster_.connect(2);
  cluster_.run();
  EXPECT_FALSE(cluster_.core(0).is_recovering());
}

// Copies of a page that is merely slow would delay the next page, and their copies the one after
// it.
TEST_F(Amnesia, APageThatTakesLongIsRarelyAskedForAgain) {
  std::map<NodeId, int> asked;
  bool is_slow = true;
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    if (holds_alternative<RecoveryRequest>(message.body)) ++asked[to];
    return !is_slow || !holds_alternative<RecoveryPage>(message.body);
  };
  rejoin();
  for (int i = 0; i < 600; ++i) cluster_.advance(milliseconds(100));
  ASSERT_EQ(asked.size(), 2u);
  for (const auto& [source, count] : asked) EXPECT_LE(count, 6) << "in a minute";
  is_slow = false;
  for (int i = 0; i < 310; ++i) cluster_.advance(milliseconds(100));
  EXPECT_FALSE(cluster_.core(0).is_recovering());
}

TEST_F(Amnesia, ARestartDoesNotEndIt) {
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body);
  };
  rejoin();
  cluster_.crash(0);
  cluster_.start(0, 9);
  EXPECT_EQ(cluster_.id(0), id_);
  EXPECT_TRUE(cluster_.core(0).is_recovering());
  cluster_.filter = nullptr;
  cluster_.connect(0);
  cluster_.run();
  EXPECT_FALSE(cluster_.core(0).is_recovering());
}

// What was merged before the end of the process need not come again, and counts meanwhile.
TEST_F(Amnesia, ARestartGoesOnWhereTheRecoveryWas) {
  cluster_.protocol.recovery.scan_count = 1;
  for (int j : {1, 2}) {
    cluster_.crash(j);
    cluster_.start(j, 1);
    cluster_.connect(j);
  }
  int pages_left = 0;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body) || pages_left-- > 0;
  };
  rejoin();
  cluster_.advance(milliseconds(10));  // the trees of the empty directory are read
  pages_left = 32;
  for (int i = 0; i < 30; ++i) cluster_.advance(milliseconds(100));
  ASSERT_TRUE(cluster_.core(0).is_recovering());
  cluster_.crash(0);
  cluster_.start(0, 9);
  pages_left = 1000;
  cluster_.connect(0);
  cluster_.run();
  EXPECT_FALSE(cluster_.core(0).is_recovering());
  EXPECT_LT(counter(0, "recovered_records"), 30u) << "two owners have 20 each";
  EXPECT_EQ(cluster_.node(0).store->written(Space::objects),
            cluster_.node(1).store->written(Space::objects));
}

// Owners hold the same, so one of them sends it. The others leave out what is here already.
TEST_F(Amnesia, I19EachObjectComesOnce) {
  bool is_read = false;
  cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return is_read || !holds_alternative<RecoveryPage>(message.body);
  };
  rejoin();
  cluster_.advance(milliseconds(10));  // the trees of the empty directory are read
  is_read = true;
  for (int i = 0; i < 50; ++i) cluster_.advance(milliseconds(100));
  EXPECT_FALSE(cluster_.core(0).is_recovering());
  EXPECT_EQ(counter(0, "recovered_records"), 20u);
}

TEST_F(Amnesia, I19OnlyWhatWasLostComesBack) {
  const MemoryStore before = *cluster_.node(0).store;
  for (int i = 20; i < 25; ++i) cluster_.put(0, key(i), "v");
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body);
  };
  come_back(before);
  cluster_.connect(0);
  cluster_.advance(milliseconds(10));
  cluster_.filter = nullptr;
  for (int i = 0; i < 50; ++i) cluster_.advance(milliseconds(100));
  EXPECT_FALSE(cluster_.core(0).is_recovering());
  EXPECT_EQ(counter(0, "recovered_records"), 5u);
  EXPECT_EQ(cluster_.node(0).store->written(Space::objects),
            cluster_.node(1).store->written(Space::objects));
}

// What one owner had sent is damaged before the other one has sent its part: it must come again, or
// the slot would count without a write that this node acknowledged (seed 1518).
TEST_F(Amnesia, I20DamageInARecoveryIsFetchedAgain) {
  cluster_.protocol.objects.cache_bytes = 0;
  cluster_.protocol.anti_entropy.is_on = false;
  const NodeId silent = cluster_.id(2);
  bool is_silent = true;
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (from == silent) return !is_silent || !holds_alternative<RecoveryPage>(message.body);
    return to != silent || !holds_alternative<ReplicaPut>(message.body);
  };
  rejoin();
  cluster_.advance(seconds(3));
  Bytes name;
  const auto record = [&](int node) -> const Bytes& {
    return cluster_.node(node).store->written(Space::objects).at(object_key({"default", name}));
  };
  // A key that the silent node does not coordinate itself.
  for (int i = 0; i < 20 && (i == 0 || record(2) == record(1)); ++i) {
    name = key(i);
    cluster_.put(0, name, "new");
  }
  ASSERT_NE(record(2), record(1));
  const Bytes written = record(0);
  ASSERT_EQ(record(1), written);
  ASSERT_TRUE(cluster_.core(0).is_recovering());
  cluster_.node(0).store->put(Space::objects, object_key({"default", name}), "damaged");
  is_silent = false;
  for (int i = 0; i < 50; ++i) cluster_.advance(milliseconds(100));
  EXPECT_FALSE(cluster_.core(0).is_recovering());
  EXPECT_EQ(record(0), written);
}

// The node has said that it has all of the slot, so nothing of it is sent. Then it finds damage
// there.
TEST_F(Amnesia, I20WhatIsDamagedWhileItCountsAsKnownIsFetched) {
  cluster_.protocol.objects.cache_bytes = 0;
  cluster_.crash(0);
  cluster_.start(0, 8);
  cluster_.connect(0);
  const KeyRef key_ref("default", "k3");
  const Bytes place = object_key(key_ref);
  MemoryStore& store = *cluster_.node(0).store;
  const auto find_damage = [&] {
    const Bytes unreadable = begin_of_slot(to_number(key_ref.slot())) + '\xff';
    store.put(Space::objects, unreadable, "");
    RecoveryRequest scan{.layout = {cluster_.layout.version}};
    scan.slots = {{0, static_cast<std::uint16_t>(kSlotCount)}};
    Outbox out;
    cluster_.core(0).handle_message(cluster_.now, cluster_.id(1), {RequestId{8}, scan}, out);
    store.erase(Space::objects, unreadable);
    cluster_.end_step(0, out);
  };
  bool may_pass = false;
  bool is_damaged = false;
  std::set<RequestId> asked_as_known;
  cluster_.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    if (const auto* request = get_if<RecoveryRequest>(&message.body)) {
      if (!request->known.empty()) asked_as_known.insert(message.id);
    }
    if (to != id_ || !holds_alternative<RecoveryPage>(message.body)) return true;
    if (may_pass && asked_as_known.contains(message.id) && !std::exchange(is_damaged, true)) {
      store.erase(Space::objects, place);
      find_damage();
    }
    return may_pass;
  };
  find_damage();
  ASSERT_TRUE(cluster_.core(0).is_recovering());
  cluster_.crash(0);
  cluster_.start(0, 9);  // it reads its trees anew, and finds nothing wrong
  cluster_.connect(0);
  for (int i = 0; i < 50 && asked_as_known.size() < 2; ++i) cluster_.advance(milliseconds(100));
  may_pass = true;
  for (int i = 0; i < 50; ++i) cluster_.advance(milliseconds(100));
  ASSERT_TRUE(is_damaged);
  EXPECT_FALSE(cluster_.core(0).is_recovering());
  EXPECT_TRUE(store.written(Space::objects).contains(place));
}

TEST_F(Amnesia, ThePastOfTheOldDirectoryIsRefusedAndEnds) {
  const MemoryStore old = *cluster_.node(0).store;
  rejoin();
  MemoryStore store = old;
  NodeCore stale(NodeCoreOptions{.name = "n0", .address = "n0:1"}, store, Random(5));
  Outbox out;
  ASSERT_TRUE(stale.start(cluster_.now, {"boot-1", "place-1"}, out).has_value());
  const Hello hello = stale.hello_for(cluster_.id(1));
  const Status checked = cluster_.core(1).check_hello(hello);
  ASSERT_FALSE(checked.has_value());
  EXPECT_FALSE(stale.failure().has_value());
  stale.handle_refusal(cluster_.now, cluster_.core(1).refusal_for(hello, checked.error()), out);
  ASSERT_TRUE(stale.failure().has_value());
  EXPECT_EQ(stale.failure()->code, ErrorCode::auth);
  EXPECT_FALSE(stale.is_ready());
}

// The replica only acknowledged: nobody but the coordinator that counted it can know.
TEST_F(Amnesia, B6ARollbackOfAcknowledgementsAloneIsRecognised) {
  const MemoryStore backup = *cluster_.node(0).store;
  for (int i = 0; i < 60; ++i) cluster_.put(0, key(i), "later");
  come_back(backup);
  cluster_.filter = [](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body);
  };
  cluster_.connect(0);
  cluster_.run();
  EXPECT_TRUE(cluster_.core(0).is_recovering());
  EXPECT_EQ(counter(0, "rollbacks_found"), 1u);
}

TEST_F(Amnesia, ALossOfPowerWithoutSyncsIsAmnesiaAndNodesThatForgotTogetherRecover) {
  CoreCluster cluster(3);
  cluster.put(0, "k", "v");
  for (int i = 0; i < 3; ++i) cluster.crash(i);
  cluster.effects_wait_for_sync = false;
  for (int i = 0; i < 3; ++i) cluster.start(i, 1);
  EXPECT_FALSE(cluster.core(0).is_recovering());
  for (int i = 0; i < 3; ++i) cluster.crash(i);
  for (int i = 0; i < 3; ++i) cluster.node(i).evidence.boot_id = "boot-2";
  for (int i = 0; i < 3; ++i) cluster.start(i, 2);
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(cluster.core(i).is_recovering());
  for (int i = 0; i < 3; ++i) cluster.connect(i, false);
  cluster.run();
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(cluster.core(i).is_recovering()) << i;
}

// Each needs the copies of all others, because none is whole. The first ones must not be asked
// again and again before the last ones had their turn.
TEST_F(Amnesia, ASlowRecoveryFromOneNodeAtATimeComesToAll) {
  BucketProperties everywhere;
  everywhere.n = 5;
  CoreCluster cluster(5, everywhere);
  cluster.put(0, "k", "v");
  for (int i = 0; i < 5; ++i) cluster.crash(i);
  cluster.effects_wait_for_sync = false;
  cluster.protocol.recovery.source_count = 1;
  for (int i = 0; i < 5; ++i) cluster.start(i, 1);
  for (int i = 0; i < 5; ++i) cluster.crash(i);
  for (int i = 0; i < 5; ++i) cluster.node(i).evidence.boot_id = "boot-2";
  for (int i = 0; i < 5; ++i) cluster.start(i, 2);
  // Each page comes only when it is asked for again, and that takes longer than a source rests.
  std::set<RequestId> asked;
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<RecoveryPage>(message.body) || !asked.insert(message.id).second;
  };
  for (int i = 0; i < 5; ++i) cluster.connect(i, false);
  cluster.run();
  const auto is_recovering = [&] {
    return std::any_of(cluster.nodes.begin(), cluster.nodes.end(),
                       [](const auto& node) { return node->core->is_recovering(); });
  };
  for (int i = 0; i < 3600 && is_recovering(); ++i) cluster.advance(seconds(1));
  EXPECT_FALSE(is_recovering());
}

TEST_F(Amnesia, ARecoveryKeepsToItsRateWhileClientsUseTheNode) {
  constexpr std::int64_t kRate = 100;
  for (const bool is_used : {false, true}) {
    cluster_.protocol.recovery.rate_max = kRate;
    cluster_.protocol.recovery.page_bytes = 100;
    bool may_begin = false;
    std::int64_t bytes = 0;
    cluster_.filter = [&](const NodeId&, const NodeId&, const Message& message) {
      if (const auto* page = get_if<RecoveryPage>(&message.body)) {
        for (const RecoveryRecord& record : page->records) {
          bytes += static_cast<std::int64_t>(record.object.size());
        }
      }
      return may_begin || !holds_alternative<RecoveryRequest>(message.body);
    };
    rejoin();
    may_begin = true;
    const Instant begun = cluster_.now.steady;
    for (int i = 0; i < 600 && cluster_.core(0).is_recovering(); ++i) {
      if (is_used) cluster_.put(1, "used", std::to_string(i));
      cluster_.advance(milliseconds(100));
    }
    EXPECT_FALSE(cluster_.core(0).is_recovering());
    const Duration taken = cluster_.now.steady - begun;
    // The first page is asked for again after a while, and the last ones need not be waited for.
    const Duration at_its_rate = seconds(bytes) / kRate;
    ASSERT_GT(at_its_rate, seconds(6));
    if (is_used) {
      EXPECT_GT(taken, at_its_rate - milliseconds(1500));
    } else {
      EXPECT_LT(taken, seconds(5));
    }
  }
}

// Owners that make pages at the same time would hold up every quorum.
TEST_F(Amnesia, ARecoveryAsksOneNodeAtATimeForSmallPagesWhileClientsUseTheNodes) {
  cluster_.protocol.recovery.page_bytes = 300;
  cluster_.protocol.recovery.busy_page_bytes = 1;
  for (const int source : {1, 2}) {
    cluster_.crash(source);
    cluster_.start(source);
    cluster_.connect(source);
  }
  for (const bool is_used : {false, true}) {
    bool may_begin = false;
    std::set<NodeId> asked;
    std::size_t asked_max = 0;
    std::size_t records_max = 0;
    int page_count = 0;
    cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
      if (holds_alternative<RecoveryRequest>(message.body)) {
        if (!may_begin) return false;
        asked.insert(to);
        asked_max = std::max(asked_max, asked.size());
      } else if (const auto* page = get_if<RecoveryPage>(&message.body)) {
        asked.erase(from);
        records_max = std::max(records_max, page->records.size());
        // The first ones were asked for before the node had heard of any client.
        if (++page_count == 2) asked_max = records_max = 0;
      }
      return true;
    };
    rejoin();
    may_begin = true;
    for (int i = 0; i < 600 && cluster_.core(0).is_recovering(); ++i) {
      if (is_used) cluster_.put(1, "used", std::to_string(i));
      cluster_.advance(milliseconds(100));
    }
    EXPECT_FALSE(cluster_.core(0).is_recovering());
    EXPECT_EQ(asked_max, is_used ? 1u : 2u);
    EXPECT_EQ(records_max == 1, is_used) << records_max;
    EXPECT_GT(page_count, 4);
  }
}

// A copy that could not yet hear what others know of it may be an old one.
TEST_F(Amnesia, AFreshStartDoesNotCountBeforeItHeardTheOthers) {
  cluster_.crash(0);
  cluster_.start(0, 3);
  Outbox out;
  cluster_.core(0).handle_message(
      cluster_.now, cluster_.id(1),
      {RequestId{8}, ReplicaGet{{"default", key(1), {cluster_.layout.version}}, false}}, out);
  const std::vector<Effect> effects = out.take();
  ASSERT_EQ(effects.size(), 1u);
  EXPECT_TRUE(get_as<ReplicaGetReply>(std::get<Send>(effects[0]).message.body).is_incomplete);
  cluster_.connect(0);
  cluster_.core(0).handle_message(
      cluster_.now, cluster_.id(1),
      {RequestId{16}, ReplicaGet{{"default", key(1), {cluster_.layout.version}}, false}}, out);
  const std::vector<Effect> later = out.take();
  ASSERT_EQ(later.size(), 1u);
  EXPECT_FALSE(get_as<ReplicaGetReply>(std::get<Send>(later[0]).message.body).is_incomplete);
}

TEST_F(Amnesia, RejoinCanBeSwitchedOff) {
  cluster_.crash(0);
  wait_for_suspicion();
  TestNode other;
  NodeCoreOptions options{.name = "n0", .address = "n0:1", .contact_points = {"n1:1"}};
  options.rejoin = false;
  other.core = std::make_unique<NodeCore>(options, *other.store, Random(99));
  Outbox out;
  ASSERT_TRUE(other.core->start(cluster_.now, {"boot-9", "place-9"}, out).has_value());
  const Hello hello = other.core->hello_for({});
  const Status checked = cluster_.core(1).check_hello(hello);
  ASSERT_FALSE(checked.has_value());
  const Refusal refusal = cluster_.core(1).refusal_for(hello, checked.error());
  EXPECT_TRUE(refusal.claim.is_free);
  other.core->handle_refusal(cluster_.now, refusal, out);
  EXPECT_NE(other.core->id(), id_);
}

}  // namespace
}  // namespace dynakv::testing
