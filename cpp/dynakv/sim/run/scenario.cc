#include "dynakv/sim/run/scenario.h"

#include <algorithm>
#include <array>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_value.h"

namespace dynakv {
namespace {

SimulationOptions scenario_options(Random& random, int node_count_max,
                                   const Scenario::Adjustment& adjust) {
  SimulationOptions options{.node_count = static_cast<int>(random.between(3, node_count_max))};
  options.seed = random.next();
  options.uptime_max = seconds(100'000);
  options.buckets[Scenario::kLww].kind = ObjectKind::last_write_wins;
  options.buckets[Scenario::kCrdt].kind = ObjectKind::crdt;
  BucketProperties& strong = options.buckets[Scenario::kStrong];
  strong.kind = ObjectKind::strong;
  strong.r = strong.w = QuorumSize::majority();
  strong.mode = QuorumMode::strict;
  if (adjust) adjust(random, options);
  return options;
}

}  // namespace

Scenario::Scenario(std::uint64_t seed, BytesView name, int node_count_max, int client_count,
                   const Adjustment& adjust)
    : random_(Random(seed).stream(name)),
      simulation_(scenario_options(random_, node_count_max, adjust)) {
  for (int i = 0; i < client_count; ++i) simulation_.add_client();
  simulation_.run_for(seconds(3));
  simulation_.on_reply = [this](int, const Reply& reply) {
    const Continuation then = std::move(pending_.extract(reply.operation).mapped());
    if (then) then(reply.outcome);
  };
}

void Scenario::start(int client, AnyOperation operation, Continuation then) {
  // It may end at once, so it is known before it starts.
  pending_[simulation_.next_operation()] = std::move(then);
  simulation_.start(client, std::move(operation));
}

void Scenario::finish_all() {
  const bool is_done = simulation_.run_until([this] { return pending_.empty(); }, seconds(120));
  DYNAKV_CHECK(is_done);
}

Body Scenario::perform(int client, AnyOperation operation) {
  std::optional<Body> result;
  start(client, std::move(operation), [&result](const Body& outcome) { result = outcome; });
  simulation_.run_until([&result] { return result.has_value(); }, seconds(120));
  return result.value();
}

Object Scenario::read_all(const Bytes& bucket, const Bytes& key) {
  const OperationOptions all{.quorum = QuorumSize::all(), .mode = QuorumMode::strict};
  const std::optional<Object> object = object_in(perform(0, GetOperation{bucket, key, all}));
  if (!object) report("liveness", key + " cannot be read afterwards");
  return object.value_or(Object());
}

std::string Scenario::begin_node_fault() {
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
  begin();
  return name;
}

void Scenario::schedule_slowness() {
  const int peer = 1 + pick(simulation_.host_count() - 1);
  const Duration delay = milliseconds(random_.between(15, 120));
  const std::array<std::pair<const char*, std::function<void(bool)>>, 4> kinds{{
      {"nothing", [](bool) {}},
      {"a link",
       [this, peer, delay](bool is_slow) {
         simulation_.network().set_delay(0, peer, is_slow ? delay : Duration{});
         simulation_.network().set_delay(peer, 0, is_slow ? delay : Duration{});
       }},
      {"a node", [this](bool is_slow) { simulation_.set_slowness(0, is_slow ? 50 : 1); }},
      {"a disk",
       [this, delay](bool is_slow) {
         simulation_.set_disk_delay(0, is_slow ? delay + milliseconds(50) : Duration{});
       }},
  }};
  const auto& [name, set_slow] = kinds.at(random_.below(kinds.size()));
  set_situation(std::string(name) + " is slow");
  const Duration begin = up_to(milliseconds(500));
  after(begin, std::bind_front(set_slow, true));
  after(begin + seconds(3), std::bind_front(set_slow, false));
}

void Scenario::heal() {
  simulation_.heal();
  for (const int node : simulation_.node_hosts()) {
    simulation_.resume(node);
    simulation_.set_slowness(node, 1);
    simulation_.set_disk_delay(node, {});
    if (!simulation_.node(node).is_running()) DYNAKV_CHECK(simulation_.restart(node).has_value());
  }
  simulation_.run_for(seconds(10));
}

void Scenario::report(const char* invariant, const std::string& detail) {
  const std::string nodes = "with " + std::to_string(simulation_.node_count()) + " nodes";
  violations_.push_back({invariant,
                         nodes + (situation_.empty() ? "" : ", ") + situation_ + ", " + detail,
                         simulation_.now()});
}

WriteOperation Scenario::typed_write(const Bytes& key, ShortList<TypedStep> steps) {
  return {.bucket = kCrdt,
          .key = key,
          .kind = WriteKind::operate,
          .value = encode_operation({.steps = std::move(steps)}).value(),
          .options = {.accepts_one_owner = true}};
}

WriteOperation Scenario::conditional_put(const GetOperation& read, const Object& found,
                                         Bytes value) {
  return {.bucket = read.bucket,
          .key = read.key,
          .precondition = Precondition::if_context,
          .has_context = true,
          .context = found.context(),
          .context_scope = context_scope(read.bucket, read.key),
          .value = std::move(value),
          .observation = encode_observation(observe_read(found, {}))};
}

std::optional<Object> Scenario::object_in(const Body& outcome) {
  const auto* got = get_if<GetReply>(&outcome);
  if (got == nullptr) return std::nullopt;
  return got->object.empty() ? Object() : decode_object(got->object).value();
}

std::vector<Bytes> Scenario::values_of(const Object& object, WallTime wall) {
  std::vector<Bytes> values;
  if (traits_of(object.kind()).has_entries) {
    const TypedValue typed = read_typed(object, wall);
    for (const auto& [name, cell] : typed.cells) {
      values.push_back(typed.type == DataType::scalar ? cell.text() : Bytes(name));
    }
  } else {
    for (const ShownSibling& each : shown_siblings(object, wall)) {
      values.push_back(each.sibling->payload.value);
    }
  }
  std::ranges::sort(values);
  return values;
}

}  // namespace dynakv
