// A `crdt` counter is linearizable while one owner coordinates all its increments (I35), and is not
// when both sides of a partition accept them.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/cluster/simulation.h"
#include "dynakv/sim/linearizability/linearizability.h"
#include "dynakv/sim/linearizability/models.h"

namespace dynakv {
namespace {

using linearizability::Verdict;

/// Five nodes, and four clients that record what they do to one counter.
class CounterClients {
 public:
  static constexpr int kClientCount = 4;

  CounterClients(std::uint64_t seed, ReadRepair read_repair)
      : simulation(options_for(seed, read_repair)), random_(seed) {
    for (int i = 0; i < kClientCount; ++i) simulation.add_client();
    simulation.on_reply = [this](int, const Reply& reply) { take(reply); };
    EXPECT_TRUE(simulation.run_until([this] { return simulation.all_ready(); }, seconds(30)));
    simulation.run_for(seconds(1));
  }

  /// Starts overlapping operations, and waits for their ends.
  void run(int count, int read_percent, std::int64_t pause_us_max = 3000) {
    for (int i = 0; i < count; ++i) {
      start(i % kClientCount, random_.between(1, 100) <= read_percent ? 0 : 1);
      simulation.run_for(microseconds(random_.between(0, pause_us_max)));
    }
    simulation.run_for(seconds(10));
  }

  linearizability::History<linearizability::CounterModel> history() const {
    linearizability::History<linearizability::CounterModel> all;
    for (const auto& [id, operation] : operations_) all.push_back(operation);
    return all;
  }

  Simulation simulation;

 private:
  static SimulationOptions options_for(std::uint64_t seed, ReadRepair read_repair) {
    SimulationOptions options{.seed = seed};
    options.defaults.kind = ObjectKind::crdt;
    options.defaults.read_repair = read_repair;
    options.network.delay_mean = milliseconds(1);
    return options;
  }

  void start(int client, std::int64_t amount) {
    operations_[simulation.next_operation()] = {"n", client, amount, simulation.now().nanoseconds};
    if (amount == 0) {
      simulation.start(client, GetOperation{Bytes(kDefaultBucket), "n"});
      return;
    }
    const TypedOperation add{.steps = {{.kind = StepKind::increment, .number = amount}}};
    simulation.start(client, WriteOperation{.bucket = Bytes(kDefaultBucket),
                                            .key = "n",
                                            .kind = WriteKind::operate,
                                            .value = encode_operation(add).value()});
  }

  void take(const Reply& reply) {
    if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
      if (!error->in_doubt) operations_.erase(reply.operation);
      return;
    }
    auto& operation = operations_.at(reply.operation);
    operation.returned = simulation.now().nanoseconds;
    if (const auto* written = get_if<WriteReply>(&reply.outcome)) {
      operation.output = static_cast<std::int64_t>(written->results.at(0));
    } else if (const Bytes& stored = get_as<GetReply>(reply.outcome).object; !stored.empty()) {
      const Object object = decode_object(stored).value();
      operation.output = saturated(read_typed(object, {}).cells.at("").number().value());
    }
  }

  Random random_;
  std::map<OperationId, linearizability::Operation<linearizability::CounterModel>> operations_;
};

class LinearizableCounters : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  static void expect_linearizable(const CounterClients& clients, std::size_t count) {
    const auto history = clients.history();
    EXPECT_EQ(history.size(), count);
    for (const auto& operation : history) ASSERT_TRUE(operation.returned);
    const linearizability::Finding finding = linearizability::check(history);
    EXPECT_EQ(finding.verdict, Verdict::linearizable) << finding.explanation;
  }
};

TEST_P(LinearizableCounters, IncrementsAreOnAHealthyCluster) {
  CounterClients clients(GetParam(), ReadRepair::background);
  clients.run(200, 0);
  expect_linearizable(clients, 200);
}

TEST_P(LinearizableCounters, IncrementsAreWhenOneNodeIsSomewhatSlower) {
  for (int slow = 0; slow < 5; ++slow) {
    CounterClients clients(GetParam(), ReadRepair::background);
    clients.simulation.set_slowness(slow, 5);
    clients.run(400, 0, 30'000);
    expect_linearizable(clients, 400);
  }
}

// This history is too large for the linearizability checker, so the test requires unique results.
TEST_P(LinearizableCounters, IncrementsAreOrderedUnderOverload) {
  CounterClients clients(GetParam(), ReadRepair::background);
  for (int node = 0; node < 5; ++node) clients.simulation.set_slowness(node, 40 + 10 * node);
  clients.run(20'000, 0, 400);
  std::set<std::int64_t> results;
  for (const auto& operation : clients.history()) {
    ASSERT_TRUE(!operation.returned || results.insert(operation.output).second);
  }
  EXPECT_GT(results.size(), 1000U);
}

TEST_P(LinearizableCounters, ReadsAreTooWithBlockingReadRepair) {
  CounterClients clients(GetParam(), ReadRepair::blocking);
  clients.run(300, 60);
  expect_linearizable(clients, 300);
}

TEST_P(LinearizableCounters, IncrementsAreNotAcrossAPartition) {
  CounterClients clients(GetParam(), ReadRepair::blocking);
  clients.run(20, 0);
  // Nodes are the hosts 0 to 4. With fallbacks, each side has a sloppy write quorum.
  clients.simulation.partition({0, 1, 5, 6}, {2, 3, 4, 7, 8});
  clients.simulation.run_for(seconds(30));
  clients.run(20, 0);
  clients.simulation.heal();
  clients.simulation.run_for(seconds(30));
  clients.run(4, 100);
  const linearizability::Finding finding = linearizability::check(clients.history());
  EXPECT_EQ(finding.verdict, Verdict::violated) << finding.explanation;
  // The counter still converges: it has lost no increment.
  EXPECT_EQ(clients.history().back().output, 40);
}

INSTANTIATE_TEST_SUITE_P(Seeds, LinearizableCounters, ::testing::Range<std::uint64_t>(1, 4));

}  // namespace
}  // namespace dynakv
