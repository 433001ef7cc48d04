// Requests succeed beside a sick node (I42), and a thin link does not look like one.
#include <gtest/gtest.h>

#include <set>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

TEST(SickNode, I42EverydayOperationsSucceedDuringEachFault) {
  const auto chosen = test::seed_from_environment();
  for (std::uint64_t seed = chosen.value_or(1); seed <= chosen.value_or(110); ++seed) {
    for (const Violation& violation : check_sick_node(seed)) {
      ADD_FAILURE() << violation.detail << "\n" << test::replay_command(seed);
    }
  }
}

class ThinLink : public ::testing::TestWithParam<std::size_t> {};

// The first put measures a fast link, so the second gets a deadline that is too short.
TEST_P(ThinLink, AWriteDoesNotMoveWhileItsBytesFlow) {
  for (const bool was_fast : {false, true}) {
    Simulation simulation({.node_count = 3, .seed = 1});
    const int client = simulation.host_of_client(simulation.add_client());
    simulation.run_for(seconds(3));
    const WriteOperation put{.bucket = Bytes(kDefaultBucket),
                             .key = "k",
                             .value = Bytes(GetParam(), 'v'),
                             .options = {.timeout = seconds(20)}};
    if (was_fast) simulation.start(0, put);
    simulation.run_for(seconds(1));
    simulation.network().options().bytes_per_second = static_cast<std::int64_t>(GetParam() / 2);
    std::set<int> coordinators;
    simulation.on_send = [&](int from, int to, const Message& message) {
      if (from == client && holds_alternative<WriteRequest>(message.body)) coordinators.insert(to);
    };
    const OperationId operation = simulation.start(0, put);
    simulation.run_for(seconds(20));
    const Reply reply = simulation.take_reply(operation).value_or(Reply{});
    EXPECT_TRUE(holds_alternative<WriteReply>(reply.outcome)) << was_fast;
    EXPECT_EQ(coordinators.size(), 1U) << was_fast;
  }
}

INSTANTIATE_TEST_SUITE_P(Sizes, ThinLink, ::testing::Values(16'384, 16'385, 1'000'000));

}  // namespace
}  // namespace dynakv
