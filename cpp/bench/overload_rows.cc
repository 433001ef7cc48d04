// Several times as many puts as three nodes can bear: how many are still done in time, how long
// those take, and how soon all is as before. The clients share the cores with the nodes. With a
// lower priority they would see their answers up to half a second late.
#include <poll.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "bench/replicas.h"
#include "bench/rows.h"

#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::bench {
namespace {

constexpr int kClients = 8;
constexpr std::size_t kValueBytes = 4000;
constexpr std::uint64_t kKeysPerClient = 12'500;
/// What each operation may take.
constexpr Duration kTimeout = seconds(1);
constexpr double kOverload = 5;
constexpr double kSeconds = 10;
/// Before RocksDB merges as much as it takes in.
constexpr int kWarmUps = 3;
/// Rate without overload against the rate with it; seconds until puts take as long as before.
constexpr double kGoodputGoal = 1 / 0.8;
constexpr double kCalmGoal = 5;
/// Half seconds of which most must be calm. One alone may be so by chance.
constexpr std::ptrdiff_t kCalmCount = 10;

struct Outcome {
  double done_per_second = 0;
  /// Of those that were done.
  double p99_ms = 0;
};

/// One client that puts. It has keys of its own and one session, so that a put replaces the last
/// one.
class Putter {
 public:
  Putter(const std::vector<std::string>& contact_points, std::uint64_t number)
      : client_(good(Client::connect(contact_points, {}, kPatience), "no client")),
        first_key_(number * kKeysPerClient) {}

  /// Always 64 at a time.
  void saturate() {
    const double end = wall_seconds_now() + kSeconds;
    for (int i = 0; i < 64; ++i) put();
    while (wall_seconds_now() < end) {
      for (std::size_t ended = take_ended(true); ended > 0; --ended) put();
    }
    finish();
  }

