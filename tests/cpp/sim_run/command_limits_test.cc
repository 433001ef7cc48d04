// Redis commands at the size limits of an operation. In virtual time they meet their deadlines even
// under sanitizers.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/node/resp/execution/interpreter.h"
#include "sim_run/frontends/redis_connection.h"

namespace dynakv {
namespace {

using ::testing::IsSubstring;

class CommandLimitsSlow : public ::testing::Test {
 protected:
  CommandLimitsSlow() {
    simulation_.run_for(seconds(10));
    process_ =
        frontend_sim::start_frontends(simulation_, oracle_, 0, {512U << 20, 8U << 20}, Random(1));
    simulation_.on_stray = [this](int, const NodeId&, const Message& message) {
      process_->receive(message);
    };
    client_ = std::make_unique<frontend_sim::RedisConnection>(simulation_, *process_);
  }

  std::string run(const std::vector<Bytes>& command) {
    reply_.reset();
    client_->send({command}, [this](const auto& words) { reply_ = words; });
    for (int i = 0; i < 1000 && !reply_; ++i) simulation_.run_for(milliseconds(10));
    return reply_.value_or("no reply");
  }

  void fill_sorted_set(int count, const Bytes& prefix) {
    for (int first = 0; first < count; first += 5000) {
      std::vector<Bytes> command{"ZADD", "z"};
      for (int i = first; i < first + 5000; ++i) {
        command.insert(command.end(), {std::to_string(i), prefix + std::to_string(i)});
      }
      EXPECT_EQ(run(command), "5000 ");
    }
  }

 private:
  static SimulationOptions options() {
    SimulationOptions made{.node_count = 3, .seed = 1};
    BucketProperties& database = made.buckets[Bytes(kStrongDatabase)];
    database = apply_properties({}, {{"conflict", "strong"}}).value();
    database.is_single_partition = true;
    made.interpreters = {&resp::command_interpreter()};
    return made;
  }

  Simulation simulation_{options()};
  Plan plan_;
  Oracle oracle_{simulation_, plan_};
  std::optional<std::string> reply_;
  std::unique_ptr<frontend_sim::RedisConnection> client_;
  /// Last, because its end wakes the connection.
  std::shared_ptr<frontend_sim::FrontendProcess> process_;
};

TEST_F(CommandLimitsSlow, ATrimIsRefusedOnlyIfBothPartsExceedTheLimit) {
  fill_sorted_set(140'000, "");
  EXPECT_PRED_FORMAT2(IsSubstring, "use smaller ranges",
                      run({"ZREMRANGEBYSCORE", "z", "0", "70000"}));
  EXPECT_EQ(run({"ZCARD", "z"}), "140000 ");
  EXPECT_EQ(run({"ZREMRANGEBYSCORE", "z", "0", "(65000"}), "65000 ");
  EXPECT_EQ(run({"ZREMRANGEBYSCORE", "z", "0", "(139999"}), "74999 ");
  EXPECT_EQ(run({"ZRANGE", "z", "0", "-1"}), "139999 ");
}

TEST_F(CommandLimitsSlow, ATransactionStaysBeyondTheLimitWhenItsLastWriteShrinks) {
  fill_sorted_set(70'000, Bytes(595, '0'));
  EXPECT_EQ(run({"MULTI"}), "OK ");
  EXPECT_EQ(run({"ZADD", "z", "-1", Bytes(1000, 'x')}), "QUEUED ");
  EXPECT_EQ(run({"ZREMRANGEBYSCORE", "z", "-inf", "29999"}), "QUEUED ");
  EXPECT_PRED_FORMAT2(IsSubstring, "can change 131072 records or 32 MiB", run({"EXEC"}));
  EXPECT_EQ(run({"ZCOUNT", "z", "0", "inf"}), "70000 ");
}

TEST_F(CommandLimitsSlow, WorkThatGrowsWithTheArgumentsIsBounded) {
  for (int i = 0; i < 60; ++i)
    EXPECT_EQ(run({"SADD", i < 30 ? "a" : "b", std::to_string(i)}), "1 ");
  std::vector<Bytes> command{"SDIFF", "a"};
  command.resize(199'002, "b");
  EXPECT_PRED_FORMAT2(IsSubstring, "examine 1048576 records", run(command));
}

}  // namespace
}  // namespace dynakv
