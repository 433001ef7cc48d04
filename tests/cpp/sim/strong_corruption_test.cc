#include <gtest/gtest.h>

#include "dynakv/sim/cluster/simulation.h"
#include "dynakv/sim/workloads/strong_caller.h"

namespace dynakv {
namespace {

TEST(StrongCorruption, AReadSucceedsAtOnceWhicheverRecordOfOneOwnerIsCorrupt) {
  for (int trial = 0; trial < 12; ++trial) {
    SimulationOptions options{.node_count = 3};
    options.defaults = apply_properties({}, {{"conflict", "strong"}}).value();
    options.protocol.objects.cache_bytes = 0;
    options.protocol.anti_entropy.is_on = options.protocol.reaping.is_on = false;
    options.client.attempts_max = 1;
    Simulation simulation(options);
    const int client = simulation.add_client();
    const auto perform = [&](SimOperation operation) {
      const OperationId id = simulation.start(client, std::move(operation));
      simulation.run_for(seconds(5));
      return simulation.take_reply(id).value_or(Reply{}).outcome;
    };
    simulation.run_for(seconds(5));
    const Bytes keyspace = item_keyspace_of("s");
    perform(WriteOperation{.bucket = keyspace, .key = item_key("p", "a"), .value = "1"});
    Random random(static_cast<std::uint64_t>(trial));
    ASSERT_TRUE(simulation.node(trial % 3).disk().damage_object(random));
    const Body read = perform(GetOperation{keyspace, item_key("p", "a")});
    const auto* got = get_if<GetReply>(&read);
    ASSERT_NE(got, nullptr) << "trial " << trial;
    EXPECT_EQ(strong_value_of(got->object).first, "1");
  }
}

}  // namespace
}  // namespace dynakv
