#include "dynakv/base/spare_blocks.h"

#include <gtest/gtest.h>

#include <thread>

#include "dynakv/base/random.h"

namespace dynakv {
namespace {

TEST(SpareBlocks, AreUsedAgainOnlyForTheirVerySize) {
  SpareBlocks spare;
  void* block = ::operator new(40);
  spare.give(block, 40);
  EXPECT_EQ(spare.take(39), nullptr);
  EXPECT_EQ(spare.take(41), nullptr);
  EXPECT_EQ(spare.take(40), block);
  EXPECT_EQ(spare.take(40), nullptr);
  EXPECT_EQ(spare.bytes(), 0u);
  ::operator delete(block);
}

TEST(SpareBlocks, AreNeitherTinyNorLarge) {
  SpareBlocks spare;
  for (const std::size_t size : {sizeof(void*) - 1, SpareBlocks::kBlockBytesMax + 1}) {
    spare.give(::operator new(size), size);
    EXPECT_EQ(spare.bytes(), 0u);
    EXPECT_EQ(spare.take(size), nullptr);
  }
}

// As at a client's loop, which frees what other threads have allocated.
TEST(SpareBlocks, I23ThatNobodyTakesAreBounded) {
  SpareBlocks spare;
  constexpr std::size_t kSize = SpareBlocks::kBlockBytesMax;
  for (std::size_t given = 0; given < 3 * SpareBlocks::kBytesMax; given += kSize) {
    spare.give(::operator new(kSize), kSize);
    ASSERT_LE(spare.bytes(), SpareBlocks::kBytesMax);
  }
}

#ifdef DYNAKV_WRAPS_NEW
TEST(SpareBlocks, ServeTheThreadThatUsesThemWhileItDoes) {
  SpareBlocks spare;
  Random random(1);
  (void)random.bytes(1000);
  EXPECT_EQ(spare.bytes(), 0u);
  Bytes outliving;
  {
    const SpareBlocks::Use use(spare);
    std::thread([&] { (void)random.bytes(1000); }).join();
    EXPECT_LT(spare.bytes(), 1000u);
    (void)random.bytes(1000);
    EXPECT_GE(spare.bytes(), 1000u);
    outliving = random.bytes(1000);
    EXPECT_LT(spare.bytes(), 1000u);
  }
  Bytes().swap(outliving);
  EXPECT_LT(spare.bytes(), 1000u);
}
#endif

}  // namespace
}  // namespace dynakv