  /// So many in each second, whatever becomes of them.
  void flood(double per_second) {
    const double begun = wall_seconds_now();
    double put_count = 0;
    for (double now = begun; now < begun + kSeconds; now = wall_seconds_now()) {
      for (; put_count < (now - begun) * per_second; ++put_count) put();
      (void)take_ended(false);
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    finish();
  }

  std::vector<float> latencies_ms;

 private:
  void put() {
    const std::uint64_t at = begun_at_.size();
    begun_at_.push_back(wall_seconds_now());
    std::vector<Operation> operations;
    operations.emplace_back(
        WriteOperation{.bucket = Bytes(kDefaultBucket),
                       .key = "key" + std::to_string(first_key_ + at % kKeysPerClient),
                       .value = value_of(first_key_ + at, kValueBytes),
                       .options = {.timeout = kTimeout, .flow = FlowId{1}}});
    (void)client_->submit(std::move(operations), at);
    ++in_air_;
  }

  std::size_t take_ended(bool waits) {
    pollfd descriptor{.fd = client_->completion_fd(), .events = POLLIN, .revents = 0};
    if (::poll(&descriptor, 1, waits ? 100 : 0) <= 0) return 0;
    const auto batches = client_->drain();
    for (const auto& batch : batches) {
      if (holds_alternative<WriteReply>(batch->results().front().outcome)) {
        const double begun = begun_at_[static_cast<std::size_t>(batch->tag())];
        latencies_ms.push_back(static_cast<float>((wall_seconds_now() - begun) * 1e3));
      }
    }
    in_air_ -= batches.size();
    return batches.size();
  }

  void finish() {
    while (in_air_ > 0) (void)take_ended(true);
  }

  std::unique_ptr<Client> client_;
  const std::uint64_t first_key_;
  std::vector<double> begun_at_;
  std::size_t in_air_ = 0;
};

/// Null before the first load.
using Putters = std::array<std::unique_ptr<Putter>, kClients>;

/// `per_second`: of all clients together; 0: as many as are done.
Outcome load(const Replicas& replicas, Putters& putters, double per_second) {
  std::vector<std::jthread> threads;
  for (std::uint64_t i = 0; i < kClients; ++i) {
    threads.emplace_back([&, i] {
      if (!putters[i]) putters[i] = std::make_unique<Putter>(replicas.addresses(), i);
      per_second > 0 ? putters[i]->flood(per_second / kClients) : putters[i]->saturate();
    });
  }
  threads.clear();
  std::vector<float> latencies;
  Outcome outcome;
  for (const auto& putter : putters) {
    latencies.insert(latencies.end(), putter->latencies_ms.begin(), putter->latencies_ms.end());
    putter->latencies_ms.clear();
  }
  require(!latencies.empty(), "nothing was done");
  outcome.done_per_second = static_cast<double>(latencies.size()) / kSeconds;
  outcome.p99_ms = quantile(latencies, 990);
  return outcome;
}

struct Aftermath {
  /// Until the nodes have no request and no hint left. A storm of retries would show here.
  double work_seconds = 0;
  /// Until a client that asks one thing after the other has a p99 of at most twice that at rest,
  /// and keeps it.
  double seconds = 0;
  /// The p99 of its usual half second then, ms.
  double p99 = 0;
};

Aftermath wait_until_calm(const Replicas& replicas, double p99_at_rest) {
  const double begun = wall_seconds_now();
  wait_until("the nodes have no work left",
             [&] { return replicas.sum_of("in_flight") + replicas.sum_of("hints_pending") == 0; });
  Aftermath aftermath{.work_seconds = wall_seconds_now() - begun};
  std::vector<double> p99s, ends;
  wait_until("the nodes are as quick as before", [&] {
    Foreground foreground(replicas.addresses());
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    p99s.push_back(foreground.p99());
    ends.push_back(wall_seconds_now() - begun);
    if (std::ssize(p99s) < kCalmCount) return false;
    const auto first = p99s.end() - kCalmCount;
    aftermath.seconds = *(ends.end() - kCalmCount);
    aftermath.p99 = spread_of({first, p99s.end()}).median;
    return std::max(*first, aftermath.p99) <= 2 * p99_at_rest;
  });
  return aftermath;
}

}  // namespace

void run_overload_rows(Report& report) {
  if (report.options().only != "overload") return;  // it takes a while
  std::printf("overload: puts of %zu B by %d clients, each within 1 s\n", kValueBytes, kClients);
  tell_round_count(report.options().rounds);
  Replicas replicas;
  replicas.start();
  const double p99_at_rest = replicas.p99_at_rest();
  Putters putters;
  for (int i = 0; i < kWarmUps; ++i) (void)load(replicas, putters, 0);
  std::vector<double> bests, dones, p99s, work_seconds, seconds, p99s_after;
  for (int round = 0; round < report.options().rounds; ++round) {
    // Compactions have caught up somewhat since the last round.
    (void)load(replicas, putters, 0);
    bests.push_back(load(replicas, putters, 0).done_per_second);
    const Outcome flood = load(replicas, putters, kOverload * bests.back());
    const Aftermath calm = wait_until_calm(replicas, p99_at_rest);
    dones.push_back(flood.done_per_second);
    p99s.push_back(flood.p99_ms);
    work_seconds.push_back(calm.work_seconds);
    seconds.push_back(calm.seconds);
    p99s_after.push_back(calm.p99 / p99_at_rest);
  }
  tell_rounds("done in a second, 64 at a time for each client", bests, 0);
  tell_rounds("the same when five times as many come", dones, 0);
  tell_rounds("without overload, so many times as many", ratios_of(bests, dones), 2, kGoodputGoal);
  tell_rounds("p99 of those that are done, ms", p99s, 0,
              static_cast<double>(kTimeout.milliseconds()));
  tell_rounds("no request and no hint is left after, s", work_seconds, 1, kCalmGoal);
  tell_rounds("p99 of other requests is at most twice that at rest after, s", seconds, 1,
              kCalmGoal);
  tell_rounds("then it is so many times that at rest", p99s_after, 2);
  std::printf("    p99 at rest: %.1f ms; hints made in all rounds: %llu\n", p99_at_rest,
              static_cast<unsigned long long>(replicas.sum_of("hints_made")));
  replicas.stop();
}

}  // namespace dynakv::bench
