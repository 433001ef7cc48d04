#include "bench/store_load.h"

#include <poll.h>

#include <algorithm>
#include <filesystem>
#include <thread>
#include <utility>

#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::bench {
namespace {

constexpr Duration kStartPatience = seconds(30);
/// An object has the bytes of fewer values. Puts of one key that meet in flight leave a sibling or
/// two; with more, a row would measure the siblings.
constexpr std::size_t kValuesPerObjectMax = 8;

std::string text_of(const Error& error) { return error.message; }

/// Makes the operations of a load, and checks their replies.
class Workload {
 public:
  explicit Workload(const StoreLoad& load)
      : load_(load), keys_(load.load), value_(load.load.value_bytes, 'v') {}

  bool exhausted() const { return made_ == load_.load.operations || is_late_; }
  std::uint64_t made() const { return made_; }

  /// Up to `batch` operations; notes their keys in `numbers`.
  std::vector<Operation> next(std::vector<std::uint64_t>& numbers) {
    numbers.clear();
    std::vector<Operation> operations;
    operations.reserve(load_.batch);
    while (operations.size() < load_.batch && !exhausted()) {
      ++made_;
      numbers.push_back(load_.load.first_key + keys_.next());
      operations.push_back(operation(numbers.back()));
    }
    is_late_ = load_.until > 0 && wall_seconds_now() >= load_.until;
    return operations;
  }

  void check(std::span<const Reply> replies, const std::vector<std::uint64_t>& numbers) const {
    require(replies.size() == numbers.size(), "a batch has the wrong number of replies");
    for (const Reply& reply : replies) {
      if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
        require(false, "an operation failed: " + text_of(error->error));
      }
      const std::uint64_t number = numbers[static_cast<std::size_t>(to_number(reply.operation))];
      require(is_right(reply, number), "a wrong reply");
      const auto* got = get_if<GetReply>(&reply.outcome);
      require(got == nullptr || got->object.size() < kValuesPerObjectMax * load_.load.value_bytes,
              "siblings pile up: the puts before this row lacked their contexts");
    }
  }

 private:
  Operation operation(std::uint64_t number) {
    const auto key = key_bytes(number);
    const OperationOptions options{.timeout = kStartPatience, .flow = load_.flow};
    if (load_.load.kind == LoadKind::kGet) {
      return GetOperation{load_.bucket, Bytes(key.data(), key.size()), options};
    }
    fill_value(number, &value_);
    WriteOperation write;
    write.bucket = load_.bucket;
    write.key = Bytes(key.data(), key.size());
    write.value = value_;
    write.options = options;
    return write;
  }

  bool is_right(const Reply& reply, std::uint64_t number) const {
    if (load_.load.kind == LoadKind::kPut) {
      return holds_alternative<WriteReply>(reply.outcome);
    }
    // An object's byte form ends with the value of its last sibling; all siblings are of this key.
    const auto* got = get_if<GetReply>(&reply.outcome);
    const std::size_t size = load_.load.value_bytes;
    return got != nullptr && got->object.size() > size &&
           is_value_of(number, BytesView(got->object).substr(got->object.size() - size));
  }

  const StoreLoad& load_;
  LoadKeys keys_;
  Bytes value_;
  std::uint64_t made_ = 0;
  bool is_late_ = false;
};

/// Work of the replicas, which has an end also for those that no quorum waited for.
class ReplicaWork {
 public:
  ReplicaWork(const StoreCluster& cluster, const StoreLoad& load)
      : cluster_(cluster),
        counters_(load.load.kind == LoadKind::kPut
                      ? std::vector<std::string>{"writes", "replica_puts"}
                      : std::vector<std::string>{"gets", "replica_gets"}),
        expected_(cluster.count_all(counters_) + load.load.operations * cluster.copies()),
        more_max_(load.load.operations / 100) {}

  void await() const {
    const double end = wall_seconds_now() + 30;
    std::uint64_t done = cluster_.count_all(counters_);
    while (done < expected_ || cluster_.count("in_flight") > 0) {
      require(wall_seconds_now() < end, "the replicas did not get done");
      std::this_thread::yield();
      done = cluster_.count_all(counters_);
    }
    // More of them: a digest differed, and the object was asked for; or an owner was so busy that a
    // write was tried again.
    require(done <= expected_ + more_max_ || counters_[0] == "gets",
            "too many writes had to be tried again: the machine is busy with something else");
  }

 private:
  const StoreCluster& cluster_;
  const std::vector<std::string> counters_;
  const std::uint64_t expected_;
  const std::uint64_t more_max_;
};

struct Flight {
  std::shared_ptr<Batch> batch;
  std::vector<std::uint64_t> numbers;
};

/// Keeps each client's flights in the air until the workload is exhausted.
class Driver {
 public:
  Driver(const std::vector<Client*>& clients, const StoreLoad& load)
      : clients_(clients), workload_(load), flights_(clients.size()) {
    const std::size_t batches = static_cast<std::size_t>(load.load.in_flight) / load.batch;
    require(batches > 0, "in_flight is less than a batch");
    for (auto& flights : flights_) flights.resize(batches);
    for (const Client* client : clients_) {
      descriptors_.push_back({.fd = client->completion_fd(), .events = POLLIN, .revents = 0});
    }
  }

