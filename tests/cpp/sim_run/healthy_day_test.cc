// Without a fault, concurrent clients of every kind see no error, however long they run. Timers,
// clock readings and receipts that age only show over hours.
//
// The one exception is a conditional put that meets an unconditional one at the owners (I48).
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/domain/strong/transaction.h"
#include "dynakv/node/resp/execution/interpreter.h"
#include "sim_run/frontends/frontend_process.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

using frontend_sim::SimSocket;

SimulationOptions healthy_options(std::uint64_t seed) {
  SimulationOptions options{.node_count = 4, .seed = seed, .zones = {"a/r", "b/r", "c/r", "c/s"}};
  for (const char* kind : {"siblings", "lww", "crdt", "strong"}) {
    options.buckets[kind] = apply_properties({}, {{"conflict", kind}}).value();
  }
  options.buckets["db0"] = options.buckets["crdt"];
  options.buckets["db1"] = options.buckets["strong"];
  options.buckets["db1"].is_single_partition = true;
  options.network.distance = milliseconds(5);
  options.client.timeout = seconds(2);
  options.interpreters = {&resp::command_interpreter()};
  options.uptime_max = seconds(100'000);
  return options;
}

/// One operation of each kind on this key. Only a lock and a condition may fail.
std::vector<AnyOperation> native_operations(const Bytes& key) {
  const Bytes increment = encode_operation({.steps = {{StepKind::increment, {}, {}, 1}}}).value();
  const Bytes transaction = strong::encode_transaction({.writes = {{key, false, "v"}}}).value();
  const Bytes lock =
      strong::encode_lock_request({strong::LockAction::acquire, 0, milliseconds(5), seconds(1)});
  const Bytes items = item_keyspace_of("strong");
  std::vector<AnyOperation> all{
      WriteOperation{.bucket = "crdt", .key = key, .kind = WriteKind::operate, .value = increment},
      WriteOperation{
          .bucket = "strong", .key = key + "+", .kind = WriteKind::operate, .value = increment},
      WriteOperation{.bucket = items,
                     .key = item_key(key, {}),
                     .kind = WriteKind::transact,
                     .value = transaction},
      WriteOperation{
          .bucket = items, .key = item_key(key, {}), .kind = WriteKind::lock, .value = lock},
      RangeOperation{items, item_key(key, {}), {.count_max = 10}},
      ScanOperation{{"db1", "", "", 10}}};
  for (const char* bucket : {"siblings", "lww", "strong"}) {
    all.emplace_back(WriteOperation{.bucket = bucket,
                                    .key = key,
                                    .precondition = Precondition::overwrite,
                                    .value = "v",
                                    .ttl = seconds(60)});
    all.emplace_back(GetOperation{bucket, key});
  }
  return all;
}

WriteOperation claim(const Bytes& key) {
  return {.bucket = "siblings",
          .key = key,
          .precondition = Precondition::if_absent,
          .value = "v",
          .ttl = seconds(2)};
}

class HealthyCluster {
 public:
  explicit HealthyCluster(std::uint64_t seed) : random_(seed), simulation_(healthy_options(seed)) {
    for (const char* datacenter : {"a", "b", "c"}) simulation_.add_client(datacenter);
    simulation_.run_for(seconds(10));
    for (int node = 0; node < simulation_.node_count(); ++node) {
      frontends_.push_back(
          frontend_sim::start_frontends(simulation_, oracle_, node, {64U << 20, 1U << 20},
                                        random_.stream("node", static_cast<unsigned>(node))));
    }
    simulation_.on_stray = [this](int from, const NodeId&, const Message& message) {
      frontends_.at(static_cast<std::size_t>(from))->receive(message);
    };
    simulation_.on_reply = [this](int, const Reply& reply) {
      --pending_;
      const auto* error = get_if<ErrorReply>(&reply.outcome);
      const bool may_lose = beside_overwrites_.erase(reply.operation) != 0;
      if (error == nullptr || error->error.code == ErrorCode::condition_failed) return;
      if (!may_lose || error->losing_dot.counter == 0) note(error->error.message);
    };
  }

  /// Bursts of overlapping requests, with pauses up to this long.
  void run(Duration length, Duration pause_max) {
    const Instant end = simulation_.now() + length;
    while (simulation_.now() < end && !::testing::Test::HasFailure()) {
      const Bytes key = "k" + std::to_string(random_.below(8));
      const auto client = static_cast<int>(random_.below(3));
      for (int i = 0; i < 3; ++i) {
        start_requests(client, key);
        simulation_.run_for(milliseconds(random_.between(0, 8)));
      }
      simulation_.run_for(Duration{random_.between(0, pause_max.nanoseconds)});
    }
    simulation_.run_for(seconds(30));
    EXPECT_EQ(pending_, 0);
    EXPECT_TRUE(oracle_.violations().empty());
  }

 private:
  void start_requests(int client, const Bytes& key) {
    pending_ += 4;
    beside_overwrites_.insert(simulation_.start(client, claim(key)));
    for (const int rival : {0, 1, 2}) simulation_.start(rival, claim(key + "?"));
    for (AnyOperation& operation : native_operations(key)) {
      ++pending_;
      simulation_.start(client, std::move(operation));
    }
    for (const char* database : {"0", "1"}) {
      Bytes commands = "SELECT " + Bytes(database);
      commands.append("\r\nINCR " + key).append("\r\nEXISTS " + key).append("\r\nQUIT\r\n");
      exchange(client, frontend_sim::Protocol::redis, commands, ":1\r\n+OK\r\n");
    }
    exchange(client, frontend_sim::Protocol::redis,
             "SELECT 1\r\nRPUSH jobs j\r\nBLPOP jobs 5\r\nQUIT\r\n", "j\r\n+OK\r\n");
    exchange(client + 1, frontend_sim::Protocol::http,
             "PUT /v1/buckets/strong/keys/" + key +
                 " HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\nContent-Length: 1\r\n\r\nv",
             "HTTP/1.1 2");
  }

  /// On a connection of its own, which the server closes.
  void exchange(int node, frontend_sim::Protocol protocol, Bytes request, BytesView expected) {
    const auto socket = std::make_shared<SimSocket>();
    socket->to_server = std::move(request);
    socket->window_bytes = 1U << 20;
    socket->wake_client = [this, own = socket.get(), expected, is_checked = false]() mutable {
      if (own->end == SimSocket::End::none || std::exchange(is_checked, true)) return;
      --pending_;
      const Bytes& reply = own->to_client;
      if (reply.find(expected) == Bytes::npos || reply.find("\n-") != Bytes::npos) note(reply);
    };
    ++pending_;
    frontends_.at(static_cast<std::size_t>(node))->accept(protocol, socket);
  }

  void note(const std::string& error) {
    ADD_FAILURE() << "after " << (simulation_.now() - Instant{}).milliseconds() << " ms: " << error;
  }

  Random random_;
  int pending_ = 0;
  std::set<OperationId> beside_overwrites_;
  Plan plan_;
  Simulation simulation_;
  Oracle oracle_{simulation_, plan_};
  std::vector<std::shared_ptr<frontend_sim::FrontendProcess>> frontends_;
};

void expect_no_error(Duration length, Duration pause_max) {
  const std::uint64_t seed = test::seed_from_environment().value_or(1);
  SCOPED_TRACE(test::replay_command(seed));
  HealthyCluster(seed).run(length, pause_max);
}

TEST(HealthyClusters, GiveNoErrorInFiveBusyMinutes) { expect_no_error(seconds(300), seconds(1)); }

TEST(HealthyClustersExtended, GiveNoErrorInADay) { expect_no_error(seconds(86'400), seconds(10)); }

}  // namespace
}  // namespace dynakv
