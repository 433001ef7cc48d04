#include "dynakv/protocol/storage/store_scan.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/damaged_store.h"

namespace dynakv {
namespace {

/// What the pages bring, and how many of them met damage.
std::pair<std::set<Bytes>, int> scan_all(Store& store, Space space, const Bytes& prefix,
                                         std::size_t count_max) {
  std::set<Bytes> found;
  int damaged = 0;
  Bytes next;
  for (int pages = 0; pages < 1000; ++pages) {
    const auto page = scan_round_damage(store, {space, prefix, next}, count_max);
    EXPECT_TRUE(page.has_value());
    EXPECT_LE(page->records.size(), count_max);
    for (const auto& [key, value] : page->records) EXPECT_TRUE(found.insert(key).second);
    damaged += page->has_damage ? 1 : 0;
    if (page->is_last) return {found, damaged};
    next = page->next;
  }
  ADD_FAILURE() << "it never ends";
  return {};
}

TEST(StoreScan, B47DamageHidesOnlyWhatIsBehindItInItsSlot) {
  for (const Space space : {Space::objects, Space::hints}) {
    const Bytes prefix = space == Space::hints ? hint_key({3, 4}, {}) : Bytes{};
    DamagedStore store;
    std::map<Bytes, Slot> sound;
    std::set<Slot> damaged;
    for (int i = 0; i < 200; ++i) {
      const Bytes key = "k" + std::to_string(i);
      const KeyRef ref("default", key);
      const Bytes stored = prefix + object_key(ref);
      const bool is_damaged = i % 20 == 0;
      store.put(space, stored, is_damaged ? "damaged" : "v");
      if (is_damaged) {
        damaged.insert(ref.slot());
      } else {
        sound[stored] = ref.slot();
      }
    }
    if (space == Space::hints) store.put(space, hint_key({3, 5}, "another owner's"), "damaged");
    std::set<Bytes> expected;
    for (const auto& [stored, slot] : sound) {
      if (!damaged.contains(slot)) expected.insert(stored);
    }
    for (const std::size_t count_max : {1, 7, 64, 1000}) {
      const auto [found, met] = scan_all(store, space, prefix, count_max);
      for (const Bytes& stored : expected) EXPECT_TRUE(found.contains(stored));
      EXPECT_EQ(met, static_cast<int>(damaged.size()));
    }
  }
}

// The search for the damage found none, and the page led to the end, past all that it did not hold.
TEST(StoreScan, B43AnErrorThatPassesHidesNothingWithoutAWord) {
  constexpr std::size_t kSound = 40;
  for (int failing = 1; failing < 60; ++failing) {
    DamagedStore store;
    for (std::uint32_t slot = 0; slot <= kSound; ++slot) {
      store.put(Space::objects, begin_of_slot(slot) + "k", slot == 21 ? "damaged" : "v");
    }
    store.failing_scan = failing;
    const auto [found, met] = scan_all(store, Space::objects, {}, 8);
    EXPECT_GE(found.size() + static_cast<std::size_t>(met), kSound + 1) << "scan " << failing;
  }
}

TEST(StoreScan, ManyDamagedSlotsInARowCostFewScansEach) {
  DamagedStore store;
  constexpr std::uint32_t kFirst = 100;
  constexpr std::uint32_t kEnd = 600;
  for (std::uint32_t slot = kFirst; slot < kEnd; ++slot) {
    store.put(Space::objects, begin_of_slot(slot) + "k", "damaged");
  }
  EXPECT_EQ(scan_all(store, Space::objects, {}, 8).second, static_cast<int>(kEnd - kFirst));
  EXPECT_LE(store.scan_count, 3 * static_cast<int>(kEnd - kFirst));
}

TEST(StoreScan, APageEndsWithTheRecordThatReachesItsBytes) {
  MemoryStore store;
  for (int i = 0; i < 20; ++i) {
    store.put(Space::objects, object_key({"default", std::to_string(i)}), Bytes(1000, 'x'));
  }
  Bytes next;
  std::size_t found = 0;
  for (int page = 1; page <= 10; ++page) {
    const auto scanned = scan_round_damage(store, {.first = next}, {100, 1500});
    ASSERT_TRUE(scanned.has_value());
    EXPECT_EQ(scanned->records.size(), 2u);
    EXPECT_FALSE(scanned->is_last);
    found += scanned->records.size();
    next = scanned->next;
  }
  EXPECT_EQ(found, 20u);
  EXPECT_TRUE(scan_round_damage(store, {.first = next}, {100, 1500})->is_last);
}

TEST(StoreScan, NothingIsFoundInAnEmptyStore) {
  DamagedStore store;
  EXPECT_TRUE(scan_all(store, Space::objects, {}, 8).first.empty());
  store.put(Space::objects, object_key({"default", "k"}), "damaged");
  EXPECT_EQ(scan_all(store, Space::objects, {}, 8).second, 1);
}

TEST(StoreScan, AStoreThatServesNoMoreIsAnError) {
  DamagedStore store;
  store.put(Space::objects, object_key({"default", "k"}), "damaged");
  store.set_condition(StoreCondition::failed);
  EXPECT_FALSE(scan_round_damage(store, {}, 8).has_value());
}

}  // namespace
}  // namespace dynakv
