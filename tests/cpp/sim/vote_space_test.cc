#include <gtest/gtest.h>

#include "dynakv/sim/cluster/simulation.h"

namespace dynakv {
namespace {

// Each barrier notifies the key's watchers, whose reads would then never end.
TEST(VoteSpace, ReadsAtAProposerWithoutSpaceDoNotKeepDeposingItsDelegate) {
  SimulationOptions options{.node_count = 3, .seed = 1};
  BucketProperties& bucket = options.buckets["s"];
  bucket.kind = ObjectKind::strong;
  bucket.r = bucket.w = QuorumSize::majority();
  bucket.mode = QuorumMode::strict;
  Simulation simulation(options);
  simulation.add_client();
  const auto run = [&simulation](const AnyOperation& operation) {
    const OperationId id = simulation.start(0, operation);
    simulation.run_for(milliseconds(50));
    const auto reply = simulation.take_reply(id);
    EXPECT_TRUE(reply && !holds_alternative<ErrorReply>(reply->outcome));
  };
  simulation.run_for(seconds(3));
  run(WriteOperation{.bucket = "s", .key = "k", .value = Bytes(5000, 'v')});

  // After its restart, the proposer needs a barrier.
  const auto owners = simulation.ring().preference_list(KeyRef("s", "k").slot(), 3);
  const int proposer = simulation.host_of(owners[0]);
  simulation.crash(proposer);
  ASSERT_TRUE(simulation.restart(proposer));
  simulation.run_for(seconds(5));
  for (const int node : simulation.node_hosts()) {
    simulation.node(node).disk().set_fill(node == proposer ? DiskFill::to_floor
                                                           : DiskFill::to_reserve);
  }
  simulation.run_for(seconds(5));
  for (int i = 0; i < 20; ++i) run(GetOperation{"s", "k"});
  EXPECT_EQ(simulation.node(proposer).core().counters()["strong_opens"], 1U);
}

}  // namespace
}  // namespace dynakv
