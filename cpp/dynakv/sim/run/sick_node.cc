#include "dynakv/sim/run/sick_node.h"

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/messages/write_reply.h"

namespace dynakv {
namespace {

constexpr Duration kSickTime = seconds(7);
constexpr Duration kSickLatencyMax = milliseconds(1500);
/// From this time into the fault, a busy client no longer waits for the sick node.
constexpr Duration kSickNoticedAfter = seconds(5);
constexpr Duration kNoticedLatencyMax = milliseconds(50);

enum class Verb : std::uint8_t { get, put, overwrite, update, remove, lww, add, increment, strong };
constexpr std::array kVerbNames{"get",     "put",     "overwrite", "update",    "delete",
                                "lww put", "set add", "increment", "strong put"};

/// Each operation has a key of its own.
struct SickOperation {
  Verb verb = Verb::get;
  Bytes key;
  Instant begun;
  Bytes value = "first";
  bool is_acknowledged = false;

  Bytes bucket() const {
    if (verb < Verb::lww) return Bytes(kDefaultBucket);
    return verb == Verb::lww ? "lww" : verb == Verb::strong ? "strong" : "crdt";
  }

  AnyOperation request() const {
    const OperationOptions options{.accepts_one_owner = true};
    if (verb == Verb::get) return GetOperation{bucket(), key, options};
    WriteOperation write{.bucket = bucket(), .key = key, .value = value, .options = options};
    if (verb == Verb::remove) write.kind = WriteKind::remove;
    if (verb == Verb::overwrite) write.precondition = Precondition::overwrite;
    if (verb == Verb::update) write.precondition = Precondition::if_context;
    write.is_condition_optional = verb == Verb::update;
    if (verb == Verb::add || verb == Verb::increment) {
      TypedOperation typed;
      typed.steps.push_back(
          {verb == Verb::add ? StepKind::add_member : StepKind::increment, "m", {}, 1});
      write.kind = WriteKind::operate;
      write.value = encode_operation(typed).value();
    }
    return write;
  }

