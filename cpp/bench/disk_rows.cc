// Reads of what is not in memory: how many there are in a second, and what those who read other
// data notice of them.
#include <fcntl.h>
#include <rocksdb/db.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/base/random.h"
#include "dynakv/protocol/storage/store_keys.h"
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

/// Reads the objects of these keys, and ends the benchmark if one is missing.
using Read = std::function<void(std::vector<Bytes> keys)>;

/// RocksDB alone on the files of a node.
class BareStore {
 public:
  explicit BareStore(const std::string& directory) {
    const RocksDbOptions options{.directory = directory};
    const auto cache = new_block_cache(options.block_cache_bytes);
    const auto status = rocksdb::DB::OpenForReadOnly({}, directory, column_families(options, cache),
                                                     &families_, RocksDbOutPtr(database_));
    require(status.ok(), "a store does not open: " + status.ToString());
  }
  ~BareStore() {
    for (auto* family : families_) (void)database_->DestroyColumnFamilyHandle(family);
  }

  void read(std::vector<Bytes> keys) const {
    for (Bytes& key : keys) key = object_key({"default", key});
    const std::vector<rocksdb::Slice> slices(keys.begin(), keys.end());
    std::vector<rocksdb::PinnableSlice> values(keys.size());
    std::vector<rocksdb::Status> results(keys.size());
    database_->MultiGet({}, families_.front(), keys.size(), slices.data(), values.data(),
                        results.data());
    for (const auto& result : results) require(result.ok(), "a key is missing");
  }

 private:
  std::unique_ptr<rocksdb::DB> database_;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
};

/// So many for each node's files, with MultiGet().
std::vector<Read> bare_reads(const Replicas& replicas, int count) {
  std::vector<Read> reads;
  for (const std::string& directory : replicas.stores()) {
    const auto store = std::make_shared<const BareStore>(directory);
    reads.insert(reads.end(), static_cast<std::size_t>(count),
                 [store](std::vector<Bytes> keys) { store->read(std::move(keys)); });
  }
  return reads;
}

void get_all(Client& client, std::vector<Bytes> keys) {
  std::vector<Operation> gets;
  for (Bytes& key : keys) {
    gets.emplace_back(GetOperation{.bucket = Bytes(kDefaultBucket), .key = std::move(key)});
  }
  const auto batch = client.submit(std::move(gets));
  require(batch->wait_for(kPatience), "a get did not end");
  for (const Reply& reply : batch->results()) {
    const auto* got = get_if<GetReply>(&reply.outcome);
    require(got != nullptr && !got->object.empty(), "a get found nothing");
  }
}

/// So many clients. For each key, every node reads its object.
std::vector<Read> node_reads(const Replicas& replicas, int count) {
  std::vector<Read> reads;
  for (int i = 0; i < count; ++i) {
    const std::shared_ptr<Client> client =
        good(Client::connect(replicas.addresses(), {}, kPatience), "no client");
    reads.emplace_back([client](std::vector<Bytes> keys) { get_all(*client, std::move(keys)); });
  }
  return reads;
}

struct ReadLoad {
  /// Keys are drawn from so many.
  std::uint64_t keys;
  std::size_t keys_at_a_time;
  std::chrono::milliseconds period;
};

/// A thread for each Read, which asks for keys at random as long as this lives. It makes up for
/// time that it has lost: else a node that is slow with these gets would have fewer, and look
/// better for it. Each draws keys of its own: those that another one has read may still be in
/// memory.
class Readers {
 public:
  Readers(std::vector<Read> reads, const ReadLoad& load, Random& seeds) : load_(load) {
    for (Read& read : reads) {
      threads_.emplace_back([this, read = std::move(read), seed = seeds.next()](
                                const std::stop_token& stop) { run(read, Random(seed), stop); });
    }
  }

  /// Waits until so many keys were read; returns how many that are in a second.
  double rate(std::uint64_t count) const {
    wait_until("enough is read", [&] { return count_ >= count; });
    const std::chrono::duration<double> time = std::chrono::steady_clock::now() - begun_;
    return static_cast<double>(count_) / time.count();
  }

 private:
  void run(const Read& read, Random random, const std::stop_token& stop) {
    for (auto next = begun_; !stop.stop_requested();) {
      std::vector<Bytes> keys(load_.keys_at_a_time);
      for (Bytes& key : keys) key = "key" + std::to_string(random.below(load_.keys));
      read(std::move(keys));
      count_ += load_.keys_at_a_time;
      std::this_thread::sleep_until(next += load_.period);
    }
  }

  const ReadLoad load_;
  const std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  std::atomic<std::uint64_t> count_ = 0;
  /// Last: they use the others.
  std::vector<std::jthread> threads_;
};

}  // namespace

void run_disk_rows(Report& report) {
  if (report.options().only != "disk") return;  // it takes a while
  const std::uint64_t keys = report.options().count(1'000'000);
  std::printf("disk: three nodes with %llu keys of %zu B each, of which few are in memory\n",
              static_cast<unsigned long long>(keys), kObjectBytes);
  tell_round_count(report.options().rounds);
  Replicas replicas;
  (void)replicas.fill(keys);
  replicas.start();
  (void)replicas.seconds_until_equal();
  wait_until("all is merged",
             [&] { return replicas.sum_of("node.store_compaction_debt_bytes") == 0; });
  (void)replicas.p99_at_rest(Foreground::What::puts_and_gets);  // writes the hot keys
  Random seeds(1);
  const auto from_disk = [&](std::vector<Read> reads, const ReadLoad& load) {
    forget_files(replicas.stores());
    return Readers(std::move(reads), load, seeds);
  };
  const auto hot_p99 = [&] { return replicas.p99_at_rest(Foreground::What::gets); };
  const auto hot_p99_beside = [&](const Readers&) { return hot_p99(); };
  const ReadLoad all{keys, kKeysAtATime, {}};
  // 1,333 gets a second, and three times as many reads: an eighth of the rate of `all`.
  const ReadLoad some{keys, 8, std::chrono::milliseconds(6)};
  std::vector<double> rates_alone, rates, p99s, p99s_meanwhile, p99s_bare;
  for (int round = 0; round < report.options().rounds; ++round) {
    rates_alone.push_back(from_disk(bare_reads(replicas, kReadersPerNode), all).rate(kReadCount));
    rates.push_back(
        Replicas::kCount *
        from_disk(node_reads(replicas, kReadersPerNode), all).rate(kReadCount / Replicas::kCount));
    p99s.push_back(hot_p99());
    p99s_meanwhile.push_back(hot_p99_beside(from_disk(node_reads(replicas, 1), some)));
    p99s_bare.push_back(hot_p99_beside(from_disk(bare_reads(replicas, 1), some)));
  }
  tell_rounds("objects a second, RocksDB alone", rates_alone, 0);
  tell_rounds("objects a second, the nodes", rates, 0);
  tell_rounds("RocksDB alone reads so many times as many", ratios_of(rates_alone, rates), 2,
              kReadGoal);
  tell_rounds("p99 of gets of a thousand hot keys, ms", p99s, 2);
  tell_rounds("the same while others read from the disk", p99s_meanwhile, 2);
  tell_rounds("they take so many times as long", ratios_of(p99s_meanwhile, p99s), 2);
  // What the reads alone cost on this machine: the nodes have nothing to do with them.
  tell_rounds("times as long while RocksDB alone reads as much", ratios_of(p99s_bare, p99s), 2);
  replicas.stop();
}

}  // namespace dynakv::bench
