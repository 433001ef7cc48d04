// I23: more puts than a cluster can bear. It goes on doing most of what it can, each put within its
// time, and all is as before soon after.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/cluster/simulation.h"

namespace dynakv::testing {
namespace {

constexpr int kClients = 8;
constexpr Duration kTimeout = seconds(1);

/// Three nodes on a network that carries 2 MB/s from each host to each other one. What they copy to
/// each other fills it.
class Overload : public ::testing::Test {
 protected:
  Overload() : simulation_(options()) {
    for (int i = 0; i < kClients; ++i) simulation_.add_client();
    simulation_.on_reply = [this](int client, const Reply& reply) { take(client, reply); };
    EXPECT_TRUE(simulation_.run_until([&] { return simulation_.all_ready(); }, seconds(30)));
  }

  struct Outcome {
    int done_per_second = 0;
    Duration longest;
  };

  /// Each client always has 64 puts under way.
  Outcome saturate(int seconds_long) {
    begins_again_ = true;
    for (int i = 0; i < 64 * kClients; ++i) put(i % kClients);
    simulation_.run_for(seconds(seconds_long));
    begins_again_ = false;
    return end(seconds_long);
  }

  /// So many puts in each second, whatever becomes of them.
  Outcome flood(int per_second, int seconds_long) {
    for (int i = 0; i < per_second * seconds_long; ++i) {
      put(i % kClients);
      simulation_.run_for(Duration{1'000'000'000 / per_second});
    }
    return end(seconds_long);
  }

  void rest() {
    simulation_.run_for(seconds(3));
    (void)end(1);
  }

 private:
  static SimulationOptions options() {
    SimulationOptions options{.node_count = 3, .seed = 1};
    options.network.bytes_per_second = 2'000'000;
    options.client.timeout = kTimeout;
    return options;
  }

  void put(int client) {
    begun_at_[simulation_.next_operation()] = simulation_.now();
    simulation_.start(client, WriteOperation{.bucket = Bytes(kDefaultBucket),
                                             .key = std::to_string(put_count_++ % 100'000),
                                             .value = Bytes(4000, 'v')});
  }

  void take(int client, const Reply& reply) {
    const auto begun = begun_at_.extract(reply.operation);
    if (holds_alternative<WriteReply>(reply.outcome)) {
      ++done_;
      longest_ = std::max(longest_, simulation_.now() - begun.mapped());
    }
    if (!begins_again_) return;
    simulation_.at(simulation_.now() + milliseconds(1), [this, client] { put(client); });
  }

  Outcome end(int seconds_long) {
    return {std::exchange(done_, 0) / seconds_long, std::exchange(longest_, {})};
  }

  Simulation simulation_;
  std::map<OperationId, Instant> begun_at_;
  int put_count_ = 0;
  int done_ = 0;
  Duration longest_;
  bool begins_again_ = false;
};

TEST_F(Overload, LeavesMostOfWhatANodeCanDo) {
  const Outcome best = saturate(5);
  rest();
  const Outcome flooded = flood(5 * best.done_per_second, 8);
  std::printf("  %d puts a second at best, %d under overload\n", best.done_per_second,
              flooded.done_per_second);
  EXPECT_GE(flooded.done_per_second, best.done_per_second * 8 / 10);
  EXPECT_LE(flooded.longest, kTimeout);
  rest();
  const Outcome after = flood(best.done_per_second / 2, 2);
  EXPECT_GE(after.done_per_second, best.done_per_second * 4 / 10);
  EXPECT_LT(after.longest, milliseconds(250));
}

}  // namespace
}  // namespace dynakv::testing
