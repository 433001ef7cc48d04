#include "sim_run/frontends/queue_clients.h"

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "dynakv/domain/object/entry.h"
#include "dynakv/sim/linearizability/linearizability.h"
#include "sim_run/frontends/frontend_processes.h"
#include "sim_run/frontends/pubsub_clients.h"
#include "sim_run/frontends/queue_model.h"
#include "sim_run/frontends/redis_connection.h"

namespace dynakv::frontend_sim {
namespace {

using QueueVerb = QueueModel::Verb;

/// Fresh keys keep the histories short.
constexpr int kConnectionsPerGroup = 4;
/// More than a packed list holds.
constexpr int kManyJobCount = 35;
constexpr int kFinalTryCount = 3;
constexpr Duration kQueueDrainTime = seconds(300);

class QueueClients final : public FrontendWorkload {
 public:
  QueueClients(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle) {}

  void schedule() override;
  void end_process(int node) override { processes_.end(node); }
  bool take(int from, const NodeId& to, const Message& message) override {
    return processes_.take(from, to, message);
  }
  void take_call(int node, const NodeId& from, const Message& message) override {
    processes_.take_call(node, from, message);
  }
  void lose_peer(int node, const NodeId& peer) override { processes_.lose_peer(node, peer); }
  bool drain() override;
  void check_end() override;
  bool delete_all() override;

 private:
  struct Client {
    RedisConnection& connection;
    int number = 0;
    Bytes group;
  };
  /// Gets the result of an operation that was acknowledged.
  using Next = std::function<void(const std::optional<std::string>& result)>;

