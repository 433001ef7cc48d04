#include "bench/strong_load.h"

#include <poll.h>

#include <algorithm>
#include <cstdio>
#include <random>
#include <utility>
#include <vector>

#include "bench/replicas.h"

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::bench {
namespace {

constexpr BytesView kLoadedBucket = "strong";
constexpr std::size_t kStrongBatchMax = 64;
constexpr std::size_t kStrongValueBytes = 100;

class StrongDriver {
 public:
  StrongDriver(Client& client, std::size_t keys) : client_(client), versions_(keys) {}

  /// Until the time `until`, or without one, once for each key. Returns the operations done.
  std::uint64_t run(const std::string& verb, std::size_t in_flight, double until) {
    verb_ = verb;
    until_ = until;
    in_flight_ = in_flight;
    started_ = 0;
    batch_size_ = std::min(in_flight, kStrongBatchMax);
    batches_.assign(in_flight / batch_size_, {});
    for (std::size_t i = 0; i < batches_.size(); ++i) launch(i);
    pollfd descriptor{.fd = client_.completion_fd(), .events = POLLIN};
    while (running_ > 0) {
      require(::poll(&descriptor, 1, 60'000) > 0, "nothing is answered");
      for (const auto& batch : client_.drain()) {
        --running_;
        const auto tag = static_cast<std::size_t>(batch->tag());
        for (const Reply& reply : batch->results()) {
          note(reply, batches_[tag][to_number(reply.operation)]);
        }
        launch(tag);
      }
    }
    return started_;
  }

 private:
  void launch(std::size_t tag) {
    if (until_ > 0 && wall_seconds_now() >= until_) return;
    std::vector<std::size_t>& numbers = batches_[tag];
    numbers.clear();
    std::vector<Operation> operations;
    const std::size_t keys = versions_.size();
    for (; numbers.size() < batch_size_ && (until_ > 0 || started_ < keys); ++started_) {
      const std::size_t lane = tag * batch_size_ + numbers.size();
      const std::size_t round = random_() % std::max<std::size_t>(keys / in_flight_, 1);
      numbers.push_back(until_ > 0 ? (lane + round * in_flight_) % keys : started_);
      operations.push_back(operation_on(numbers.back()));
    }
    if (operations.empty()) return;
    ++running_;
    client_.submit(std::move(operations), tag);
  }

  Operation operation_on(std::size_t number) const {
    Bytes key = (verb_ == "add" ? "counter:" : "key:") + std::to_string(number);
    if (verb_ == "get") return GetOperation{Bytes(kLoadedBucket), std::move(key)};
    WriteOperation write{.bucket = Bytes(kLoadedBucket), .key = std::move(key)};
    write.value = verb_ == "add" ? increment_ : Bytes(kStrongValueBytes, 'v');
    if (verb_ == "add") write.kind = WriteKind::operate;
    if (verb_ == "item") {
      write.bucket = item_keyspace_of(kLoadedBucket);
      write.key = item_key("large", write.key);
    } else if (verb_ == "cas") {
      write.precondition = Precondition::if_context;
      write.has_context = true;
      write.context = strong::context_of(versions_[number]);
      write.context_scope = context_scope(write.bucket, write.key);
    }
    return write;
  }

  void note(const Reply& reply, std::size_t number) {
    if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
      require(false, "an operation failed: " + error->error.message);
    } else if (const auto* got = get_if<GetReply>(&reply.outcome)) {
      versions_[number] =
          strong::version_in(good(decode_object_head(got->object), "no value").context);
    } else {
      versions_[number] = get_as<WriteReply>(reply.outcome).dot.counter;
    }
  }

  Client& client_;
  std::vector<strong::Stamp> versions_;
  const Bytes increment_ =
      good(encode_operation({.steps = {{.kind = StepKind::increment, .number = 1}}}), "no step");
  std::mt19937_64 random_{std::random_device{}()};
  std::string verb_;
  double until_ = 0;
  std::size_t in_flight_ = 0;
  std::size_t batch_size_ = 0;
  /// The keys of each batch, by its tag.
  std::vector<std::vector<std::size_t>> batches_;
  std::size_t running_ = 0;
  std::size_t started_ = 0;
};

}  // namespace

void run_strong_load(std::span<const std::string> arguments) {
  require(arguments.size() > 4, "usage: --drive-strong VERB IN_FLIGHT SECONDS KEYS HOST:PORT...");
  const std::string& verb = arguments[0];
  ClientOptions options;
  options.timeout = kPatience;
  const auto client = good(
      Client::connect({arguments.begin() + 4, arguments.end()}, options, kPatience), "no client");
  StrongDriver driver(*client, std::stoull(arguments[3]));
  if (verb == "cas") driver.run("get", 8 * kStrongBatchMax, 0);
  std::puts("ready");
  std::fflush(stdout);
  const double begun = wall_seconds_now();
  const double until = verb == "fill" ? 0 : begun + std::stod(arguments[2]);
  const auto done = static_cast<double>(driver.run(verb, std::stoull(arguments[1]), until));
  std::printf("%.1f\n", done / (wall_seconds_now() - begun));
  std::fflush(stdout);
}

}  // namespace dynakv::bench
