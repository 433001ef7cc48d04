// I42: while one node is sick, the everyday operations of a client with default options succeed.
#include <array>
#include <map>
#include <string>
#include <utility>

#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/sim/run/scenario.h"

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

class SickNodeRun {
 public:
  explicit SickNodeRun(std::uint64_t seed) : scenario_(seed, "sick node", 7, 1) {}

  std::vector<Violation> run() {
    // The fault may come before the client's first request.
    const Duration healthy = microseconds(random_.chance(1, 4) ? 0 : random_.between(0, 500'000));
    fault_at_ = simulation_.now() + healthy;
    simulation_.at(fault_at_,
                   [this] { scenario_.set_situation("one " + scenario_.begin_node_fault()); });
    const bool is_blocking = random_.chance(1, 2);
    while (simulation_.now() < fault_at_ + kSickTime) {
      simulation_.run_for(exponential(random_, milliseconds(20)));
      const auto verb = static_cast<Verb>(random_.below(kVerbNames.size()));
      start({verb, "k" + std::to_string(to_number(simulation_.next_operation()))});
      if (is_blocking) scenario_.finish_all();
    }
    scenario_.finish_all();
    scenario_.heal();
    for (const int node : simulation_.node_hosts()) {
      if (simulation_.node(node).core().symptoms(simulation_.now_at(node)).empty()) continue;
      report("I42", "node " + std::to_string(node) + " still reports a symptom afterwards");
    }
    for (const auto& [key, operation] : ended_) {
      if (operation.is_reflected_in(scenario_.read_all(operation.bucket(), key))) continue;
      report(operation.verb == Verb::lww ? "I28" : "I1", key + " has a wrong value");
    }
    return scenario_.take_violations();
  }

 private:
  void start(SickOperation operation) {
    operation.begun = simulation_.now();
    scenario_.start(0, operation.request(),
                    [this, operation](const Body& outcome) { take(operation, outcome); });
  }

  void take(SickOperation operation, const Body& outcome) {
    const auto* error = get_if<ErrorReply>(&outcome);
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

  void report(const char* invariant, const std::string& detail) {
    scenario_.report(invariant, detail);
  }

  Scenario scenario_;
  Random& random_ = scenario_.random();
  Simulation& simulation_ = scenario_.simulation();
  Instant fault_at_;
  /// When the first operation began that the fault has affected.
  Instant first_delayed_ = Instant::far_future();
  /// The last operation on each key.
  std::map<Bytes, SickOperation> ended_;
};

}  // namespace

std::vector<Violation> check_sick_node(std::uint64_t seed) { return SickNodeRun(seed).run(); }

}  // namespace dynakv