  std::uint64_t run() {
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      for (std::size_t flight = 0; flight < flights_[i].size(); ++flight) launch(i, flight);
    }
    while (in_air_ > 0) {
      require(::poll(descriptors_.data(), descriptors_.size(), 60'000) > 0, "nothing is answered");
      for (std::size_t i = 0; i < clients_.size(); ++i) {
        if (descriptors_[i].revents != 0) land(i);
      }
    }
    return workload_.made();
  }

 private:
  void launch(std::size_t client, std::size_t at) {
    if (workload_.exhausted()) return;
    Flight& flight = flights_[client][at];
    flight.batch = clients_[client]->submit(workload_.next(flight.numbers), at);
    ++in_air_;
  }

  void land(std::size_t client) {
    for (const auto& batch : clients_[client]->drain()) {
      const auto at = static_cast<std::size_t>(batch->tag());
      workload_.check(batch->results(), flights_[client][at].numbers);
      --in_air_;
      launch(client, at);
    }
  }

  const std::vector<Client*>& clients_;
  Workload workload_;
  std::vector<std::vector<Flight>> flights_;
  std::vector<pollfd> descriptors_;
  std::size_t in_air_ = 0;
};

}  // namespace

StoreCluster::StoreCluster(const std::string& directory, NodeOptions options, ClusterShape shape)
    : shape_(shape), tls_(options.tls) {
  std::vector<Member> members;
  for (int i = 0; i < shape.nodes; ++i) {
    options.name = "n/" + std::to_string(i);  // of one machine, with one certificate
    options.data_dir = directory + "/" + options.name;
    std::filesystem::create_directories(options.data_dir);
    auto node = Node::start(options);
    require(node.has_value(), node ? "" : text_of(node.error()));
    members.push_back((*node)->member());
    nodes_.push_back(std::move(*node));
  }
  BucketProperties defaults;
  defaults.n = shape.copies;
  defaults.r = defaults.w = QuorumSize::majority();
  for (auto& node : nodes_) {
    const Status done = node->bootstrap(members, defaults, {});
    require(done.has_value(), done ? "" : text_of(done.error()));
  }
  for (auto& node : nodes_) {
    const Status ready = node->wait_ready(kStartPatience, members.size() - 1);
    require(ready.has_value(), ready ? "" : text_of(ready.error()));
  }
}

StoreCluster::~StoreCluster() {
  for (auto& node : nodes_) (void)node->stop();
}

std::unique_ptr<Client> StoreCluster::connect(std::size_t context_count_max) const {
  std::vector<std::string> contact_points;
  for (const auto& node : nodes_) contact_points.push_back(node->address());
  ClientOptions options;
  options.session_context_count_max = context_count_max;
  auto client = Client::connect(std::move(contact_points), options, kStartPatience, {tls_, {}});
  require(client.has_value(), client ? "" : text_of(client.error()));
  return std::move(*client);
}

std::uint64_t StoreCluster::count(const std::string& counter) const { return count_all({counter}); }

std::uint64_t StoreCluster::count_all(const std::vector<std::string>& counters) const {
  std::uint64_t sum = 0;
  for (const auto& node : nodes_) {
    const NodeStatus status = node->status();
    for (const std::string& counter : counters) sum += status.counters.at(counter);
  }
  return sum;
}

std::uint64_t drive(Client& client, const StoreLoad& load) {
  if (load.load.in_flight > 1) return Driver({&client}, load).run();
  // A caller that waits is faster than one that polls: it drives the sockets itself.
  Workload workload(load);
  std::vector<std::uint64_t> numbers;
  while (!workload.exhausted()) {
    const auto batch = client.submit(workload.next(numbers));
    require(batch->wait_for(kStartPatience), "an operation did not end");
    workload.check(batch->results(), numbers);
  }
  return workload.made();
}

Sample run_store_load(const StoreCluster& cluster, const std::vector<Client*>& clients,
                      const StoreLoad& load) {
  const ReplicaWork work(cluster, load);
  return measure(load.load.operations, [&] {
    Driver(clients, load).run();
    work.await();
  });
}

Sample run_store_serial(const StoreCluster& cluster, Client& client, const StoreLoad& load) {
  const ReplicaWork work(cluster, load);
  Workload workload(load);
  std::vector<float> latencies;
  latencies.reserve(load.load.operations);
  std::vector<std::uint64_t> numbers;
  Sample sample = measure(load.load.operations, [&] {
    while (!workload.exhausted()) {
      std::vector<Operation> operations = workload.next(numbers);
      const double begin = wall_seconds_now();
      const auto batch = client.submit(std::move(operations));
      require(batch->wait_for(kStartPatience), "an operation did not end");
      workload.check(batch->results(), numbers);
      latencies.push_back(static_cast<float>((wall_seconds_now() - begin) * 1e6));
    }
    work.await();
  });
  sample.p50_us = quantile(latencies, 500);
  sample.p99_us = quantile(latencies, 990);
  return sample;
}

}  // namespace dynakv::bench
