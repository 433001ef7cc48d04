// A proposer cancels the waits of a node whose connection it loses, also before it has looked at
// their keys.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "dynakv/node/resp/execution/interpreter.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "sim_run/frontends/redis_connection.h"

namespace dynakv {
namespace {

TEST(BlockingPop, LooksAgainIfItsOnlyAttemptWasCancelledAndItsTimeIsOver) {
  SimulationOptions options{.node_count = 3, .seed = 1};
  BucketProperties& database = options.buckets[Bytes(kStrongDatabase)];
  database = apply_properties({}, {{"conflict", "strong"}}).value();
  database.is_single_partition = true;
  options.interpreters = {&resp::command_interpreter()};
  Simulation simulation(options);
  const Plan plan;
  Oracle oracle(simulation, plan);
  simulation.run_for(seconds(10));
  auto process =
      frontend_sim::start_frontends(simulation, oracle, 0, {64U << 20, 1U << 20}, Random(1));
  frontend_sim::RedisConnection waiter(simulation, *process);
  frontend_sim::RedisConnection pusher(simulation, *process);
  std::optional<Message> held;
  simulation.on_stray = [&](int, const NodeId&, const Message& message) {
    if (held || !holds_alternative<WriteReply>(message.body)) return process->receive(message);
    held = message;
  };

  std::optional<std::string> popped;
  waiter.send({{"BLPOP", "jobs", "0.01"}}, [&popped](const auto& words) { popped = words; });
  simulation.run_for(milliseconds(50));
  pusher.send({{"RPUSH", "jobs", "first"}}, nullptr);
  simulation.run_for(milliseconds(50));
  ASSERT_TRUE(held.has_value());
  Message cancelled = held.value_or(Message());
  get_as<WriteReply>(cancelled.body).result.clear();
  process->receive(cancelled);
  simulation.run_for(seconds(1));
  EXPECT_EQ(popped, "jobs first ");
  process.reset();  // its end wakes the connections
}

}  // namespace
}  // namespace dynakv
