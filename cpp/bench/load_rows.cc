// Three nodes take thirty million small keys: whether they stay as quick as at first, and what the
// disk, the memory and the next start pay for it.
#include <algorithm>
#include <cstdio>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "bench/footprint.h"
#include "bench/replicas.h"
#include "bench/rows.h"

#include "dynakv/protocol/messages/client/write_reply.h"

namespace dynakv::bench {
namespace {

constexpr std::size_t kSmallValueBytes = 100;
constexpr int kParts = 30;
constexpr int kLoaders = 4;
constexpr std::size_t kLoadBatchKeys = 256;

void put(Client& client, std::uint64_t first, std::uint64_t last) {
  for (std::uint64_t next = first; next < last;) {
    std::vector<Operation> puts;
    for (; next < last && puts.size() < kLoadBatchKeys; ++next) {
      puts.emplace_back(WriteOperation{.bucket = Bytes(kDefaultBucket),
                                       .key = "key" + std::to_string(next),
                                       .value = value_of(next, kSmallValueBytes)});
    }
    const auto batch = client.submit(std::move(puts));
    require(batch->wait_for(kPatience), "a put did not end");
    for (const Reply& reply : batch->results()) {
      require(holds_alternative<WriteReply>(reply.outcome), "a put failed");
    }
  }
}

/// Keys a second.
double put_part(const Replicas& replicas, std::uint64_t first, std::uint64_t count) {
  const double begun = wall_seconds_now();
  std::vector<std::jthread> loaders;
  for (std::uint64_t i = 0; i < kLoaders; ++i) {
    loaders.emplace_back([&, i] {
      const auto client = good(Client::connect(replicas.addresses(), {}, kPatience), "no client");
      put(*client, first + count * i / kLoaders, first + count * (i + 1) / kLoaders);
    });
  }
  loaders.clear();
  return static_cast<double>(count) / (wall_seconds_now() - begun);
}

void tell_restart(Replicas& replicas, Replicas::End end, const char* what) {
  const double serves = replicas.restart(0, end);
  const double compared = serves + replicas.seconds_until_equal();
  std::printf("    %s serves again after %.1f s\n", what, serves);
  tell("and was found equal to its peers after", compared, "s");
}

}  // namespace

void run_load_rows(const BenchOptions& options) {
  const std::uint64_t keys = options.count(30'000'000);
  const double user_bytes = static_cast<double>(keys) * (kSmallValueBytes + 11) * Replicas::kCount;
  std::printf("load: three nodes take %llu keys of %zu B, 1,024 at a time\n",
              static_cast<unsigned long long>(keys), kSmallValueBytes);
  Replicas replicas;
  replicas.start();
  const double memory = bytes_resident();
  double memory_max = 0;
  std::vector<double> rates;
  for (int part = 0; part < kParts; ++part) {
    Foreground foreground(replicas.addresses());
    rates.push_back(
        put_part(replicas, keys / kParts * static_cast<std::uint64_t>(part), keys / kParts));
    const double grown = (bytes_resident() - memory) / Replicas::kCount / (1u << 20);
    memory_max = std::max(memory_max, grown);
    std::printf(
        "    part %d of %d: %.0f a second; p99 of another client %.1f ms; %.0f MiB a node\n",
        part + 1, kParts, rates.back(), foreground.p99(), grown);
    std::fflush(stdout);
  }
  tell("first part against the last", rates.front() / rates.back(), "x");
  std::printf("    written for each byte of keys and values: %.1f; kept: %.2f\n",
              bytes_written() / user_bytes, bytes_in(replicas.stores()) / user_bytes);
  tell("most memory of a node, beyond that at its start", memory_max, "MiB");
  std::printf("    of that, filters and indexes: %.0f MiB\n",
              static_cast<double>(replicas.sum_of("node.store_table_reader_bytes")) /
                  Replicas::kCount / (1u << 20));
  tell_restart(replicas, Replicas::End::kill, "a node that was killed");
  tell_restart(replicas, Replicas::End::stop, "a node that was stopped");
  replicas.stop();
}

}  // namespace dynakv::bench
