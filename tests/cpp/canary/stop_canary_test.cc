// The planted bug of graceful stops: a plan of seeds has too few keys that nobody writes again.
#include <gtest/gtest.h>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

/// Whether an owner that did not answer in time is owed the write after its coordinator's stop.
bool a_stop_leaves_a_hint() {
  testing::CoreCluster cluster(3);
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    const auto* put = get_if<ReplicaPut>(&message.body);
    return put == nullptr || put->envelope.key != "k";
  };
  OperationOptions alone;
  alone.quorum = QuorumSize::count(1);
  cluster.put(0, "k", "v", alone);
  for (int i = 0; i < 3; ++i) {
    Outbox out;
    cluster.core(i).stop(cluster.now, out);
    cluster.end_step(i, out);
    if (cluster.core(i).counters().at("hints_pending") > 0) return true;
  }
  return false;
}

TEST(StopCanary, B45AStopThatForgetsItsWritesLeavesNoHint) {
  EXPECT_TRUE(a_stop_leaves_a_hint());
  planted_canary = &row_of(Canary::stop_forgets_writes);
  EXPECT_FALSE(a_stop_leaves_a_hint()) << "the planted bug is not caught";
  planted_canary = nullptr;
}

}  // namespace
}  // namespace dynakv
