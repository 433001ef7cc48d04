// The sampler finds frequent keys at a bounded cost.
#include "dynakv/node/observe/hot_keys.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv {
namespace {

TEST(HotKeys, FindsAFrequentKeyAmongManyByFewSamplesAndForgetsIt) {
  HotKeys keys(Random(1));
  Instant now = Instant{} + seconds(100);
  int sample_count = 0;
  for (int i = 0; i < 800'000; ++i, now = now + microseconds(10)) {
    if (!keys.samples()) continue;
    ++sample_count;
    keys.add(now, "b", i % 8 == 0 ? Bytes(4000, 'h') : std::to_string(i));
  }
  const std::vector<HotKey> found = keys.report(now);
  EXPECT_LT(sample_count, 8000);
  ASSERT_TRUE(!found.empty() && found.size() <= 2 * kHotKeyCountMax);
  EXPECT_EQ(found.front().key, Bytes(kHotKeyBytesMax, 'h'));
  EXPECT_NEAR(static_cast<double>(found.front().per_minute) / 60, 12'500, 2500);
  EXPECT_TRUE(keys.report(now + seconds(10)).empty());
}

}  // namespace
}  // namespace dynakv
