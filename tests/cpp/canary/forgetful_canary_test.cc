// Planted bugs of nodes that forgot something, each caught by a scenario of its own: in seeds, the
// same event is rarely counted twice, and a copy that lacks a write is rarely the one that is read.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "tests/cpp/support/reaping.h"

namespace dynakv {
namespace {

using testing::CoreCluster;

class ForgetfulCanary : public ::testing::Test {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

/// Three keys of one slot.
std::vector<Bytes> keys_of_a_slot() {
  std::vector<Bytes> keys{"k"};
  const Slot slot = slot_of(token_of_key("k"));
  for (int i = 0; keys.size() < 3; ++i) {
    const Bytes key = "k" + std::to_string(i);
    if (slot_of(token_of_key(key)) == slot) keys.push_back(key);
  }
  return keys;
}

Dot event_of(CoreCluster& cluster, Bytes key) {
  cluster.put(0, key, "v");
  return CoreCluster::object_of(cluster.get(0, std::move(key))).siblings().front().dot;
}

/// A node comes back on this image of its disk, and the others greet it.
void come_back(CoreCluster& cluster, int node, const MemoryStore& image) {
  cluster.crash(node);
  *cluster.node(node).store = image;
  cluster.start(node, 5);
  cluster.connect(node);
  cluster.advance(seconds(3));
}

/// Whether the next event of a slot gets the name of an earlier one, when its owner comes back with
/// what was on its disk before that event, or with all of it.
bool a_dot_names_two_events(bool is_restored) {
  BucketProperties one_copy;
  one_copy.n = 1;
  one_copy.r = one_copy.w = QuorumSize::count(1);
  CoreCluster cluster(3, one_copy);
  const std::vector<Bytes> keys = keys_of_a_slot();
  event_of(cluster, keys[0]);
  int owner = 0;
  while (!testing::has_record(cluster, owner, keys[0])) ++owner;
  const MemoryStore before = cluster.restart_cleanly(owner);
  const Dot lost = event_of(cluster, keys[1]);
  cluster.connect(owner);  // the others hear how far it got
  if (is_restored) {
    come_back(cluster, owner, before);
  } else {
    cluster.restart_cleanly(owner);
  }
  return event_of(cluster, keys[2]) == lost;
}

TEST_F(ForgetfulCanary, B1ARestoredNodeNamesItsEventsAnew) {
  EXPECT_FALSE(a_dot_names_two_events(true));
  planted_canary = &row_of(Canary::actor_outlives_rollback);
  EXPECT_TRUE(a_dot_names_two_events(true)) << "the planted bug is not caught";
}

TEST_F(ForgetfulCanary, B1ARestartGoesOnCounting) {
  EXPECT_FALSE(a_dot_names_two_events(false));
  planted_canary = &row_of(Canary::counter_not_stored);
  EXPECT_TRUE(a_dot_names_two_events(false)) << "the planted bug is not caught";
}

/// Whether a read misses an acknowledged write because it counts a node that forgot it, and has
/// heard since only from an owner that never had it.
bool a_forgetful_copy_hides_a_write() {
  BucketProperties strict;
  strict.mode = QuorumMode::strict;
  ProtocolOptions protocol;
  protocol.anti_entropy.is_on = false;
  CoreCluster cluster(3, strict, {}, protocol);
  const MemoryStore before = *cluster.node(0).store;
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (holds_alternative<RecoveryPage>(message.body)) return from != cluster.id(1);
    return to != cluster.id(2) || !holds_alternative<ReplicaPut>(message.body);
  };
  Bytes key;
  for (int i = 0; key.empty() || testing::has_record(cluster, 2, key); ++i) {
    key = "k" + std::to_string(i);
    cluster.put(0, key, "v");
  }
  come_back(cluster, 0, before);
  cluster.crash(1);
  const Reply reply = cluster.get(0, key);
  return !CoreCluster::error_of(reply) && CoreCluster::values_of(reply).empty();
}

TEST_F(ForgetfulCanary, B36ACopyThatForgotDoesNotCount) {
  EXPECT_FALSE(a_forgetful_copy_hides_a_write());
  for (const Canary bug : {Canary::amnesic_copy_counts, Canary::recovery_from_one_copy}) {
    planted_canary = &row_of(bug);
    EXPECT_TRUE(a_forgetful_copy_hides_a_write()) << planted_canary->name << " is not caught";
  }
}

}  // namespace
}  // namespace dynakv
