// A node that is stopped settles what it coordinated: each owner has it, or a hint is kept (B45).
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

class Stop : public ::testing::Test {
 protected:
  Stop() {
    const Ring ring = Ring::build(cluster.layout);
    for (const NodeId& owner : ring.preference_list(slot_of(token_of_key("k")), 3)) {
      owners.push_back(cluster.index_of(owner));
    }
    // The last owner hears nothing, and nobody has noticed it yet.
    cluster.filter = [this, silent = cluster.id(owners[2])](const NodeId&, const NodeId& to,
                                                            const Message&) {
      return to != silent || owner_is_back;
    };
  }

  void stop(int node) {
    Outbox out;
    cluster.core(node).stop(cluster.now, out);
    cluster.end_step(node, out);
    cluster.run();
    cluster.crash(node);
  }
  std::uint64_t counter(int node, const std::string& name) {
    return cluster.core(node).counters().at(name);
  }

  CoreCluster cluster{5};
  std::vector<int> owners;
  bool owner_is_back = false;
};

TEST_F(Stop, LeavesAHintForAnOwnerThatDidNotAnswer) {
  const Reply written = cluster.put(0, "k", "v");
  ASSERT_TRUE(holds_alternative<WriteReply>(written.outcome));
  EXPECT_FALSE(cluster.core(owners[0]).is_settled());
  stop(owners[0]);
  owner_is_back = true;
  EXPECT_EQ(counter(owners[2], "replica_puts"), 0u);
  cluster.start(owners[0], 1);
  cluster.connect(owners[0]);
  cluster.run();
  EXPECT_EQ(counter(owners[0], "hints_delivered"), 1u);
  EXPECT_EQ(counter(owners[2], "replica_puts"), 1u);
}

TEST_F(Stop, WaitsForAnotherNodeToKeepTheHint) {
  ASSERT_TRUE(holds_alternative<WriteReply>(cluster.put(0, "k", "v").outcome));
  cluster.core(owners[0]).begin_stop();
  cluster.advance(cluster.protocol.coordinators.hint_timeout);
  EXPECT_TRUE(cluster.core(owners[0]).is_settled());
  stop(owners[0]);
  owner_is_back = true;
  cluster.advance(cluster.protocol.hints.retry_pause);
  EXPECT_EQ(counter(owners[2], "replica_puts"), 1u);
}

TEST_F(Stop, EndsOpenWritesInDoubtAndTakesNoNewOnes) {
  OperationOptions all;
  all.quorum = QuorumSize::all();
  const OperationId open = cluster.begin_write(0, CoreCluster::put_of("k", "v", all));
  cluster.run();
  cluster.core(owners[0]).begin_stop();
  // Another owner takes it.
  EXPECT_TRUE(holds_alternative<WriteReply>(cluster.put(1, "k", "w").outcome));
  EXPECT_FALSE(cluster.replies.contains(open));
  stop(owners[0]);
  const Reply ended = cluster.finish(open);
  ASSERT_TRUE(holds_alternative<ErrorReply>(ended.outcome));
  EXPECT_TRUE(get_as<ErrorReply>(ended.outcome).in_doubt);
}

}  // namespace
}  // namespace dynakv::testing
