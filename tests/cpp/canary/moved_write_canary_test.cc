// A write that moves too early must be seen to replace a later one (I28).
#include <gtest/gtest.h>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/sim/cluster/simulation.h"

namespace dynakv {
namespace {

/// Put, move, put, wake. The client already doubts the node when it sends the put that moves.
Bytes value_after_waking() {
  SimulationOptions options{.node_count = 3, .seed = 1};
  options.defaults.kind = ObjectKind::last_write_wins;
  Simulation simulation(options);
  simulation.add_client();
  simulation.run_for(seconds(3));
  const Bytes bucket(kDefaultBucket);
  const auto finish = [&](const AnyOperation& operation) {
    const OperationId id = simulation.start(0, operation);
    std::optional<Reply> reply;
    simulation.run_until([&] { return reply || (reply = simulation.take_reply(id)); }, seconds(10));
    return reply.value_or(Reply{}).outcome;
  };
  const auto put = [&](const char* value) {
    finish(WriteOperation{.bucket = bucket, .key = "k", .value = value});
  };
  put("initial");
  const Slot slot = slot_of(token_of_key("k"));
  const int first = simulation.host_of(simulation.ring().preference_list(slot, 3).front());
  simulation.pause(first);
  simulation.start(0, GetOperation{bucket, "k"});
  simulation.run_for(milliseconds(400));
  put("moved");
  put("later");
  simulation.run_for(milliseconds(10));
  simulation.resume(first);
  simulation.run_for(seconds(5));
  const Body got = finish(GetOperation{bucket, "k", {.quorum = QuorumSize::all()}});
  return *only_value(decode_object(get_as<GetReply>(got).object).value(), {});
}

TEST(MovedWriteCanary, AWriteThatMovesBeforeItsDeadlineIsCaught) {
  EXPECT_EQ(value_after_waking(), "later");
  planted_canary = &row_of(Canary::write_moves_before_deadline);
  EXPECT_EQ(value_after_waking(), "moved");
  planted_canary = nullptr;
}

}  // namespace
}  // namespace dynakv
