#include "bench/replicas.h"

#include <algorithm>
#include <cstdio>
#include <stop_token>
#include <utility>

#include "dynakv/base/random.h"

namespace dynakv::bench {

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

void tell(const char* what, double value, const char* unit) {
  std::printf("    %-58s %10.2f %s\n", what, value, unit);
  std::fflush(stdout);
}

void tell_round_count(int rounds) {
  std::printf("    median [least .. most] of %d rounds\n", rounds);
}

void tell_rounds(const char* what, const std::vector<double>& values, int digits) {
  const auto [median, least, most] = spread_of(values);
  std::printf("    %-60s %8.*f [%.*f .. %.*f]\n", what, digits, median, digits, least, digits,
              most);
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