  /// To a running node; null if there is none.
  RedisConnection* connect();
  void run_client(const Client& client, std::int64_t left);
  QueueModel::Input draw();
  void perform(const Client& client, const QueueModel::Input& input, const Next& next);
  /// Whether one of a few attempts has succeeded.
  bool try_at_end(const std::function<void(RedisConnection&, const Next&)>& attempt);

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  Random random_ = Random(plan_.seed).stream("queue clients");
  int job_count_ = 0;
  linearizability::History<QueueModel> history_;
  std::deque<RedisConnection> connections_;
  PubSubClients channels_{plan_, simulation_, oracle_,
                          [this](int node) { return processes_.of(node); }};
  FrontendProcesses processes_{
      simulation_, oracle_, {std::size_t{64} << 20, std::size_t{1} << 20}, random_};
};

void QueueClients::schedule() {
  channels_.schedule();
  Instant at;
  for (int i = 0; i < plan_.frontend_connection_count; ++i) {
    at = at + microseconds(random_.between(0, 20'000));
    if (i % kConnectionsPerGroup == 0 || random_.chance(1, 4)) {
      at = Instant{random_.between(0, plan_.length.nanoseconds - 1)};
      // What goes wrong mostly does so around a fault.
      if (!plan_.faults.empty() && random_.chance(2, 3)) {
        const Instant fault = plan_.faults[random_.below(plan_.faults.size())].at;
        at = std::max(Instant{}, fault + microseconds(random_.between(-40'000, 5'000)));
      }
    }
    simulation_.at(std::min(at, Instant{} + plan_.length), [this, i] {
      RedisConnection* connection = connect();
      if (connection == nullptr) return;
      run_client({*connection, i, std::to_string(i / kConnectionsPerGroup)}, random_.between(2, 8));
      if (!random_.chance(1, 8)) return;
      simulation_.at(simulation_.now() + milliseconds(random_.between(0, 200)),
                     [connection] { connection->close(); });
    });
  }
}

RedisConnection* QueueClients::connect() {
  const int count = simulation_.node_count();
  const auto first = static_cast<int>(random_.between(0, count - 1));
  for (int i = 0; i < count; ++i) {
    const int index = (first + i) % count;
    const SimNode& node = simulation_.node(index);
    if (!node.is_running() || !node.has_layout()) continue;
    return &connections_.emplace_back(simulation_, *processes_.of(index));
  }
  return nullptr;
}

QueueModel::Input QueueClients::draw() {
  using enum QueueVerb;
  constexpr std::array kVerbs{
      push,   push,         count_and_push, pop,         blocking_pop, blocking_pop, finish,
      finish, pop_finished, increment,      delete_jobs, read_counter, read_counter, read_all};
  QueueModel::Input input{kVerbs.at(random_.below(kVerbs.size()))};
  if (input.verb != push && input.verb != count_and_push) return input;
  for (int left = random_.chance(1, 5) ? kManyJobCount : 1; left > 0; --left) {
    input.jobs.push_back("j" + std::to_string(++job_count_));
  }
  return input;
}

void QueueClients::run_client(const Client& client, std::int64_t left) {
  if (left <= 0 || !client.connection.is_open()) return client.connection.close();
  const QueueModel::Input input = draw();
  // Sometimes in a pipeline with the next one.
  if (input.verb != QueueVerb::read_counter && left > 1 && random_.chance(1, 4)) {
    perform(client, input, [](const auto&) {});
    return run_client(client, left - 1);
  }
  perform(client, input, [this, client, left, verb = input.verb](const auto& result) {
    const Next go_on = [this, client, left](const auto&) { run_client(client, left - 1); };
    if (verb != QueueVerb::read_counter || !client.connection.is_open()) return go_on(result);
    if (!result) return client.connection.close();
    const std::int64_t seen = parse_integer(result->substr(0, result->size() - 1)).value_or(0);
    perform(client, {QueueVerb::add_if_unchanged, {}, seen}, go_on);
  });
}

void QueueClients::perform(const Client& client, const QueueModel::Input& input, const Next& next) {
  const std::int64_t called = simulation_.now().nanoseconds;
  client.connection.send(QueueModel::commands_of(input, client.group), [this, client, input, next,
                                                                        called](std::optional<
                                                                                std::string>
                                                                                    words) {
    linearizability::Operation<QueueModel> operation{client.group, client.number, input, called};
    if (!words || words->starts_with("-INDOUBT")) {
      if (!QueueModel::is_read(input)) history_.push_back(operation);
      return next(std::nullopt);
    }
    // A transaction may report a conflict that it need not.
    const bool is_conflict = input.verb == QueueVerb::add_if_unchanged && words == "nil ";
    if (words->starts_with('-') || is_conflict) return next(std::nullopt);
    if (input.verb == QueueVerb::blocking_pop && words != "nil ")
      words->erase(0, words->find(' ') + 1);
    operation.returned = simulation_.now().nanoseconds;
    operation.output = *words;
    history_.push_back(operation);
    next(words);
  });
}

bool QueueClients::drain() {
  channels_.check_end();
  const Instant begun = simulation_.now();
  const auto leftovers = [this] {
    std::string text =
        std::ranges::any_of(connections_, &RedisConnection::is_open) ? "open connections " : "";
    for (const auto& process : processes_.started()) text += process.second->leftovers();
    return text;
  };
  do {
    simulation_.run_for(milliseconds(20));
  } while (!leftovers().empty() && simulation_.now() - begun < kQueueDrainTime);
  if (!leftovers().empty()) oracle_.report("liveness", "the Redis front ends keep " + leftovers());
  return true;
}

bool QueueClients::try_at_end(const std::function<void(RedisConnection&, const Next&)>& attempt) {
  const auto has_succeeded = std::make_shared<bool>(false);
  for (int i = 0; i < kFinalTryCount && !*has_succeeded; ++i) {
    RedisConnection* connection = connect();
    if (connection == nullptr) break;
    attempt(*connection, [has_succeeded, connection](const std::optional<std::string>& result) {
      *has_succeeded = result && !result->starts_with('-');
      connection->close();
    });
    drain();
  }
  return *has_succeeded;
}

void QueueClients::check_end() {
  for (int first = 0; first < plan_.frontend_connection_count; first += kConnectionsPerGroup) {
    const Bytes group = std::to_string(first / kConnectionsPerGroup);
    const bool is_read = try_at_end([&](RedisConnection& connection, const Next& next) {
      perform({connection, -1, group}, {}, next);
    });
    if (!is_read) break;
  }
  const linearizability::Finding finding = linearizability::check(history_);
  if (finding.verdict == linearizability::Verdict::violated)
    oracle_.report("I38", finding.explanation);
}

bool QueueClients::delete_all() {
  return try_at_end(
      [](RedisConnection& connection, const Next& next) { connection.send({{"FLUSHDB"}}, next); });
}

}  // namespace

std::unique_ptr<FrontendWorkload> make_queue_clients(const Plan& plan, Simulation& simulation,
                                                     Oracle& oracle) {
  return std::make_unique<QueueClients>(plan, simulation, oracle);
}

}  // namespace dynakv::frontend_sim
