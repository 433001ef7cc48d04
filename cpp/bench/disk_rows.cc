// Reads of what is not in memory: how many there are in a second, and what those who read other
// data notice of them.
#include <fcntl.h>
#include <rocksdb/db.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <filesystem>
#include <list>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "dynakv/adapters/rocksdb_setup.h"
#include "dynakv/base/random.h"
#include "dynakv/protocol/store_keys.h"
#include "bench/replicas.h"
#include "bench/rows.h"

namespace dynakv::bench {
namespace {

/// As many as a node has for this.
constexpr int kReadersPerNode = 4;
constexpr std::size_t kKeysAtATime = 64;
/// Of each side in a round. In equal times, the quicker one would find more in the system's cache.
constexpr std::uint64_t kReadCount = 120'000;
/// Times as many objects as the nodes read.
constexpr double kReadGoal = 1 / 0.8;
/// Times as long as the same gets take at rest.
constexpr double kHotGoal = 2;

Bytes some_key(Random& random, std::uint64_t keys) {
  return "key" + std::to_string(random.below(keys));
}

/// The system forgets what it has read of the tables. It keeps what was not written yet.
void forget_files(const std::vector<std::string>& stores) {
  for (const std::string& store : stores) {
    for (const auto& entry : std::filesystem::directory_iterator(store)) {
      const int file = ::open(entry.path().c_str(), O_RDONLY | O_CLOEXEC);
      if (file < 0) continue;
      (void)::fsync(file);
      (void)::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
      ::close(file);
    }
  }
}

/// Waits until enough objects were read; returns how many that are in a second.
double rate_of(double begun, const std::function<std::uint64_t()>& count) {
  wait_until("enough is read", [&] { return count() >= kReadCount; });
  return static_cast<double>(count()) / (wall_seconds_now() - begun);
}

/// Objects that RocksDB alone reads in a second from all stores, with MultiGet().
double alone(const std::vector<std::string>& stores, std::uint64_t keys, Random& seeds) {
  std::atomic<std::uint64_t> count = 0;
  std::vector<std::jthread> threads;
  std::vector<std::unique_ptr<rocksdb::DB>> databases;
  std::vector<std::vector<rocksdb::ColumnFamilyHandle*>> families(stores.size());
  for (std::size_t i = 0; i < stores.size(); ++i) {
    const RocksDbOptions options{.directory = stores[i]};
    const auto cache = new_block_cache(options.block_cache_bytes);
    rocksdb::DB* opened = nullptr;
    const auto status = rocksdb::DB::OpenForReadOnly({}, stores[i], column_families(options, cache),
                                                     &families[i], &opened);
    require(status.ok(), "a store does not open: " + status.ToString());
    databases.emplace_back(opened);
  }
  forget_files(stores);
  const double begun = wall_seconds_now();
  for (std::size_t i = 0; i < stores.size() * kReadersPerNode; ++i) {
    threads.emplace_back([&, i, seed = seeds.next()](const std::stop_token& stop) {
      Random random(seed);
      rocksdb::DB& database = *databases[i / kReadersPerNode];
      rocksdb::ColumnFamilyHandle* const objects = families[i / kReadersPerNode].front();
      while (!stop.stop_requested()) {
        std::vector<Bytes> names;
        for (std::size_t k = 0; k < kKeysAtATime; ++k) {
          names.push_back(object_key({"default", some_key(random, keys)}));
        }
        const std::vector<rocksdb::Slice> slices(names.begin(), names.end());
        std::vector<rocksdb::PinnableSlice> values(kKeysAtATime);
        std::vector<rocksdb::Status> results(kKeysAtATime);
        database.MultiGet({}, objects, kKeysAtATime, slices.data(), values.data(), results.data());
        for (const auto& result : results) require(result.ok(), "a key is missing");
        count += kKeysAtATime;
      }
    });
  }
  const double rate = rate_of(begun, [&] { return count.load(); });
  threads.clear();
  for (std::size_t i = 0; i < databases.size(); ++i) {
    for (auto* family : families[i]) (void)databases[i]->DestroyColumnFamilyHandle(family);
  }
  return rate;
}

/// Gets keys at random, so many in each period, as long as this lives. It makes up for time that it
/// has lost: else a node that is slow with these gets would have fewer, and look better for it.
class ColdReader {
 public:
  struct Load {
    std::size_t keys_at_a_time;
    std::chrono::milliseconds period;
  };
  /// Each has keys of its own: those that another one has read may still be in memory.
  ColdReader(std::vector<std::string> contact_points, std::uint64_t keys, Load load, Random& seeds)
      : client_(good(Client::connect(std::move(contact_points), {}, kPatience), "no client")),
        thread_([this, keys, load, seed = seeds.next()](const std::stop_token& stop) {
          Random random(seed);
          for (auto next = std::chrono::steady_clock::now(); !stop.stop_requested();) {
            read_some(random, keys, load.keys_at_a_time);
            std::this_thread::sleep_until(next += load.period);
          }
        }) {}

