// Planted bugs of the fence behind which tombstones are reaped. Each rule is there for a course of
// events that is too rare in seeds (DESIGN §7 and §12).
#include <gtest/gtest.h>

#include <optional>
#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "tests/cpp/support/reaping.h"

namespace dynakv {
namespace {

using testing::CoreCluster;

class ReapCanary : public ::testing::Test {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

/// Whether a value comes back with a message that was on its way while its key was deleted and
/// reaped.
bool a_late_message_brings_a_value_back() {
  CoreCluster cluster(3);
  std::optional<CoreCluster::Envelope> late;
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (!holds_alternative<ReplicaPut>(message.body) || late) return true;
    late = {from, to, message};
    return true;  // it arrives, and once more later
  };
  cluster.put(0, "k", "old");
  cluster.filter = nullptr;
  testing::remove(cluster, 0, "k");
  EXPECT_TRUE(testing::is_reaped(cluster, "k"));
  cluster.queue.push_back(*late);
  for (int i = 0; i < 10; ++i) cluster.advance(seconds(1));
  return !CoreCluster::values_of(cluster.get(1, "k")).empty();
}

TEST_F(ReapCanary, B18ALateMessageBringsNoValueBack) {
  EXPECT_FALSE(a_late_message_brings_a_value_back());
  planted_canary = &row_of(Canary::reaped_keys_not_fenced);
  EXPECT_TRUE(a_late_message_brings_a_value_back()) << "the planted bug is not caught";
}

/// Whether a value comes back with a read that began before its key was deleted, and repairs its
/// own coordinator after the key was reaped.
bool a_slow_read_brings_a_value_back() {
  ProtocolOptions protocol;
  protocol.coordinators.hint_timeout = seconds(20);
  CoreCluster cluster(3, {}, {}, protocol);
  // The coordinator lacks the value, one owner has it, and the third one does not answer.
  Object old;
  old.put({}, Dot{ActorId{7}, 1}, Payload{"old", "", {}, 0, 1});
  const auto put_at = [&](int node) {
    const NodeId from = cluster.id((node + 1) % 3);
    cluster.queue.push_back(
        {from,
         cluster.id(node),
         {RequestId{1},
          ReplicaPut{{"default", "k", {cluster.layout.version}}, encode_object(old), {}, {}}}});
  };
  put_at(1);
  cluster.run();
  cluster.client_options.prefer = "n0";
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    return from != cluster.id(2) || to != cluster.id(0) ||
           !holds_alternative<ReplicaGetReply>(message.body);
  };
  OperationOptions slow;
  slow.timeout = seconds(60);
  EXPECT_EQ(CoreCluster::values_of(cluster.get(0, "k", slow)).size(), 1u);
  cluster.client_options.prefer = "n1";
  testing::remove(cluster, 1, "k");
  testing::is_reaped(cluster, "k");
  cluster.filter = nullptr;
  for (int i = 0; i < 70; ++i) cluster.advance(seconds(1));
  return !CoreCluster::values_of(cluster.get(1, "k")).empty();
}

TEST_F(ReapCanary, B18AReadInFlightHoldsTheTombstone) {
  EXPECT_FALSE(a_slow_read_brings_a_value_back());
  planted_canary = &row_of(Canary::reaped_under_requests);
  EXPECT_TRUE(a_slow_read_brings_a_value_back()) << "the planted bug is not caught";
}

/// Whether a tombstone is erased although a member ended after it had agreed: it may have been
/// wiped, and have taken an old message in.
bool a_round_goes_on_without_a_member() {
  CoreCluster cluster(3);
  cluster.put(0, "k", "v");
  testing::remove(cluster, 0, "k");
  std::optional<NodeId> agreed;
  bool was_dropped = false;
  cluster.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
    if (holds_alternative<ReapReply>(message.body) && !agreed) agreed = from;
    const auto* request = get_if<ReapRequest>(&message.body);
    was_dropped = was_dropped || (request != nullptr && request->stage == ReapStage::drop);
    return request == nullptr || request->stage != ReapStage::seal;
  };
  for (int i = 0; i < 100 && !agreed; ++i) cluster.advance(milliseconds(100));
  const int member = cluster.index_of(*agreed);
  cluster.crash(member);
  cluster.start(member);
  cluster.connect(member);
  const std::uint64_t before = cluster.core(member).hello_for({}).reap_epoch;
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    const auto* request = get_if<ReapRequest>(&message.body);
    const bool is_drop = request != nullptr && request->stage == ReapStage::drop;
    was_dropped = was_dropped || (is_drop && request->round <= before);
    return true;
  };
  for (int i = 0; i < 40; ++i) cluster.advance(milliseconds(100));
  return was_dropped;
}

TEST_F(ReapCanary, ARoundNeedsEveryMemberToTheEnd) {
  EXPECT_FALSE(a_round_goes_on_without_a_member());
  planted_canary = &row_of(Canary::reaped_without_seal);
  EXPECT_TRUE(a_round_goes_on_without_a_member()) << "the planted bug is not caught";
}

/// Whether a value comes back with a backup from before its key was deleted and reaped.
bool an_old_backup_brings_a_value_back() {
  CoreCluster cluster(3);
  cluster.put(0, "k", "old");
  const MemoryStore backup = *cluster.node(0).store;
  testing::remove(cluster, 0, "k");
  EXPECT_TRUE(testing::is_reaped(cluster, "k"));
  cluster.crash(0);
  *cluster.node(0).store = backup;
  cluster.start(0, 1);
  cluster.connect(0);
  cluster.run();
  if (cluster.core(0).is_outdated()) return false;
  for (int i = 0; i < 10; ++i) cluster.advance(seconds(1));
  return !CoreCluster::values_of(cluster.get(1, "k")).empty();
}

TEST_F(ReapCanary, B15AnOldBackupIsRefused) {
  EXPECT_FALSE(an_old_backup_brings_a_value_back());
  planted_canary = &row_of(Canary::old_backup_is_used);
  EXPECT_TRUE(an_old_backup_brings_a_value_back()) << "the planted bug is not caught";
}

}  // namespace
}  // namespace dynakv
