#include "dynakv/adapters/memory/memory_records.h"

#include <gtest/gtest.h>

#include "dynakv/base/hash.h"
#include "dynakv/base/random.h"

namespace dynakv {
namespace {

TEST(MemoryRecords, AnswerAsAMapDoesAlsoAfterCopiesAndMoves) {
  Random random(1);
  MemoryRecords records;
  MemoryRecords::Map twin;
  for (int i = 0; i < 5000; ++i) {
    const Bytes key = std::to_string(random.below(50));
    const auto old = twin.contains(key) ? std::optional(twin[key]) : std::nullopt;
    const Bytes* found = records.find(key);
    ASSERT_EQ(found != nullptr ? std::optional(*found) : std::nullopt, old);
    const bool is_erased = random.chance(1, 4);
    const Bytes value = random.bytes(is_erased ? 0 : random.below(200));
    const PendingChange change{key, value, is_erased, hash64(key)};
    // A copy that still led to the records of its source would change those.
    MemoryRecords copy = records;
    if (random.chance(1, 2)) {
      copy.apply(change);
    } else {
      ASSERT_EQ(copy.exchange(key, change.record()), old);
    }
    ASSERT_EQ(records.map(), twin);
    records = std::move(copy);
    is_erased ? void(twin.erase(key)) : void(twin[key] = value);
    std::uint64_t bytes = 0;
    for (const auto& [name, record] : twin) bytes += name.size() + record.size();
    ASSERT_EQ(records.bytes(), bytes);
  }
}

TEST(MemoryRecords, ASmallValueDoesNotKeepTheMemoryOfALargeOneI23) {
  MemoryRecords records;
  records.apply({"k", Bytes(1'000'000, 'v'), false, hash64("k")});
  records.apply({"k", "small", false, hash64("k")});
  EXPECT_LT(records.find("k")->capacity(), 1000u);
}

}  // namespace
}  // namespace dynakv
