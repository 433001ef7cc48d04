// Reads and background work of a strong bucket must not keep causing each other.
#include <gtest/gtest.h>

#include <set>

#include "tests/cpp/support/strong_scenarios.h"

namespace dynakv::testing {
namespace {

TEST(StrongFeedback, ACopyThatCannotFinishRaisesTheBallotOnce) {
  StrongOwners owners(kSingleKey);
  owners.write(0, {}, "1");
  owners.holds = [](int from, int, const Body& body) {
    return from == 1 && holds_alternative<StrongPage>(body);
  };
  owners.wipe(2);
  EXPECT_EQ(owners.read(0, {}), "1");
  owners.crash(1);
  std::set<strong::Stamp> fences;
  int request_count = 0;
  owners.holds = [&](int, int, const Body& body) {
    if (const auto* request = get_if<SlotPageRequest>(&body)) {
      ++request_count;
      for (const auto& [slot, ballot] : request->fences) fences.insert(ballot);
    }
    return false;
  };
  for (int i = 0; i < 5; ++i) {
    owners.read(0, {});
    owners.wait(seconds(2));
  }
  EXPECT_GE(request_count, 5);
  EXPECT_LE(fences.size(), 1U);
}

TEST(StrongFeedback, AReadOfAnAbsentKeyWakesNoWatcher) {
  Simulation simulation(
      {.node_count = 3, .defaults = apply_properties({}, {{"conflict", "strong"}}).value()});
  const int client = simulation.add_client();
  int woken_count = 0;
  simulation.on_woken = [&](WatchId watch) {
    ++woken_count;
    simulation.await_change(client, {watch, "s", "k", seconds(3600)});
  };
  simulation.run_for(seconds(5));
  simulation.await_change(client, {WatchId{1}, "s", "k", seconds(3600)});
  const auto wakes = [&](SimOperation operation) {
    simulation.run_for(seconds(5));
    woken_count = 0;
    const OperationId id = simulation.start(client, std::move(operation));
    simulation.run_for(milliseconds(100));
    const Body outcome = simulation.take_reply(id).value_or(Reply{}).outcome;
    EXPECT_TRUE(holds_alternative<GetReply>(outcome) || holds_alternative<WriteReply>(outcome));
    return woken_count > 0;
  };
  EXPECT_FALSE(wakes(GetOperation{"s", "k"}));
  EXPECT_TRUE(wakes(WriteOperation{.bucket = "s", .key = "k", .value = "1"}));
}

}  // namespace
}  // namespace dynakv::testing
