// Scans seek past runs of deleted records, and still find exactly what the store holds.
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "dynakv/base/random.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"

namespace dynakv {
namespace {

Bytes queue_key(std::uint64_t number) { return "item" + std::to_string(1'000'000 + number); }

struct KeyInterval {
  BytesView first;
  BytesView last;
};

std::vector<Bytes> scan_keys(Store& store, KeyInterval keys_in, std::size_t count,
                             bool is_reversed) {
  const auto [first, last] = keys_in;
  const auto records = is_reversed ? store.scan_backward(first, last, count)
                                   : store.scan(Space::objects, first, last, count);
  std::vector<Bytes> keys;
  for (const auto& [key, value] : records.value()) keys.push_back(key);
  return keys;
}

TEST(RocksDbEmptyRanges, AReadOfAQueueCrossesABoundedNumberOfMarkers) {
  constexpr std::uint64_t kCount = 3000;
  for (const bool is_reversed : {false, true}) {
    const TempDirectory directory;
    RocksDbOptions options = small_options(directory.path());
    options.memtable_bytes = 16 << 20;  // no compaction removes the markers
    const auto store = open_or_die(options);
    const auto key_at = [&](std::uint64_t i) { return queue_key(is_reversed ? kCount - i : i); };
    const std::uint64_t before = rocksdb::get_perf_context()->internal_delete_skipped_count;
    // The first item is never taken, and the queue is otherwise empty after each round.
    store->put(Space::objects, key_at(0), "stuck");
    for (std::uint64_t i = 1; i < kCount; ++i) {
      store->put(Space::objects, key_at(i), "job");
      ASSERT_TRUE(store->write_step().has_value());
      ASSERT_EQ(scan_keys(*store, {"item", "itemz"}, 3, is_reversed),
                (std::vector{key_at(0), key_at(i)}));
      store->erase(Space::objects, key_at(i));
      ASSERT_TRUE(store->write_step().has_value());
    }
    const auto crossed = rocksdb::get_perf_context()->internal_delete_skipped_count - before;
    EXPECT_GT(crossed, 0U);
    // A range is recorded at 32 markers. Without ranges, a read crosses 1,500 on average.
    EXPECT_LT(crossed, 32 * kCount);
  }
}

TEST(RocksDbEmptyRanges, ScansAgreeWithAModel) {
  constexpr std::uint64_t kKeyCount = 600;
  const TempDirectory directory;
  const auto store = open_or_die(small_options(directory.path()));
  std::set<Bytes> model;
  Random random(1);
  for (int round = 0; round < 3000; ++round) {
    const std::uint64_t from = random.below(kKeyCount);
    const bool is_put = random.chance(1, 2);
    const std::uint64_t length = random.chance(1, is_put ? 8 : 2) ? random.below(200) : 1;
    for (std::uint64_t i = from; i < from + length; ++i) {
      if (is_put) {
        store->put(Space::objects, *model.insert(queue_key(i)).first, "v");
      } else {
        store->erase(Space::objects, queue_key(i));
        model.erase(queue_key(i));
      }
    }
    if (random.chance(3, 4)) {
      ASSERT_TRUE(store->write_step().has_value());
    }
    const std::uint64_t low = random.below(kKeyCount);
    const Bytes first = queue_key(low);
    const Bytes last = queue_key(low + 1 + random.below(kKeyCount));
    const bool is_reversed = random.chance(1, 2);
    const std::size_t count = 1 + random.below(100);
    std::vector<Bytes> expected(model.lower_bound(first), model.lower_bound(last));
    if (is_reversed) std::ranges::reverse(expected);
    expected.resize(std::min(count, expected.size()));
    ASSERT_EQ(scan_keys(*store, {first, last}, count, is_reversed), expected) << "round " << round;
  }
}

}  // namespace
}  // namespace dynakv
