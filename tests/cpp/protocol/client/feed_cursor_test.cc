#include "dynakv/protocol/client/feed/feed_cursor.h"

#include <gtest/gtest.h>

#include "dynakv/base/random.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

FeedCursor drawn_cursor(Random& random) {
  const auto number = [&] { return random.next() >> random.below(64); };
  FeedCursor cursor{.cluster = {random.next(), random.next()},
                    .bucket = "b",
                    .since = static_cast<LayoutVersion>(random.below(1000)),
                    .layout = static_cast<LayoutVersion>(random.below(1000)),
                    .departures = number(),
                    .lost = random.below(5)};
  if (random.chance(1, 2)) {
    cursor.scan = {ScanPosition::Stage::items, Bytes(random.below(50), '\xff'), item_key("a", "b")};
  }
  for (std::uint64_t left = random.below(50); left > 0; --left) {
    cursor.positions[{random.next(), random.next()}] = {random.next() | 1U, number(),
                                                        random.chance(1, 2), random.chance(1, 2),
                                                        random.chance(1, 2)};
  }
  return cursor;
}

TEST(FeedCursor, SurvivesItsEncodingAndNoChangeOfIt) {
  const auto chosen = test::seed_from_environment();
  for (std::uint64_t seed = chosen.value_or(1); seed <= chosen.value_or(500); ++seed) {
    SCOPED_TRACE(test::replay_command(seed));
    Random random(seed);
    const FeedCursor cursor = drawn_cursor(random);
    Bytes bytes = encode_cursor(cursor);
    EXPECT_TRUE(decode_cursor(bytes, "b") == cursor);
    EXPECT_FALSE(decode_cursor(bytes.substr(0, random.below(bytes.size())), "b"));
    char& changed = bytes[random.below(bytes.size())];
    changed = static_cast<char>(changed + random.between(1, 255));
    EXPECT_FALSE(decode_cursor(bytes, "b"));
  }
}

}  // namespace
}  // namespace dynakv
