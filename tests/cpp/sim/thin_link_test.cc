// Data crosses a thin link about once (I43).
#include "dynakv/sim/run/thin_link.h"

#include <gtest/gtest.h>

#include "dynakv/protocol/messages/client/error_reply.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

TEST(SharedLinks, I43WritesCrossOnceAfterEachEvent) {
  const auto chosen = test::seed_from_environment();
  for (std::uint64_t seed = chosen.value_or(1); seed <= chosen.value_or(20); ++seed) {
    for (const Violation& violation : check_thin_link(seed)) {
      ADD_FAILURE() << violation.detail << "\n" << test::replay_command(seed);
    }
  }
}

class LargeValueOnSharedLink : public ::testing::Test {
 protected:
  static constexpr std::size_t kBytes = 1'000'000;

  static SimulationOptions options(std::vector<std::string> zones) {
    SimulationOptions options{.node_count = 3, .seed = 1, .zones = std::move(zones)};
    BucketProperties& strong = options.buckets["strong"];
    strong.kind = ObjectKind::strong;
    strong.r = strong.w = QuorumSize::majority();
    strong.mode = QuorumMode::strict;
    options.network.distance = milliseconds(20);
    options.network.shared_bytes_per_second = kBytes / 3;
    return options;
  }

  /// How many large values cross a link because of the operation, which must succeed.
  static std::size_t copies_for(Simulation& simulation, AnyOperation operation, Duration time) {
    const std::uint64_t before = simulation.network().counters().shared_bytes;
    const OperationId id = simulation.start(0, std::move(operation));
    simulation.run_for(time);
    const auto reply = simulation.take_reply(id);
    EXPECT_TRUE(reply && !holds_alternative<ErrorReply>(reply->outcome));
    return (simulation.network().counters().shared_bytes - before) / kBytes;
  }
};

TEST_F(LargeValueOnSharedLink, ReachesAClientOnceAfterManySmallReads) {
  Simulation simulation(options({"servers/r1"}));
  const int client = simulation.host_of_client(simulation.add_client());
  simulation.network().set_datacenter(client, 1);
  simulation.run_for(seconds(3));
  for (const char* bucket : {"default", "strong"}) {
    const WriteOperation put{.bucket = bucket, .key = "k", .value = Bytes(kBytes, 'v')};
    EXPECT_EQ(copies_for(simulation, put, seconds(10)), 1U) << bucket;
    for (int i = 0; i < 60; ++i)
      copies_for(simulation, GetOperation{bucket, "small"}, seconds(1) / 8);
    EXPECT_EQ(copies_for(simulation, GetOperation{bucket, "k"}, seconds(10)), 1U) << bucket;
  }
}

TEST_F(LargeValueOnSharedLink, ReachesEachOwnerOnceWhileTheQuorumWaits) {
  Simulation simulation(options({"a/r1", "b/r1", "c/r1"}));
  const NodeId first = simulation.ring().preference_list(KeyRef("strong", "k").slot(), 1).front();
  simulation.add_client(simulation.node(simulation.host_of(first)).name());
  simulation.run_for(seconds(3));
  for (const char* bucket : {"default", "strong"}) {
    const WriteOperation put{.bucket = bucket, .key = "k", .value = Bytes(kBytes, 'v')};
    EXPECT_EQ(copies_for(simulation, put, seconds(20)), 2U) << bucket;
  }
}

}  // namespace
}  // namespace dynakv
