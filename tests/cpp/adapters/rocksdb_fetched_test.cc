#include "dynakv/adapters/rocksdb_fetched.h"

#include <gtest/gtest.h>

#include <array>
#include <thread>

#include "dynakv/base/random.h"
#include "tests/cpp/adapters/rocksdb_testing.h"

namespace dynakv {
namespace {

void note_write_of(BytesView key, RocksDbFetched& fetched) {
  const PendingChange change{.key = Bytes(key)};
  fetched.note_written({&change, 1});
}

TEST(RocksDbFetched, HandsOutOnceWhatWasRead) {
  RocksDbFetched fetched(1 << 20);
  const auto ticket = fetched.begin("a");
  EXPECT_FALSE(fetched.take("a").has_value()) << "it is still being read";
  // A second read does not make the first one useless.
  (void)fetched.begin("a");
  fetched.keep("a", ticket, "object");
  EXPECT_EQ(fetched.take("a"), "object");
  EXPECT_FALSE(fetched.take("a").has_value());
}

TEST(RocksDbFetched, KeepsNothingThatAWriteHasOvertaken) {
  RocksDbFetched fetched(1 << 20);
  fetched.keep("a", fetched.begin("a"), "old");
  note_write_of("a", fetched);
  EXPECT_FALSE(fetched.take("a").has_value());

  const auto early = fetched.begin("a");
  note_write_of("a", fetched);
  const auto late = fetched.begin("a");
  fetched.keep("a", early, "old");
  EXPECT_FALSE(fetched.take("a").has_value());
  fetched.keep("a", late, "new");
  EXPECT_EQ(fetched.take("a"), "new");
}

TEST(RocksDbFetched, I23WhatNobodyTakesMakesWay) {
  RocksDbFetched fetched(10'000);
  for (int i = 0; i < 100; ++i) {
    const Bytes key = std::to_string(i);
    fetched.keep(key, fetched.begin(key), Bytes(1000, 'x'));
  }
  EXPECT_TRUE(fetched.take("99").has_value());
  int left = 0;
  for (int i = 0; i < 99; ++i) left += fetched.take(std::to_string(i)).has_value() ? 1 : 0;
  EXPECT_LT(left, 10);
}

/// A store whose objects are in a table, and in no cache. Those below 100 are small.
class Fetching : public testing::Test {
 protected:
  static constexpr int kCount = 400;
  static constexpr std::size_t kCacheBytes = 64 << 10;

  void fill(std::size_t large_bytes) {
    RocksDbOptions options = small_options(directory_.path());
    options.block_cache_bytes = kCacheBytes;
    store_ = open_or_die(options);
    Random random(1);
    for (int i = 0; i < kCount; ++i) {
      store_->put(Space::objects, key_of(i), i < 100 ? "small" : random.bytes(large_bytes));
    }
    ASSERT_TRUE(store_->write_step());
    ASSERT_TRUE(store_->flush());
    store_.reset();
    store_ = open_or_die(options);
  }
  /// Neighbours are far apart in the table.
  static Bytes key_of(int number) {
    return std::to_string(number % 100) + "/" + std::to_string(number / 100);
  }
  void fetch(int number) { store_->fetch(std::array{key_of(number)}); }
  bool stays_in_cache(int number) {
    fetch(number);
    EXPECT_FALSE(store_->is_slow(key_of(number)));
    EXPECT_TRUE(store_->get(Space::objects, key_of(number))->has_value());
    return !store_->is_slow(key_of(number));
  }

  TempDirectory directory_;
  std::unique_ptr<RocksDbStore> store_;
};

TEST_F(Fetching, ASmallStoreLeavesAllInTheCache) {
  fill(kCacheBytes / 100);
  for (const int number : {10, 30, 150, 70, 90}) EXPECT_TRUE(stays_in_cache(number)) << number;
}

TEST_F(Fetching, ALargeStoreLeavesOnlyLargeObjectsInTheCache) {
  fill(kCacheBytes / 20);
  (void)stays_in_cache(10);
  EXPECT_FALSE(stays_in_cache(30));
  EXPECT_TRUE(stays_in_cache(150));
  EXPECT_TRUE(stays_in_cache(170));
}

TEST_F(Fetching, ALargeStoreLeavesInTheCacheThatAKeyIsAbsent) {
  fill(kCacheBytes / 20);
  store_->erase(Space::objects, key_of(30));
  ASSERT_TRUE(store_->write_step());
  ASSERT_TRUE(store_->flush());
  (void)stays_in_cache(10);
  ASSERT_TRUE(store_->is_slow(key_of(30)));
  fetch(30);
  EXPECT_FALSE(store_->is_slow(key_of(30)));
}

TEST_F(Fetching, I20WhatCannotBeReadIsNotHandedOverAsAbsent) {
  fill(100);
  const std::string table = find_file(directory_.path(), "", ".sst");
  write_file(table, Bytes(read_file(table).size(), '\0'));
  fetch(10);
  const auto read = store_->get(Space::objects, key_of(10));
  ASSERT_FALSE(read.has_value());
  EXPECT_EQ(read.error().code, ErrorCode::corruption);
}

TEST_F(Fetching, AGetSeesTheLastWriteWhateverOtherThreadsFetch) {
  fill(100);
  std::array<std::jthread, 2> fetchers;
  for (std::jthread& fetcher : fetchers) {
    fetcher = std::jthread([this](const std::stop_token& stop) {
      while (!stop.stop_requested()) store_->fetch(std::array{key_of(20), key_of(10)});
    });
  }
  for (int version = 0; version < 3000; ++version) {
    store_->put(Space::objects, key_of(10), std::to_string(version));
    ASSERT_TRUE(store_->write_step());
    for (int look = 0; look < 3; ++look) {
      if (look == 1) (void)store_->is_slow(key_of(10));
      if (look == 2) store_->expect(std::array{key_of(10), key_of(20)});
      ASSERT_EQ(store_->get(Space::objects, key_of(10))->value(), std::to_string(version));
    }
  }
}

}  // namespace
}  // namespace dynakv
