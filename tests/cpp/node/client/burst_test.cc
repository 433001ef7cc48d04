// B48: a burst of a well-behaved client is served, and costs nobody a connection.
#include <gtest/gtest.h>

#include "tests/cpp/node/test_cluster.h"

namespace dynakv {
namespace {

constexpr std::size_t kValueBytes = 1u << 20;
constexpr int kBurst = 150;

class Burst : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(cluster_.start());
    client_ = cluster_.client();
    ASSERT_NE(client_, nullptr);
  }
  void TearDown() override {
    EXPECT_EQ(client_->counters().disconnects, 0u);
    const auto counters = cluster_.nodes[0]->status().counters;
    EXPECT_EQ(counters.at("node.connections_closed_stalled"), 0u);
    EXPECT_EQ(counters.at("node.sends_dropped"), 0u);
  }
  /// More at a time than all buffers between the two together.
  std::vector<Reply> run_all(Operation (*make)(int)) {
    std::vector<Operation> operations;
    for (int i = 0; i < kBurst; ++i) {
      operations.push_back(make(i));
      std::visit([](auto& operation) { operation.options.timeout = kTestTimeout; },
                 operations.back());
    }
    return run(*client_, std::move(operations));
  }

  TestCluster cluster_{1};
  std::unique_ptr<Client> client_;
};

TEST_F(Burst, OfLargeWritesIsTakenWhole) {
  const auto replies =
      run_all([](int i) { return put_of(std::to_string(i), Bytes(kValueBytes, 'x')); });
  ASSERT_EQ(replies.size(), std::size_t{kBurst});
  for (const Reply& reply : replies) EXPECT_EQ(code_of(reply), ErrorCode{}) << text_of(reply);
}

TEST_F(Burst, OfReadsOfALargeValueIsAnsweredWhole) {
  ASSERT_EQ(code_of(run(*client_, {put_of("k", Bytes(kValueBytes, 'x'))}).front()), ErrorCode{});
  const auto replies = run_all([](int) { return get_of("k"); });
  ASSERT_EQ(replies.size(), std::size_t{kBurst});
  for (const Reply& reply : replies) EXPECT_EQ(code_of(reply), ErrorCode{}) << text_of(reply);
}

}  // namespace
}  // namespace dynakv