  bool is_reflected_in(const Object& object) const {
    if (verb == Verb::get || verb == Verb::remove) return object.live_count() == 0;
    if (verb <= Verb::lww) {
      const Bytes* shown = only_value(object, {});
      return shown != nullptr && *shown == value;
    }
    const TypedValue typed = read_typed(object, {});
    if (typed.cells.empty()) return !is_acknowledged;
    return verb != Verb::increment ||
           saturated(typed.cells.begin()->second.number().value_or(0)) == 1;
  }
};

SimulationOptions sick_cluster_options(Random& random) {
  SimulationOptions options{.node_count = static_cast<int>(random.between(3, 7))};
  options.seed = random.next();
  options.uptime_max = seconds(100'000);
  options.buckets["lww"].kind = ObjectKind::last_write_wins;
  options.buckets["crdt"].kind = ObjectKind::crdt;
  BucketProperties& strong = options.buckets["strong"];
  strong.kind = ObjectKind::strong;
  strong.r = strong.w = QuorumSize::majority();
  strong.mode = QuorumMode::strict;
  return options;
}

class SickNodeRun {
 public:
  explicit SickNodeRun(std::uint64_t seed)
      : random_(Random(seed).stream("sick node")), simulation_(sick_cluster_options(random_)) {}

  std::vector<Violation> run() {
    simulation_.add_client();
    simulation_.run_for(seconds(3));
    simulation_.on_reply = [this](int, const Reply& reply) { take(reply); };
    // The fault may come before the client's first request.
    const Duration healthy = microseconds(random_.chance(1, 4) ? 0 : random_.between(0, 500'000));
    fault_at_ = simulation_.now() + healthy;
    simulation_.at(fault_at_, [this] { begin_fault(); });
    const bool is_blocking = random_.chance(1, 2);
    while (simulation_.now() < fault_at_ + kSickTime) {
      simulation_.run_for(exponential(random_, milliseconds(20)));
      const auto verb = static_cast<Verb>(random_.below(kVerbNames.size()));
      start({verb, "k" + std::to_string(to_number(simulation_.next_operation()))});
      if (is_blocking) await_replies();
    }
    await_replies();
    end_fault();
    check_values();
    return std::move(violations_);
  }

 private:
  void begin_fault() {
    Simulation& sim = simulation_;
    const std::vector<int> peers(sim.node_hosts().begin() + 1, sim.node_hosts().end());
    const std::array<std::pair<const char*, std::function<void()>>, 10> faults{{
        {"is killed", [&] { sim.crash(0); }},
        {"has lost power", [&] { sim.crash(0, true); }},
        {"is paused", [&] { sim.pause(0); }},
        {"is slow", [&] { sim.set_slowness(0, 100); }},
        {"has a slow disk", [&] { sim.set_disk_delay(0, milliseconds(400)); }},
        {"has a hung disk", [&] { sim.set_disk_delay(0, kHungDisk); }},
        {"is cut off from its peers", [&] { sim.partition({0}, peers); }},
        {"cannot send", [&] { sim.partition({0}, peers, true); }},
        {"cannot receive", [&] { sim.partition(peers, {0}, true); }},
        {"is cut off from the client", [&] { sim.partition({0}, {sim.host_of_client(0)}); }},
    }};
    const auto& [name, begin] = faults.at(random_.below(faults.size()));
    fault_ = name;
    begin();
  }

  void end_fault() {
    simulation_.heal();
    simulation_.resume(0);
    simulation_.set_slowness(0, 1);
    simulation_.set_disk_delay(0, {});
    if (!simulation_.node(0).is_running()) DYNAKV_CHECK(simulation_.restart(0).has_value());
    simulation_.run_for(seconds(10));
    for (const int node : simulation_.node_hosts()) {
      if (simulation_.node(node).core().symptoms(simulation_.now_at(node)).empty()) continue;
      report("I42", "node " + std::to_string(node) + " still reports a symptom afterwards");
    }
  }

  void start(SickOperation operation) {
    operation.begun = simulation_.now();
    pending_[simulation_.next_operation()] = operation;
    simulation_.start(0, operation.request());
  }

  void await_replies() {
    simulation_.run_until([this] { return pending_.empty(); }, seconds(10));
  }

  void take(const Reply& reply) {
    SickOperation operation = std::move(pending_.extract(reply.operation).mapped());
    const auto* error = get_if<ErrorReply>(&reply.outcome);
    operation.is_acknowledged = error == nullptr;
    check_outcome(operation, error);
    ended_[operation.key] = operation;
    // An attempt that the first put has left behind must not replace the second.
    if (operation.verb == Verb::lww && std::exchange(operation.value, "second") != "second") {
      start(operation);
    }
  }

  void check_outcome(const SickOperation& operation, const ErrorReply* error) {
    const Duration took = simulation_.now() - operation.begun;
    const Duration into_fault = operation.begun - fault_at_;
    const std::string what = std::string(kVerbNames.at(static_cast<std::size_t>(operation.verb))) +
                             " at " + std::to_string(into_fault.milliseconds()) + " ms";
    if (took > kNoticedLatencyMax || error != nullptr)
      first_delayed_ = std::min(first_delayed_, operation.begun);
    if (error != nullptr && (operation.verb != Verb::increment || !error->in_doubt ||
                             operation.begun - first_delayed_ > seconds(1))) {
      report("I42", "a " + what + " failed: " + error->error.message);
    }
    // A strong write needs several syncs in a row when it changes its proposer.
    const Duration first_max = kSickLatencyMax * (operation.verb == Verb::strong ? 2 : 1);
    if (took > (into_fault < kSickNoticedAfter ? first_max : kNoticedLatencyMax)) {
      report("I42", "a " + what + " took " + std::to_string(took.milliseconds()) + " ms");
    }
  }

  void check_values() {
    std::map<OperationId, const SickOperation*> reads;
    simulation_.on_reply = nullptr;
    const OperationOptions all{.quorum = QuorumSize::all(), .mode = QuorumMode::strict};
    for (const auto& [key, operation] : ended_) {
      reads[simulation_.start(0, GetOperation{operation.bucket(), key, all})] = &operation;
    }
    simulation_.run_for(seconds(1));
    for (const auto& [id, operation] : reads) {
      const std::optional<Reply> reply = simulation_.take_reply(id);
      const auto* got = reply ? get_if<GetReply>(&reply->outcome) : nullptr;
      if (got == nullptr) return report("I42", operation->key + " cannot be read afterwards");
      const Object object = got->object.empty() ? Object() : decode_object(got->object).value();
      if (operation->is_reflected_in(object)) continue;
      report(operation->verb == Verb::lww ? "I28" : "I1", operation->key + " has a wrong value");
    }
  }

  void report(const char* invariant, const std::string& detail) {
    const std::string nodes = std::to_string(simulation_.node_count());
    violations_.push_back({invariant, "while one of " + nodes + " nodes " + fault_ + ", " + detail,
                           simulation_.now()});
  }

  Random random_;
  Simulation simulation_;
  std::string fault_;
  Instant fault_at_;
  /// When the first operation began that the fault has affected.
  Instant first_delayed_ = Instant::far_future();
  std::map<OperationId, SickOperation> pending_;
  /// The last operation on each key.
  std::map<Bytes, SickOperation> ended_;
  std::vector<Violation> violations_;
};

}  // namespace

std::vector<Violation> check_sick_node(std::uint64_t seed) { return SickNodeRun(seed).run(); }

}  // namespace dynakv
