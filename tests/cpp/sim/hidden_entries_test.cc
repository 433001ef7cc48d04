// Who erases the expired entries of a key that lives on.
#include <gtest/gtest.h>

#include <optional>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/oracle/cluster_probe.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

class HiddenEntries : public ::testing::Test {
 protected:
  void begin(bool reaps) {
    SimulationOptions options{.node_count = 3, .seed = 1};
    options.protocol.reaping.is_on = reaps;
    options.buckets[Scenario::kCrdt].kind = ObjectKind::crdt;
    simulation.emplace(options);
    simulation->add_client();
    simulation->run_for(seconds(3));
    write({{StepKind::add_member, "old"}, {StepKind::expire_in, {}, {}, 100}});
  }
  int owner(std::size_t place) const {
    const Slot slot = slot_of(token_of_key("k"));
    return simulation->host_of(simulation->ring().preference_list(slot, 3).at(place));
  }
  /// Returns how long it took.
  Duration write(ShortList<TypedStep> steps) {
    const Instant begun = simulation->now();
    const OperationId id = simulation->start(0, Scenario::typed_write("k", std::move(steps)));
    std::optional<Reply> reply;
    simulation->run_until([&] { return reply || (reply = simulation->take_reply(id)); },
                          seconds(9));
    EXPECT_TRUE(holds_alternative<WriteReply>(reply.value().outcome));
    return simulation->now() - begun;
  }
  std::size_t stored_count() const {
    const Plan plan{.simulation = simulation->options()};
    const checks::ClusterProbe probe(*simulation, plan);
    return probe.copy_of(owner(0), {"k", Scenario::kCrdt}).value().siblings().size();
  }

  std::optional<Simulation> simulation;
};

TEST_F(HiddenEntries, AWriteThatHearsFromAllOwnersErasesThemOnceEveryClockAgrees) {
  begin(false);
  simulation->run_for(seconds(2));
  write({{StepKind::add_member, "new"}});
  EXPECT_EQ(stored_count(), 3U);
  simulation->run_for(milliseconds(200));
  write({{StepKind::add_member, "new"}});
  EXPECT_EQ(stored_count(), 1U);
}

TEST_F(HiddenEntries, AWriteWaitsOnlyAMomentForAnOwnerThatHangs) {
  begin(false);
  simulation->run_for(seconds(3));
  simulation->pause(owner(2));
  EXPECT_LT(write({{StepKind::add_member, "new"}}), milliseconds(40));
  EXPECT_EQ(stored_count(), 3U);
}

TEST_F(HiddenEntries, AReapRoundErasesThem) {
  begin(true);
  simulation->run_for(milliseconds(100));
  write({{StepKind::add_member, "new"}});
  EXPECT_EQ(stored_count(), 3U);
  simulation->run_for(seconds(60));
  EXPECT_EQ(stored_count(), 1U);
}

}  // namespace
}  // namespace dynakv
