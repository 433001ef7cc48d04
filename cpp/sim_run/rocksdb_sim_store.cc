#include "sim_run/rocksdb_sim_store.h"

#include <array>
#include <optional>
#include <utility>

#include "dynakv/adapters/rocksdb/rocksdb_store.h"
#include "dynakv/base/check.h"
#include "dynakv/protocol/config/options.h"
#include "sim_run/memory_env.h"
#include "sim_run/memory_files.h"
#include "sim_run/memory_platform.h"

namespace dynakv {
namespace {

constexpr char kDirectory[] = "/db";
/// Never full: the smallest of them, a sixteenth, holds more than is written between two flushes.
constexpr std::size_t kMemtableBytes = std::size_t{16} << 20;
/// Of every second disk; the others' logs grow with each step, as all do where steps are large.
constexpr std::size_t kLogZeroBytes = std::size_t{8} << 10;
constexpr std::size_t kEverything = std::size_t{1} << 30;
constexpr std::uint64_t kReserveBytes = std::uint64_t{1} << 30;
/// A failed flush rests once. A compaction fails again and again until the upkeep suspends it.
constexpr int kRestsMax = 3;

class RocksDbSimStore final : public SimStore {
 public:
  RocksDbSimStore(Random random, RocksDbSimOptions options)
      : random_(random), env_(files_), platform_(files_, options.can_allocate) {
    files_.set_faults(std::move(options.faults));
    draw_flush();
  }
  ~RocksDbSimStore() override { end_process(); }

  Result<DurableStore*> open(const std::string& boot_id) override {
    DYNAKV_CHECK(!store_);
    RocksDbOptions options;
    options.directory = kDirectory;
    options.boot_id = boot_id;
    options.block_cache_bytes = 0;  // memory would hide damage
    options.memtable_bytes = kMemtableBytes;
    options.reserve_bytes = kReserveBytes;
    options.log_zero_bytes = log_zero_bytes_;
    options.margin_bytes = margin_bytes_;
    options.env = &env_;
    options.platform = &platform_;
    auto opened = RocksDbStore::open(std::move(options));
    env_.wait_until_quiet();
    if (!opened) return fail(opened.error());
    store_ = std::move(*opened);
    advanced_to_.reset();
    return store_.get();
  }

  void close() override {
    env_.let_work();
    store_.reset();
    env_.wait_until_quiet();
  }

  void end_process() override {
    if (!store_) return;
    files_.freeze();
    close();
    files_.thaw(random_);
  }

  bool lose_power() override { return files_.lose_power(random_); }

  void rest() override {
    if (store_ && files_.log_bytes_appended() >= flush_at_) {
      // What goes wrong here is in the store's condition, as with any background work.
      (void)store_->begin_flush();
      flush_at_ = files_.log_bytes_appended();
      draw_flush();
    }
    env_.wait_until_quiet();
  }

  void advance(Instant now) override {
    const Duration passed = now - std::exchange(advanced_to_, now).value_or(now);
    platform_.pass(passed, [this](const std::function<void()>& run, bool was_woken) {
      return run_task(run, was_woken);
    });
  }

  void fail_next_sync() override { files_.fail_next_sync(); }

  void set_fill(DiskFill fill) override {
    const std::array<std::uint64_t, 4> free{MemoryPlatform::kDiskBytes, kReserveBytes / 2,
                                            margin_bytes_ * 2, 0};
    platform_.set_free_bytes(free.at(static_cast<std::size_t>(fill)));
  }

  void limit_room(std::optional<std::size_t> bytes) override { files_.limit_room(bytes); }

  bool damage(BytesView value) override {
    (void)store_->begin_flush();
    env_.wait_until_quiet();
    for (const std::string& name : files_.names_in(kDirectory)) {
      if (!name.ends_with(".sst")) continue;
      const auto table = files_.find(std::string(kDirectory) + "/" + name);
      const std::size_t size = files_.size(*table);
      const std::size_t at = files_.read(*table, 0, size).find(value);
      // Compression mostly hides the value. Data blocks come first in a table.
      const std::size_t bit = at != Bytes::npos ? 8 * at + random_.below(8 * value.size())
                                                : random_.below(8 * size / 4);
      files_.flip_bit(*table, bit);
      if (is_readable(Space::hints) && is_readable(Space::node_state) &&
          !is_readable(Space::objects)) {
        return true;
      }
      files_.flip_bit(*table, bit);
    }
    return false;
  }

  std::shared_ptr<const SimFiles> image() const override { return files_.durable_image(); }
  void restore(const SimFiles* files) override {
    const auto* image = static_cast<const MemoryFiles::Image*>(files);
    files_.restore(image != nullptr ? *image : MemoryFiles::Image());
  }

 private:
  /// A task may wait for RocksDB's jobs: a periodic one for flushes, and one that was woken for a
  /// compaction. No other job may run beside it, or the order of their files would vary.
  bool run_task(const std::function<void()>& run, bool was_woken) {
    if (was_woken) (void)store_->begin_flush();
    env_.wait_until_quiet();
    for (int i = 0; i < kRestsMax && env_.is_resting(); ++i) env_.wait_until_quiet();
    if (was_woken && env_.is_resting()) return false;
    was_woken ? env_.let_work() : env_.let_flush();
    run();
    env_.wait_until_quiet();
    return true;
  }
  bool is_readable(Space space) { return store_->scan(space, {}, {}, kEverything).has_value(); }
  void draw_flush() { flush_at_ += static_cast<std::size_t>(random_.between(4 << 10, 256 << 10)); }

  Random random_;
  const std::size_t log_zero_bytes_ = random_.stream("log").chance(1, 2) ? kLogZeroBytes : 0;
  const std::uint64_t margin_bytes_ = std::uint64_t{1} << random_.stream("margin").between(10, 16);
  MemoryFiles files_;
  MemoryEnv env_;
  MemoryPlatform platform_;
  std::unique_ptr<RocksDbStore> store_;
  std::optional<Instant> advanced_to_;
  std::size_t flush_at_ = 0;
};

}  // namespace

std::unique_ptr<SimStore> new_rocksdb_sim_store(Random random) {
  return new_rocksdb_sim_store_with(random, {random.stream("allocation").chance(3, 4)});
}

std::unique_ptr<SimStore> new_rocksdb_sim_store_with(Random random, RocksDbSimOptions options) {
  return std::make_unique<RocksDbSimStore>(random, std::move(options));
}

}  // namespace dynakv
