#include "dynakv/protocol/storage/pending_changes.h"

#include <gtest/gtest.h>

#include <map>

#include "dynakv/base/random.h"
#include "tests/cpp/support/heap_in_use.h"

namespace dynakv {
namespace {

using ChangesByKey = std::map<Bytes, std::optional<Bytes>>;

void expect_range(ChangeRange range, const ChangesByKey& twin, const Bytes& first,
                  const Bytes& last) {
  for (const auto& [key, value] : twin) {
    if (key < first || (!last.empty() && key >= last)) continue;
    ASSERT_FALSE(range.empty());
    ASSERT_EQ(range.front().key, key);
    ASSERT_EQ(range.front().record(), value);
    range.pop_front();
  }
  ASSERT_TRUE(range.empty());
}

TEST(PendingChanges, AnswerAsAMapDoesInSmallAndLargeSteps) {
  Random random(1);
  const auto some_key = [&] { return "key/" + std::to_string(random.below(3000)); };
  PendingChanges pending;
  for (int step = 0; step < 40; ++step) {
    std::map<Space, ChangesByKey> twins;
    const std::size_t count = step % 10 == 5 ? 8 * PendingChanges::kKeptCountMax : 150;
    for (std::size_t i = 0; i < count; ++i) {
      const Space space = kSpaces[random.below(kSpaces.size())];
      ChangesByKey& twin = twins[space];
      const Bytes key = some_key();
      const PendingChange* found = pending.find(space, key);
      ASSERT_EQ(found != nullptr, twin.contains(key));
      ASSERT_TRUE(found == nullptr || found->record() == twin[key]);
      twin[key] =
          random.chance(1, 4) ? std::nullopt : std::optional(random.bytes(random.below(40)));
      twin[key] ? pending.put(space, key, *twin[key]) : pending.erase(space, key);
      ASSERT_EQ(pending.all(space).size(), twin.size());
      if (!random.chance(1, 20)) continue;
      const Bytes last = random.chance(1, 3) ? Bytes() : some_key();
      ASSERT_NO_FATAL_FAILURE(expect_range(pending.range(space, key, last), twin, key, last));
    }
    ASSERT_FALSE(pending.is_empty());
    pending.clear();
    ASSERT_TRUE(pending.is_empty());
  }
}

TEST(PendingChanges, KeepNeitherLargeValuesNorManyForTheNextStepI23) {
  PendingChanges pending;
  const std::size_t before = heap_in_use();
  for (const std::size_t count : {10, 10'000}) {
    const Bytes value(10'000'000 / count, 'v');
    for (std::size_t i = 0; i < count; ++i) pending.put(Space::objects, std::to_string(i), value);
    pending.clear();
    EXPECT_LT(heap_in_use(), before + value.size() + 500'000) << count;
  }
}

}  // namespace
}  // namespace dynakv
