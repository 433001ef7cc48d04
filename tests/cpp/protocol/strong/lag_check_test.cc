#include <gtest/gtest.h>

#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/replication/strong_messages.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

bool reports_ready_after_minutes(testing::CoreCluster& cluster, int node) {
  for (int i = 0; i < 3000; ++i) cluster.advance(milliseconds(100));
  Outbox out;
  cluster.core(node).handle_message(cluster.now, cluster.id(0), {RequestId{1}, StatusRequest{}},
                                    out);
  for (const Effect& effect : out.take()) {
    const auto* send = std::get_if<Send>(&effect);
    const auto* status = send == nullptr ? nullptr : get_if<StatusReply>(&send->message.body);
    if (status != nullptr) return status->ready;
  }
  ADD_FAILURE() << "the node did not answer";
  return false;
}

TEST(LagCheckTest, ANodeWhoseCopyRanOutOfSourcesIsNotReady) {
  BucketProperties bucket{.r = QuorumSize::majority(),
                          .w = QuorumSize::majority(),
                          .kind = ObjectKind::strong,
                          .mode = QuorumMode::strict};
  bucket.is_single_partition = true;
  testing::CoreCluster cluster(3, {}, {{"db", bucket}}, {.anti_entropy = {.is_on = false}});
  const WriteOperation put{.bucket = "db", .key = "k", .value = "v"};
  ASSERT_FALSE(testing::CoreCluster::error_of(cluster.write(0, put)));
  cluster.crash(2);
  for (int i = 0; i < 3; ++i) ASSERT_FALSE(testing::CoreCluster::error_of(cluster.write(0, put)));
  for (int i = 0; i < 100; ++i) cluster.advance(milliseconds(100));

  cluster.filter = [](const NodeId&, const NodeId&, const Message& message) {
    const auto* request = get_if<PartitionPageRequest>(&message.body);
    return request == nullptr || request->envelope.bucket.empty();
  };
  cluster.start(2, 1);
  cluster.connect(2);
  EXPECT_FALSE(reports_ready_after_minutes(cluster, 2));
  cluster.filter = nullptr;
  EXPECT_TRUE(reports_ready_after_minutes(cluster, 2));
}

}  // namespace
}  // namespace dynakv
