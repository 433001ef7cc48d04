#include "bench/store_load.h"

#include <poll.h>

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

}  // namespace dynakv::bench
