#include "dynakv/base/short_bytes.h"

#include <gtest/gtest.h>

#include "dynakv/base/random.h"

namespace dynakv {
namespace {

TEST(ShortBytes, HoldAnyBytesOfAnyLength) {
  Random random(1);
  ShortBytes used_again;
  for (int i = 0; i < 500; ++i) {
    const Bytes bytes = random.bytes(random.below(100));
    used_again.assign(bytes);
    EXPECT_EQ(BytesView(ShortBytes(used_again)), bytes);
  }
}

TEST(ShortBytes, AreCopiedAndMovedBetweenAllLengths) {
  constexpr std::size_t kEdge = ShortBytes::kInlineBytesMax;
  Random random(1);
  const std::size_t sizes[] = {0, 1, kEdge - 1, kEdge, kEdge + 1, 4096};
  for (const std::size_t old_size : sizes) {
    for (const std::size_t size : sizes) {
      const Bytes bytes = random.bytes(size);
      ShortBytes source(bytes);
      ShortBytes copy(random.bytes(old_size));
      ShortBytes moved(copy);
      copy = source;
      moved = std::move(source);
      source.assign("what comes next must not change the others");
      const ShortBytes& same = copy;
      copy = same;
      EXPECT_EQ(BytesView(copy), bytes);
      EXPECT_EQ(BytesView(moved), bytes);
      EXPECT_TRUE(copy == moved && copy == bytes && copy != source);
    }
  }
}

}  // namespace
}  // namespace dynakv
