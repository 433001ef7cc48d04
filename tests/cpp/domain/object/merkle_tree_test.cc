#include "dynakv/domain/object/merkle_tree.h"

#include <gtest/gtest.h>

#include "dynakv/base/random.h"

namespace dynakv {
namespace {

Hash128 any_hash(Random& random) { return {random.next(), random.next()}; }

Token token_in(Slot slot, Random& random) {
  const TokenRange range = range_of(slot);
  return static_cast<Token>(to_number(range.first()) | (random.next() >> kSlotBits));
}

TEST(TokenRange, HasItsTokensAndNoOthers) {
  EXPECT_EQ(TokenRange{}.first(), Token{});
  EXPECT_EQ(to_number(TokenRange{}.last()), ~std::uint64_t{0});
  for (const std::uint32_t number : {0u, 1u, 77u, static_cast<std::uint32_t>(kSlotCount - 1)}) {
    const auto slot = static_cast<Slot>(number);
    const TokenRange range = range_of(slot);
    EXPECT_EQ(range.depth(), kSlotBits);
    EXPECT_EQ(slot_of(range.first()), slot);
    EXPECT_EQ(slot_of(range.last()), slot);
    EXPECT_TRUE(range.contains(range.first()) && range.contains(range.last()));
    EXPECT_EQ(range.contains(static_cast<Token>(to_number(range.last()) + 1)), false);
    EXPECT_EQ(range.part(3, 5).outer(3), range);
    EXPECT_EQ(range.part(1, 0).first(), range.first());
    EXPECT_EQ(range.part(1, 1).last(), range.last());
  }
}

TEST(SlotTree, DigestsDoNotDependOnTheOrderOrOnTheLeaves) {
  Random random(1);
  const auto slot = static_cast<Slot>(99);
  SlotTree small;
  SlotTree large = SlotTree::for_entries(1000);
  ASSERT_EQ(small.leaf_bits(), 0);
  ASSERT_EQ(large.leaf_bits(), 5);
  std::vector<std::pair<Token, Hash128>> entries;
  for (int i = 0; i < 100; ++i) entries.emplace_back(token_in(slot, random), any_hash(random));
  for (const auto& [token, entry] : entries) small.add(token, entry);
  std::reverse(entries.begin(), entries.end());
  for (const auto& [token, entry] : entries) large.add(token, entry);
  EXPECT_EQ(small.digest(), large.digest());

  // The leaves of any range give the digest of the range, and hold what lies in it.
  for (int bits = 0; bits <= large.leaf_bits(); ++bits) {
    Hash128 sum;
    for (std::uint32_t i = 0; i < std::uint32_t{1} << bits; ++i) {
      const TokenRange part = range_of(slot).part(bits, i);
      Hash128 expected;
      for (const auto& [token, entry] : entries) {
        if (part.contains(token)) expected ^= entry;
      }
      EXPECT_EQ(large.digest_of(part), expected);
      sum ^= expected;
    }
    EXPECT_EQ(sum, large.digest());
  }
}

TEST(SlotTree, AChangeTakesTheOldEntryOut) {
  Random random(2);
  const auto slot = static_cast<Slot>(3);
  const Token token = token_in(slot, random);
  const Hash128 before = any_hash(random);
  const Hash128 after = any_hash(random);
  SlotTree changed = SlotTree::for_entries(100);
  changed.add(token, before);
  changed.change(token, before, after);
  SlotTree made = SlotTree::for_entries(100);
  made.add(token, after);
  EXPECT_EQ(changed.digest(), made.digest());
  EXPECT_EQ(changed.digest_of(range_of(slot).part(1, 0)),
            made.digest_of(range_of(slot).part(1, 0)));
  EXPECT_EQ(changed.count(), 1u);
}

TEST(SlotTree, IsCrowdedWhenItsLeavesAreFarTooFew) {
  SlotTree tree;
  std::size_t count = 0;
  for (; !tree.is_crowded(); ++count) tree.add({}, {});
  EXPECT_EQ(count, 4 * SlotTree::kEntriesPerLeaf + 1);
  EXPECT_FALSE(SlotTree::for_entries(count).is_crowded());
  // However many entries a slot has, its leaves have numbers.
  EXPECT_EQ(SlotTree::for_entries(std::size_t{1} << 40).leaf_bits(), kLeafBitsMax);
}

}  // namespace
}  // namespace dynakv
