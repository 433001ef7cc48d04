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

TEST(StrongCorruption, AHeadThatIsCorruptedWhileItsPartitionOpensOnFullDisksIsNotAbsent) {
  SimulationOptions options{.node_count = 3};
  options.defaults = apply_properties({}, {{"conflict", "strong"}}).value();
  options.protocol.objects.cache_bytes = 0;
  options.protocol.anti_entropy.is_on = options.protocol.reaping.is_on = false;
  Simulation simulation(options);
  const int client = simulation.add_client();
  simulation.run_for(seconds(5));
  simulation.start(client, WriteOperation{.bucket = "s", .key = "k", .value = "1"});
  simulation.run_for(seconds(1));
  // A restarted proposer must open the partition again.
  for (int node = 0; node < 3; ++node) {
    simulation.crash(node);
    ASSERT_TRUE(simulation.restart(node));
    simulation.run_for(seconds(5));
  }
  for (int node = 0; node < 3; ++node) simulation.node(node).disk().set_capacity(1);
  simulation.run_for(seconds(5));
  const OperationId id = simulation.start(client, GetOperation{"s", "k"});
  int proposer = 0;
  const auto has_begun_to_open = [&] {
    for (proposer = 0; proposer < 3; ++proposer) {
      if (simulation.node(proposer).core().counters().at("strong_opens") > 0) return true;
    }
    return false;
  };
  ASSERT_TRUE(simulation.run_until(has_begun_to_open, seconds(1)));
  Random random(1);
  ASSERT_TRUE(simulation.node(proposer).disk().damage_object(random));
  simulation.run_for(seconds(10));
  const Body read = simulation.take_reply(id).value_or(Reply{}).outcome;
  const auto* got = get_if<GetReply>(&read);
  ASSERT_NE(got, nullptr);
  EXPECT_EQ(strong_value_of(got->object).first, "1");
}

}  // namespace
}  // namespace dynakv