  std::uint64_t count() const { return count_; }

 private:
  void read_some(Random& random, std::uint64_t keys, std::size_t count) {
    std::vector<Operation> gets;
    for (std::size_t i = 0; i < count; ++i) {
      gets.emplace_back(
          GetOperation{.bucket = Bytes(kDefaultBucket), .key = some_key(random, keys)});
    }
    const auto batch = client_->submit(std::move(gets));
    require(batch->wait_for(kPatience), "a get did not end");
    for (const Reply& reply : batch->results()) {
      const auto* got = std::get_if<GetReply>(&reply.outcome);
      require(got != nullptr && !got->object.empty(), "a get found nothing");
    }
    count_ += count;
  }

  std::unique_ptr<Client> client_;
  std::atomic<std::uint64_t> count_ = 0;
  std::jthread thread_;
};

/// Objects that the nodes read in a second. Each is asked as RocksDB alone is: by as many readers,
/// for as many keys at a time.
double read_rate(const Replicas& replicas, std::uint64_t keys, Random& seeds) {
  std::list<ColdReader> readers;
  forget_files(replicas.stores());
  const double begun = wall_seconds_now();
  for (int i = 0; i < kReadersPerNode; ++i) {
    readers.emplace_back(replicas.addresses(), keys, ColdReader::Load{kKeysAtATime, {}}, seeds);
  }
  return rate_of(begun, [&] {
    std::uint64_t gets = 0;
    for (const ColdReader& reader : readers) gets += reader.count();
    return gets * Replicas::kCount;
  });
}

/// 1,333 gets a second, and three times as many reads: an eighth of what two cores can do.
constexpr ColdReader::Load kSomeLoad{8, std::chrono::milliseconds(6)};

}  // namespace

void run_disk_rows(Report& report) {
  if (report.options().only != "disk") return;  // it takes a while
  const std::uint64_t keys = report.options().count(1'000'000);
  std::printf("disk: three nodes with %llu keys of %zu B each, of which few are in memory\n",
              static_cast<unsigned long long>(keys), kObjectBytes);
  Replicas replicas;
  (void)replicas.fill(keys);
  replicas.start();
  (void)replicas.seconds_until_equal();
  wait_until("all is merged",
             [&] { return replicas.sum_of("node.store_compaction_debt_bytes") == 0; });
  (void)replicas.p99_at_rest(Foreground::What::puts_and_gets);  // writes the hot keys
  Random seeds(1);
  std::vector<double> rates_alone, rates, p99s, p99s_meanwhile;
  for (int round = 0; round < report.options().rounds; ++round) {
    rates_alone.push_back(alone(replicas.stores(), keys, seeds));
    rates.push_back(read_rate(replicas, keys, seeds));
    p99s.push_back(replicas.p99_at_rest(Foreground::What::gets));
    forget_files(replicas.stores());
    const ColdReader reader(replicas.addresses(), keys, kSomeLoad, seeds);
    p99s_meanwhile.push_back(replicas.p99_at_rest(Foreground::What::gets));
  }
  tell_rounds("objects a second, RocksDB alone", rates_alone, 0);
  tell_rounds("objects a second, the nodes", rates, 0);
  tell_rounds("RocksDB alone reads so many times as many", ratios_of(rates_alone, rates), 2,
              kReadGoal);
  tell_rounds("p99 of gets of a thousand hot keys, ms", p99s, 2);
  tell_rounds("the same while others read from the disk", p99s_meanwhile, 2);
  tell_rounds("they take so many times as long", ratios_of(p99s_meanwhile, p99s), 2, kHotGoal);
  replicas.stop();
}

}  // namespace dynakv::bench
