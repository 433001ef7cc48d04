#include "bench/replicas.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <stop_token>
#include <utility>

#include "dynakv/adapters/rocksdb/rocksdb_store.h"
#include "dynakv/base/random.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/tombstone_slots.h"
#include "bench/verdict.h"

namespace dynakv::bench {
namespace {

constexpr std::size_t kObjectsPerStep = 1000;

}  // namespace

Bytes value_of(std::uint64_t number, std::size_t bytes) {
  constexpr std::size_t kPlaces = 4u << 20;  // far more than a compressor sees at a time
  static const Bytes noise = Random(1).bytes(2 * kPlaces);
  Bytes value(bytes, 'v');
  noise.copy(value.data(), bytes / 2, hash64_of_pair(number, 0) % kPlaces);
  return value;
}

void wait_until(const char* what, const std::function<bool()>& condition) {
  const double begun = wall_seconds_now();
  while (!condition()) {
    const double patience = static_cast<double>(kPatience.nanoseconds) / 1e9;
    require(wall_seconds_now() - begun < patience, std::string("it never came to pass: ") + what);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

void tell(const char* what, double value, const char* unit, double goal) {
  std::printf("    %-58s %10.2f %-4s  goal <= %.2f: %s\n", what, value, unit, goal,
              value <= goal ? "reached" : "not reached");
  std::fflush(stdout);
}

void tell_round_count(int rounds) {
  std::printf("    median [least .. most] of %d rounds\n", rounds);
}

void tell_rounds(const char* what, const std::vector<double>& values, int digits,
                 std::optional<double> goal) {
  const auto [median, least, most] = spread_of(values);
  std::printf("    %-60s %8.*f [%.*f .. %.*f]", what, digits, median, digits, least, digits, most);
  if (goal) {
    const auto interval = median_interval(values);
    std::printf("  goal <= %g: %s", *goal,
                verdict_on({.value = *goal, .is_more_better = false}, interval));
    if (interval) {
      std::printf("\n      %-58s %8.*f .. %.*f", "its median, 90 % sure", digits, interval->low,
                  digits, interval->high);
    }
  }
  std::printf("\n");
}

std::vector<double> ratios_of(std::vector<double> values, const std::vector<double>& others) {
  std::ranges::transform(values, others, values.begin(), std::divides());
  return values;
}

Foreground::Foreground(std::vector<std::string> contact_points)
    : client_(good(Client::connect(std::move(contact_points), {}, kPatience), "no client")),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

double Foreground::p99() {
  thread_.request_stop();
  thread_.join();
  return quantile(latencies_, 990);
}

void Foreground::run(const std::stop_token& stop) {
  for (std::uint64_t i = 0; !stop.stop_requested() || latencies_.empty(); ++i) {
    const Bytes key = "foreground" + std::to_string(i / 2 % 1000);
    std::vector<Operation> operations;
    // The get comes first, or each of these clients would leave one more sibling.
    if (i % 2 == 1) {
      operations.emplace_back(WriteOperation{.bucket = Bytes(kDefaultBucket),
                                             .key = key,
                                             .value = "v",
                                             .options = {.flow = FlowId{1}}});
    } else {
      operations.emplace_back(GetOperation{
          .bucket = Bytes(kDefaultBucket), .key = key, .options = {.flow = FlowId{1}}});
    }
    const double begun = wall_seconds_now();
    const auto batch = client_->submit(std::move(operations));
    require(batch->wait_for(kPatience), "an operation did not end");
    const auto replies = batch->results();
    const auto* error = get_if<ErrorReply>(&replies.front().outcome);
    require(error == nullptr, error == nullptr ? "" : "failed: " + error->error.message);
    latencies_.push_back(static_cast<float>((wall_seconds_now() - begun) * 1e3));
  }
}

void Replicas::start() {
  std::vector<Member> members;
  for (int i = 0; i < kCount; ++i) {
    nodes_.push_back(start(i, "127.0.0.1:0"));
    members.push_back(nodes_.back()->member());
  }
  for (const auto& node : nodes_) {
    require(node->bootstrap(members, {}, {}).has_value(), "the nodes form no cluster");
  }
  for (const auto& node : nodes_) {
    require(node->wait_ready(kPatience, kCount - 1).has_value(), "a node is not ready");
  }
}

void Replicas::stop() {
  for (const auto& node : nodes_) require(node->stop().has_value(), "a node does not stop");
  nodes_.clear();
}

double Replicas::restart(std::size_t node, End end) {
  const std::string address = nodes_[node]->address();
  if (end == End::kill) nodes_[node]->kill();
  require(end == End::kill || nodes_[node]->stop().has_value(), "a node does not stop");
  nodes_[node].reset();
  const double begun = wall_seconds_now();
  nodes_[node] = start(static_cast<int>(node), address);
  require(nodes_[node]->wait_ready(kPatience, kCount - 1).has_value(), "a node is not ready");
  return wall_seconds_now() - begun;
}

double Replicas::recover(std::size_t node) {
  const std::string address = nodes_[node]->address();
  require(nodes_[node]->stop().has_value(), "a node does not stop");
  nodes_[node].reset();
  std::filesystem::remove_all(directory_of(static_cast<int>(node)));
  nodes_[node] = start(static_cast<int>(node), address);
  // First the others must give the old node up.
  wait_until("a wiped node has its id back",
             [&] { return nodes_[node]->status().counters.at("rejoins") != 0; });
  const double begun = wall_seconds_now();
  wait_until("a wiped node has recovered", [&] { return !nodes_[node]->status().recovering; });
  return wall_seconds_now() - begun;
}

Member Replicas::start_newcomer() {
  const std::size_t others = nodes_.size();
  nodes_.push_back(start(static_cast<int>(others), "127.0.0.1:0"));
  require(nodes_.back()->wait_ready(kPatience, others).has_value(), "the newcomer is not ready");
  return nodes_.back()->member();
}

void Replicas::write(int node, std::uint64_t count, std::uint64_t events, What what) const {
  const auto store =
      good(RocksDbStore::open({.directory = store_directory(directory_of(node))}), "no store");
  const ReapOptions reaping;
  TombstoneSlots tombstones(*store, reaping);
  for (const BytesView prefix : {kTreesPrefix, kCensusPrefix}) {
    // Saved summaries do not know of these objects.
    store->put(Space::node_state, Bytes(prefix) + "run", {});
  }
  for (std::uint64_t i = 0; i < count; ++i) {
    const Bytes name = "key" + std::to_string(i);
    const KeyRef key("default", name);
    // An actor for each slot, as one node makes it that is never restarted.
    const Dot event{static_cast<ActorId>(1 + to_number(key.slot())), 4 * i + events};
    Object object;
    object.put({}, event, {.value = value_of(i, kObjectBytes)});
    if (what == What::tombstones) object.remove(object.context());
    tombstones.note(key.slot(), object_key(key), object);
    store->put(Space::objects, object_key(key), encode_object(object));
    if (i % kObjectsPerStep == 0 || i + 1 == count) {
      require(store->write_step().has_value(), "a step was not written");
    }
  }
  require(store->sync().has_value(), "nothing was synced");
}

double Replicas::fill(std::uint64_t keys) const {
  const double begun = wall_seconds_now();
  for (int node = 0; node < kCount; ++node) write(node, keys, 1);
  return (wall_seconds_now() - begun) / kCount;
}

std::vector<std::string> Replicas::addresses() const {
  std::vector<std::string> addresses;
  for (const auto& node : nodes_) addresses.push_back(node->address());
  return addresses;
}

std::vector<std::string> Replicas::stores() const {
  std::vector<std::string> stores;
  for (int node = 0; node < kCount; ++node) stores.push_back(store_directory(directory_of(node)));
  return stores;
}

std::uint64_t Replicas::sum_of(const std::string& counter) const {
  std::uint64_t sum = 0;
  for (const auto& node : nodes_) sum += node->status().counters.at(counter);
  return sum;
}

bool Replicas::were_equal_within(double last_seconds) const {
  for (const auto& node : nodes_) {
    for (const PeerStatus& peer : node->status().peers) {
      const double ago = static_cast<double>(peer.equal_ago.nanoseconds) / 1e9;
      if (!peer.was_equal || ago > last_seconds) return false;
    }
  }
  return true;
}

double Replicas::seconds_until_equal() const {
  const double begun = wall_seconds_now();
  wait_until("the nodes are equal", [&] { return were_equal_within(wall_seconds_now() - begun); });
  return wall_seconds_now() - begun;
}

double Replicas::seconds_until_reaped(std::uint64_t keys) const {
  const double begun = wall_seconds_now();
  wait_until("no tombstone is left", [&] { return sum_of("tombstones_reaped") >= keys * kCount; });
  return wall_seconds_now() - begun;
}

double Replicas::p99_at_rest() const {
  Foreground foreground(addresses());
  std::this_thread::sleep_for(std::chrono::seconds(5));
  return foreground.p99();
}

std::unique_ptr<Node> Replicas::start(int node, const std::string& address) const {
  NodeOptions options;
  options.name = "n" + std::to_string(node);
  options.data_dir = directory_of(node);
  options.listen = address;
  for (const auto& other : nodes_) {
    if (other) options.contact_points.push_back(other->address());
  }
  return good(Node::start(std::move(options)), "a node does not start");
}

std::string Replicas::directory_of(int node) const {
  return directory_.path() + "/n" + std::to_string(node);
}

}  // namespace dynakv::bench
