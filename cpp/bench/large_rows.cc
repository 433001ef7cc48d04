// Large values: three nodes store two gigabytes, overwrite all of it, and read it back. Each
// round has a new cluster, and measures the disk just before.
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <thread>

#include "bench/footprint.h"
#include "bench/replicas.h"
#include "bench/rows.h"

#include "dynakv/domain/object/object_format.h"

namespace dynakv::bench {
namespace {

constexpr std::uint64_t kLargeBytes = 2'000'000'000;
/// Of the values in flight; at least eight of them.
constexpr std::size_t kLargeBytesInFlight = 2u << 20;

/// Bytes per second of one writer that syncs after every 4 MiB.
double synced_write_rate(std::uint64_t total) {
  const TempDirectory directory;
  const int file = ::open((directory.path() + "/probe").c_str(), O_WRONLY | O_CREAT, 0600);
  const Bytes block = value_of(0, 4u << 20);
  const double begun = wall_seconds_now();
  std::uint64_t written = 0;
  for (; written < total; written += block.size()) {
    const auto size = ::write(file, block.data(), block.size());
    require(size == static_cast<ssize_t>(block.size()) && ::fdatasync(file) == 0, "cannot write");
  }
  ::close(file);
  return static_cast<double>(written) / (wall_seconds_now() - begun);
}

struct Pass {
  double bytes_per_second = 0;
  double p99_ms = 0;
  double median_ms = 0;
};

class LargeLoad {
 public:
  LargeLoad(const Replicas& replicas, std::size_t value_bytes, std::uint64_t total)
      : client_(good(Client::connect(replicas.addresses(), {}, kPatience), "no client")),
        value_bytes_(value_bytes),
        keys_(total / value_bytes) {}

  /// Each key that many times, in order.
  Pass run(bool is_put, std::uint64_t times) {
    const std::size_t in_flight =
        std::clamp<std::size_t>(kLargeBytesInFlight / value_bytes_, 8, 64);
    std::vector<double> begun(in_flight);
    std::vector<std::uint64_t> numbers(in_flight);
    std::vector<float> latencies;
    std::uint64_t next = 0;
    const auto launch = [&](std::size_t tag) {
      if (next == keys_ * times) return;
      std::vector<Operation> operations;
      numbers[tag] = next++;
      operations.push_back(operation(is_put, numbers[tag]));
      begun[tag] = wall_seconds_now();
      (void)client_->submit(std::move(operations), tag);
    };
    const double start = wall_seconds_now();
    for (std::size_t tag = 0; tag < in_flight; ++tag) launch(tag);
    while (latencies.size() < keys_ * times) {
      pollfd completions{.fd = client_->completion_fd(), .events = POLLIN, .revents = 0};
      require(::poll(&completions, 1, 120'000) > 0, "nothing is answered");
      for (const auto& batch : client_->drain()) {
        check(batch->results().front(), numbers[batch->tag()]);
        latencies.push_back(static_cast<float>((wall_seconds_now() - begun[batch->tag()]) * 1e3));
        launch(batch->tag());
      }
    }
    const auto bytes = static_cast<double>(latencies.size() * value_bytes_);
    return {bytes / (wall_seconds_now() - start), quantile(latencies, 990),
            quantile(latencies, 500)};
  }

  /// Of the keys that were read. A stalled coordinator can leave a second dot of a moved write.
  double keys_with_copies() const { return keys_with_copies_; }
  double keys_with_old_values() const { return keys_with_old_values_; }

 private:
  Operation operation(bool is_put, std::uint64_t number) const {
    const Bytes key = "key" + std::to_string(number % keys_);
    const OperationOptions options{.timeout = seconds(60), .flow = FlowId{1}};
    if (!is_put) return GetOperation{Bytes(kDefaultBucket), key, options};
    return WriteOperation{.bucket = Bytes(kDefaultBucket),
                          .key = key,
                          .value = value_of(number, value_bytes_),
                          .options = options};
  }

  /// A get follows two puts of its key.
  void check(const Reply& reply, std::uint64_t number) {
    if (const auto* error = get_if<ErrorReply>(&reply.outcome)) {
      require(false, "an operation failed: " + error->error.message);
    }
    const auto* got = get_if<GetReply>(&reply.outcome);
    if (got == nullptr) return;
    const std::string key = "key" + std::to_string(number);
    require(!got->object.empty(), key + " is missing");
    const Object object = good(decode_object(got->object), "a malformed object");
    const Bytes last = value_of(keys_ + number, value_bytes_);
    const auto copies = std::ranges::count_if(
        object.siblings(), [&](const Sibling& each) { return each.payload.value == last; });
    require(copies > 0, key + " lacks its last value");
    if (copies > 1) ++keys_with_copies_;
    if (std::ssize(object.siblings()) > copies) ++keys_with_old_values_;
  }

  std::unique_ptr<Client> client_;
  const std::size_t value_bytes_;
  const std::uint64_t keys_;
  double keys_with_copies_ = 0;
  double keys_with_old_values_ = 0;
};

/// The compactions that a load leaves behind belong to its cost. So does the pass that reclaims the
/// overwritten values, which begins two seconds after the last put.
void wait_for_compactions() {
  for (double before = -1e9; bytes_written() - before > 1e6;) {
    before = bytes_written();
    std::this_thread::sleep_for(std::chrono::seconds(4));
  }
}

void run_size(const BenchOptions& options, std::size_t value_bytes) {
  const std::uint64_t total = options.count(kLargeBytes);
  const auto stored = static_cast<double>(total * Replicas::kCount);
  std::vector<double> disk, rate, median, p99, amplification, space, get_rate, get_p99;
  std::vector<double> copies, old_values;
  for (int round = 0; round < options.rounds; ++round) {
    disk.push_back(synced_write_rate(total) / 1e6);
    Replicas replicas;
    replicas.start();
    LargeLoad load(replicas, value_bytes, total);
    const double before = bytes_written();
    const Pass puts = load.run(true, 2);
    wait_for_compactions();
    rate.push_back(puts.bytes_per_second * Replicas::kCount / 1e6);
    median.push_back(puts.median_ms);
    p99.push_back(puts.p99_ms);
    amplification.push_back((bytes_written() - before) / (2 * stored));
    space.push_back(bytes_in(replicas.stores()) / stored);
    const Pass gets = load.run(false, 1);
    get_rate.push_back(gets.bytes_per_second / 1e6);
    get_p99.push_back(gets.p99_ms);
    copies.push_back(load.keys_with_copies());
    old_values.push_back(load.keys_with_old_values());
    replicas.stop();
  }
  std::printf("large: values of %zu B\n", value_bytes);
  tell_round_count(options.rounds);
  tell_rounds("synced writes of the disk, MB/s", disk, 0);
  tell_rounds("puts, MB/s of all replicas", rate, 0);
  tell_rounds("ratio of the disk's rate to that", ratios_of(disk, rate), 2);
  tell_rounds("median of puts, ms", median, 0);
  tell_rounds("p99 of puts, ms", p99, 0);
  tell_rounds("write amplification", amplification, 2);
  tell_rounds("disk space for each byte, WAL included", space, 2);
  tell_rounds("gets, MB/s", get_rate, 0);
  tell_rounds("p99 of gets, ms", get_p99, 0);
  tell_rounds("keys that store their last value twice", copies, 0);
  tell_rounds("keys that show their first value as a sibling", old_values, 0);
  std::fflush(stdout);
}

}  // namespace

void run_large_rows(const BenchOptions& options) {
  for (const std::size_t bytes : {10'000u, 100'000u, 1u << 20}) run_size(options, bytes);
}

}  // namespace dynakv::bench
