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

}  // namespace
}  // namespace dynakv
