// Writes of one step share their messages, and each still has its own outcome.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/replication/write_batch.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

constexpr NodeId kBatchClient{7, 7};

template <typename M>
std::vector<M> queued(const testing::CoreCluster& cluster) {
  std::vector<M> found;
  for (const auto& envelope : cluster.queue) {
    if (const auto* body = get_if<M>(&envelope.message.body)) found.push_back(*body);
  }
  return found;
}

class BatchedWrites : public ::testing::Test {
 protected:
  /// Node 0 coordinates puts of these values, to all three owners, in one step.
  void put_together(const std::vector<Bytes>& values) {
    cluster.filter = [this](const NodeId&, const NodeId& to, const Message& message) {
      if (to == kBatchClient && holds_alternative<WriteReply>(message.body)) ++acknowledged;
      return true;
    };
    Outbox out;
    for (const Bytes& value : values) {
      WriteRequest request;
      request.head = {"default", "k" + std::to_string(++put_count), cluster.layout.version,
                      seconds(5), false};
      request.w = QuorumSize::count(3);
      request.value = value;
      cluster.core(0).handle_message(cluster.now, kBatchClient,
                                     {static_cast<RequestId>(put_count), request}, out);
    }
    cluster.end_step(0, out);
  }

  testing::CoreCluster cluster{3};
  std::uint64_t put_count = 0;
  std::size_t acknowledged = 0;
};

TEST_F(BatchedWrites, TakeOneMessageToEachOwnerAndOneBack) {
  put_together(std::vector<Bytes>(50, "v"));
  ASSERT_EQ(cluster.queue.size(), 2u);
  EXPECT_EQ(queued<ReplicaMultiPut>(cluster).at(0).puts.size(), 50u);
  cluster.deliver_next();
  cluster.deliver_next();
  ASSERT_EQ(cluster.queue.size(), 2u);
  EXPECT_EQ(queued<ReplicaMultiPutReply>(cluster).at(1).acks.size(), 50u);
  cluster.run();
  EXPECT_EQ(acknowledged, 50u);
  EXPECT_EQ(cluster.node(0).store->written(Space::objects),
            cluster.node(2).store->written(Space::objects));
}

TEST_F(BatchedWrites, HaveABoundedSizeAndLeaveOutLargeObjects) {
  std::vector<Bytes> values(kMultiPutMax + 3, "v");
  values[5] = Bytes(kBatchedObjectBytes, 'v');
  put_together(values);
  EXPECT_EQ(queued<ReplicaPut>(cluster).size(), 2u);
  const std::vector<ReplicaMultiPut> batches = queued<ReplicaMultiPut>(cluster);
  ASSERT_EQ(batches.size(), 4u);
  EXPECT_EQ(batches.front().puts.size(), kMultiPutMax);
  EXPECT_EQ(batches.back().puts.size(), 2u);
  cluster.run();
  EXPECT_EQ(acknowledged, values.size());
}

TEST_F(BatchedWrites, I9AWriteThatFailsIsNotAcknowledgedWithTheOthers) {
  put_together({"a", "b", "c"});
  get_as<ReplicaMultiPut>(cluster.queue.front().message.body).puts[1].object = "malformed";
  cluster.deliver_next();
  EXPECT_EQ(queued<ReplicaError>(cluster).size(), 1u);
  EXPECT_EQ(queued<ReplicaMultiPutReply>(cluster).at(0).acks.size(), 2u);
  cluster.run();
  EXPECT_EQ(acknowledged, 2u);
}

TEST_F(BatchedWrites, AreRefusedOneByOneUnderAnotherLayout) {
  put_together({"a", "b", "c"});
  get_as<ReplicaMultiPut>(cluster.queue.front().message.body).layout.version = LayoutVersion{};
  const int owner = cluster.index_of(cluster.queue.front().to);
  cluster.deliver_next();
  EXPECT_EQ(queued<ReplicaError>(cluster).size(), 3u);
  EXPECT_TRUE(cluster.node(owner).store->written(Space::objects).empty());
}

TEST(WriteBatch, CountsTowardsTheBytesOfItsStep) {
  const std::vector<NodeId> owners{{1, 1}, {1, 2}};
  Outbox out;
  for (std::uint64_t id = 1; id <= 10; ++id) {
    out.send_write(owners, static_cast<RequestId>(id), {.object = Bytes(1000, 'v')}, kMultiPutMax);
    EXPECT_GE(out.bytes(), id * 1000);
    EXPECT_LT(out.bytes(), id * 1200);
  }
  EXPECT_EQ(out.effects().size(), 1u);
}

}  // namespace
}  // namespace dynakv
