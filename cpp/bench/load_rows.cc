// Three nodes take ten million small keys: whether they stay as quick as at first, and what the
// disk, the memory and the next start pay for it.
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "bench/replicas.h"
#include "bench/rows.h"

namespace dynakv::bench {
namespace {

constexpr std::size_t kValueBytes = 100;
constexpr int kParts = 10;
constexpr int kLoaders = 4;
constexpr std::size_t kKeysAtATime = 256;
/// Rate of the first part against the last one; seconds until a node serves again.
constexpr double kSlowdownGoal = 2;
constexpr double kStartGoal = 1;

/// What the process has written to files; bytes. Sockets use other calls. The count `write_bytes`
/// will not do: it adds a whole folio, up to hundreds of KiB, for each small write after a sync.
double bytes_written() {
  std::ifstream file("/proc/self/io");
  for (std::string name; file >> name;) {
    double value = 0;
    file >> value;
    if (name == "wchar:") return value;
  }
  return 0;
}

double bytes_resident() {
  std::ifstream file("/proc/self/statm");
  double all = 0;
  double resident = 0;
  file >> all >> resident;
  return resident * static_cast<double>(::sysconf(_SC_PAGESIZE));
}

double bytes_in(const std::vector<std::string>& stores) {
  double sum = 0;
  for (const std::string& store : stores) {
    for (const auto& entry : std::filesystem::directory_iterator(store)) {
      std::error_code is_gone;
      const auto size = entry.file_size(is_gone);
      if (!is_gone) sum += static_cast<double>(size);
    }
  }
  return sum;
}

void put(Client& client, std::uint64_t first, std::uint64_t last) {
  for (std::uint64_t next = first; next < last;) {
    std::vector<Operation> puts;
    for (; next < last && puts.size() < kKeysAtATime; ++next) {
      puts.emplace_back(WriteOperation{.bucket = Bytes(kDefaultBucket),
                                       .key = "key" + std::to_string(next),
                                       .value = value_of(next, kValueBytes)});
    }
    const auto batch = client.submit(std::move(puts));
    require(batch->wait_for(kPatience), "a put did not end");
    for (const Reply& reply : batch->results()) {
      require(std::holds_alternative<WriteReply>(reply.outcome), "a put failed");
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

}  // namespace

void run_load_rows(Report& report) {
  if (report.options().only != "load") return;  // it takes minutes
  const std::uint64_t keys = report.options().count(10'000'000);
  const double user_bytes = static_cast<double>(keys) * (kValueBytes + 11) * Replicas::kCount;
  std::printf("load: three nodes take %llu keys of %zu B, 1,024 at a time\n",
              static_cast<unsigned long long>(keys), kValueBytes);
  Replicas replicas;
  replicas.start();
  const double memory = bytes_resident();
  std::vector<double> rates;
  for (int part = 0; part < kParts; ++part) {
    Foreground foreground(replicas.addresses());
    rates.push_back(
        put_part(replicas, keys / kParts * static_cast<std::uint64_t>(part), keys / kParts));
    std::printf("    part %d of %d: %.0f a second; p99 of somebody else's puts and gets %.1f ms\n",
                part + 1, kParts, rates.back(), foreground.p99());
    std::fflush(stdout);
  }
  tell("first part against the last", rates.front() / rates.back(), "x", kSlowdownGoal);
  std::printf("    written for each byte of keys and values: %.1f; kept: %.2f\n",
              bytes_written() / user_bytes, bytes_in(replicas.stores()) / user_bytes);
  std::printf("    memory: %.0f MB more for each node\n",
              (bytes_resident() - memory) / Replicas::kCount / 1e6);
  tell("a node that was stopped serves again after", replicas.restart(0), "s", kStartGoal);
  replicas.stop();
}

}  // namespace dynakv::bench
