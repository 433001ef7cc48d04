// The ring of segments. What stays and what goes is tested with its user (object_table_test.cc).
#include "dynakv/protocol/storage/recent_objects.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "dynakv/base/random.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

constexpr std::size_t kRecentItemBytesMax = 600;

RecentObject* set_recent(RecentObjects& objects, BytesView name, BytesView encoded) {
  const KeyRef key("b", name);
  return objects.set(objects.find(key), key, encoded, {});
}

/// Changes, uses and erases objects at random; whatever is still there must be the last version.
void churn_recent_objects(std::size_t bytes_max, Random random) {
  RecentObjects objects(bytes_max, kRecentItemBytesMax);
  std::map<Bytes, Bytes> expected;
  for (int step = 0; step < 5000; ++step) {
    const Bytes name = std::to_string(random.below(300));
    const Bytes store_key = object_key({"b", name});
    RecentObject* known = objects.find({"b", name});
    if (known != nullptr) {
      ASSERT_EQ(known->encoded(), expected.at(store_key));
    }
    if (known == nullptr || random.chance(1, 2)) {
      const std::size_t size = random.below(random.chance(1, 8) ? 700 : 60);
      const Bytes& encoded = expected[store_key] = random.bytes(size);
      const RecentObject* kept = set_recent(objects, name, encoded);
      ASSERT_EQ(kept, objects.find({"b", name}));
    } else if (random.chance(1, 4)) {
      objects.erase(known);
      expected.erase(store_key);
    } else {
      known->note_use();
    }
    ASSERT_LE(objects.bytes(), bytes_max);
  }
  std::size_t count = 0;
  std::set<std::uint32_t> slots;
  for (const auto& [store_key, encoded] : expected) slots.insert(slot_of_place(store_key));
  for (const std::uint32_t slot : slots) {
    for (const RecentObject* object : objects.all_of(static_cast<Slot>(slot))) {
      const auto last = expected.extract(Bytes(object->store_key()));
      ASSERT_TRUE(last && last.mapped() == object->encoded());
      ++count;
    }
  }
  ASSERT_EQ(count, objects.count());
}

TEST(RecentObjects, I23MoveWithoutHarmAndStayWithinTheirBound) {
  const std::uint64_t seed = test::seed_from_environment().value_or(1);
  for (const std::size_t bytes_max : {0u, 150u, 700u, 4000u, 30'000u, 1'000'000u}) {
    ASSERT_NO_FATAL_FAILURE(churn_recent_objects(bytes_max, Random(seed)))
        << bytes_max << " bytes; " << test::replay_command(seed);
  }
}

TEST(RecentObjects, OneInsertionDoesNotPassOverAllOfALargeCache) {
  std::vector<Bytes> evicted;
  RecentObjects objects(128U << 20, 64U << 10, [&evicted](RecentObject& object) {
    evicted.emplace_back(object.store_key());
  });
  const Bytes whole_segment(50'000, 'v');
  for (int i = 0; evicted.empty(); ++i) {
    set_recent(objects, std::to_string(i), whole_segment)->note_use();
  }
  EXPECT_EQ(evicted, std::vector{object_key({"b", "1024"})});
}

TEST(RecentObjects, HolesNeitherTakeMoreMemoryNorPushOthersOut) {
  RecentObjects objects(64u << 20, kRecentItemBytesMax);
  for (int i = 0; i < 1000; ++i) set_recent(objects, std::to_string(i), "never used again");
  const std::size_t before = objects.bytes();
  for (int i = 0; i < 20'000; ++i)
    set_recent(objects, "restless", Bytes(i % 2 == 0 ? 1 : 500, 'v'));
  EXPECT_LE(objects.bytes(), 2 * before);
  EXPECT_EQ(objects.count(), 1001u);
}

TEST(RecentObjects, FillMostOfTheirMemoryWhenSizesChange) {
  constexpr std::size_t kBytesMax = 1u << 20;
  RecentObjects objects(kBytesMax, kRecentItemBytesMax);
  int next = 0;
  for (const std::size_t size : {500u, 10u, 500u}) {
    for (int i = 0; i < 30'000; ++i) set_recent(objects, std::to_string(next++), Bytes(size, 'v'));
    // With its key, what is known of it, room to grow, and its part of the index.
    const std::size_t cost = size + size / 8 + 144;
    EXPECT_GT(objects.count() * cost, kBytesMax * 3 / 4) << size;
  }
}

}  // namespace
}  // namespace dynakv
