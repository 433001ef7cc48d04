// A request that a node refuses as overloaded uses its time, unless its caller has set a limit.
#include <gtest/gtest.h>

#include "dynakv/protocol/client/retry_policy.h"
#include "dynakv/protocol/routing/request_error.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

class OverloadRetries : public ::testing::Test {
 protected:
  OverloadRetries() { view.adopt(*cluster.client(0).layout()); }

  /// Refuses each attempt, and returns when the operation has ended.
  Duration refuse(ErrorCode code) {
    RetryPolicy policy(options, view);
    pending.deadline = Instant{} + options.timeout;
    for (Instant now;;) {
      if (pending.attempt_count++ > 0) policy.note_retry();
      pending.attempt.target = cluster.id(0);
      const RetryPolicy::Verdict verdict = policy.after_error(now, pending, refused(code, "no"));
      const auto* pause = std::get_if<Duration>(&verdict);
      if (pause == nullptr) return now - Instant{};
      now = now + *pause;
    }
  }

  CoreCluster cluster{3};
  ClusterView view;
  ClientOptions options;
  PendingOperation pending{OperationId{1}, CoreCluster::put_of("k", "v")};
};

TEST_F(OverloadRetries, GoOnUntilShortlyBeforeTheDeadline) {
  const Duration took = refuse(ErrorCode::overloaded);
  EXPECT_GT(took, options.timeout - milliseconds(700));
  EXPECT_LT(took, options.timeout);
  EXPECT_LT(pending.attempt_count, 25);
}

TEST_F(OverloadRetries, AreNotForOtherErrors) {
  refuse(ErrorCode::not_ready);
  EXPECT_EQ(pending.attempt_count, 4);
}

TEST_F(OverloadRetries, KeepTheCallersLimit) {
  options.limit_attempts(4);
  refuse(ErrorCode::overloaded);
  EXPECT_EQ(pending.attempt_count, 4);
}

TEST_F(OverloadRetries, KeepTheBudget) {
  options.retry_burst = 6;
  refuse(ErrorCode::overloaded);
  EXPECT_EQ(pending.attempt_count, 7);
}

TEST_F(OverloadRetries, KeepTheCoordinatorOfAConditionalWrite) {
  std::get<WriteOperation>(pending.what).precondition = Precondition::if_absent;
  refuse(ErrorCode::overloaded);
  EXPECT_TRUE(pending.failed_targets.empty());
}

}  // namespace
}  // namespace dynakv::testing
