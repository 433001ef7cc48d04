#include "dynakv/node/disk/fetchers.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <numeric>
#include <vector>

#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

TEST(Fetchers, FetchEachObjectOnceAndSeveralAtATime) {
  constexpr int kThreads = 3;
  constexpr std::uint64_t kWishes = 500;
  std::atomic<int> at_once = 0;
  std::atomic<int> count = 0;
  std::atomic<int> notes = 0;
  const auto fetch = [&](std::span<const Bytes> keys) {
    EXPECT_LE(keys.size(), kFetchBatchCount);
    count += static_cast<int>(keys.size());
    // The first ones go on when all threads are here.
    ++at_once;
    EXPECT_TRUE(wait_until([&] { return at_once >= kThreads; }));
    return keys.size();
  };
  Fetchers fetchers(kThreads, fetch, [&] { ++notes; });
  for (std::uint64_t id = 1; id <= kWishes; ++id) fetchers.add({id, {"key"}});

  std::vector<std::uint64_t> ended;
  EXPECT_TRUE(fetchers.advance());
  EXPECT_TRUE(wait_until([&] {
    // The loop comes back only when it is woken.
    if (notes.exchange(0) == 0) return false;
    const auto more = fetchers.take_ended();
    ended.insert(ended.end(), more.begin(), more.end());
    EXPECT_TRUE(fetchers.advance());
    return ended.size() == kWishes;
  }));
  std::sort(ended.begin(), ended.end());
  std::vector<std::uint64_t> all(kWishes);
  std::iota(all.begin(), all.end(), 1);
  EXPECT_EQ(ended, all);
  EXPECT_EQ(count, static_cast<int>(kWishes));
}

TEST(Fetchers, TakeWhatWaitsTogetherAndLetLaterWishesGoPast) {
  std::atomic<bool> may_end = false;
  const auto fetch = [&](std::span<const Bytes> keys) {
    if (keys.front() != "slow") return keys.size();
    EXPECT_TRUE(std::ranges::equal(keys, std::vector<Bytes>{"slow", "a", "b"}));
    EXPECT_TRUE(wait_until([&] { return may_end.load(); }));
    return keys.size();
  };
  Fetchers fetchers(2, fetch, [] {});
  fetchers.add({1, {"slow", "a"}});
  fetchers.add({2, {"b"}});
  EXPECT_TRUE(fetchers.advance());
  fetchers.add({3, {"c"}});
  EXPECT_TRUE(fetchers.advance());
  std::vector<std::uint64_t> ended;
  const auto has_ended = [&] { return !(ended = fetchers.take_ended()).empty(); };
  EXPECT_TRUE(wait_until(has_ended));
  EXPECT_EQ(ended, std::vector<std::uint64_t>{3});
  may_end = true;
  EXPECT_TRUE(wait_until(has_ended));
  EXPECT_EQ(ended, (std::vector<std::uint64_t>{1, 2}));
}

TEST(Fetchers, TakeFewerAtATimeWhileObjectsAreLarge) {
  std::vector<std::size_t> counts;
  const auto fetch = [&](std::span<const Bytes> keys) {
    counts.push_back(keys.size());
    return counts.size() <= 2 ? keys.size() * kFetchBatchBytes / 2 : 0;
  };
  Fetchers fetchers(1, fetch, [] {});
  const std::uint64_t wishes = kFetchBatchCount + 10;
  for (std::uint64_t id = 1; id <= wishes; ++id) fetchers.add({id, {"key"}});
  EXPECT_TRUE(fetchers.advance());
  std::size_t ended = 0;
  ASSERT_TRUE(wait_until([&] { return (ended += fetchers.take_ended().size()) >= wishes; }));
  EXPECT_EQ(counts, (std::vector<std::size_t>{kFetchBatchCount, 2, 2, 6}));
}

}  // namespace
}  // namespace dynakv
