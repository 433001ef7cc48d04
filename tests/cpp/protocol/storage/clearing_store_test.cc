#include "dynakv/protocol/storage/clearing_store.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "dynakv/base/random.h"
#include "tests/cpp/support/damaged_store.h"

namespace dynakv::testing {
namespace {

class Clearing : public ::testing::Test {
 protected:
  using Records = std::vector<ScanLimit::Record>;

  Clearing() { restart(); }
  void restart() {
    if (store) store->end_step();
    store = std::make_unique<ClearingStore>(
        disk, ClearingStore::Callbacks{[this] { return std::vector{owner}; },
                                       [](Space, const ScanLimit::Record&) {}});
    EXPECT_TRUE(store->load());
  }
  Bytes key_in(Space space, const KeyRef& key) const {
    return space == Space::hints ? hint_key(owner, object_key(key)) : object_key(key);
  }
  static Records all_of(Store& from, Space space, std::size_t page_size) {
    Records all;
    for (Bytes next;;) {
      const ScanResult page = from.scan(space, next, {}, page_size).value();
      all.insert(all.end(), page.begin(), page.end());
      if (!page.has_more()) return all;
      next = page.next();
    }
  }
  void finish() {
    while (store->has_scheduled()) store->erase_some(1000);
    store->end_step();
  }

  const NodeId owner{1, 2};
  DamagedStore disk;
  std::unique_ptr<ClearingStore> store;
};

TEST_F(Clearing, ALargeCollectionIsErasedOverSeveralStepsBesideNewItems) {
  const Bytes keyspace = item_keyspace_of("b");
  const auto key_of_item = [&](int number) {
    const Bytes name = item_key("ann", std::to_string(10'000 + number));
    return object_key({keyspace, name});
  };
  for (int number = 0; number < 5000; ++number)
    disk.put(Space::objects, key_of_item(number), "old");
  store->clear(keyspace, LayoutVersion{2}, SlotSet().set(slot_of_place(key_of_item(0))));
  EXPECT_EQ(store->scan_backward(key_of_item(0), key_of_item(9999), 5)->records, Records());
  store->erase_some(100);
  store->put(Space::objects, key_of_item(4000), "new");
  EXPECT_GT(all_of(disk, Space::objects, 1000).size(), 2000U);
  const Records expected{{key_of_item(4000), "new"}};
  EXPECT_EQ(store->scan_backward(key_of_item(0), key_of_item(9999), 5)->records, expected);
  restart();
  EXPECT_EQ(all_of(*store, Space::objects, 10), expected);
  finish();
  EXPECT_EQ(all_of(disk, Space::objects, 10), expected);
}

TEST_F(Clearing, SlotsWithoutRecordsDoNotCountAgainstTheLimitOfRecords) {
  // A node that has not counted its objects yet schedules every slot.
  for (const Bytes name : {"ann", "bob"}) disk.put(Space::objects, object_key({"b", name}), "old");
  store->clear("b", LayoutVersion{2}, SlotSet().set());
  std::size_t steps = 0;
  for (; store->has_scheduled(); ++steps) store->erase_some(1);
  EXPECT_EQ(all_of(disk, Space::objects, 10), Records());
  EXPECT_GE(steps, kSlotCount / ClearingStore::kSlotsPerStep);
  EXPECT_LE(steps, kSlotCount / ClearingStore::kSlotsPerStep + 3);
}

TEST_F(Clearing, BehavesAsIfTheRecordsWereErasedAtOnce) {
  Random random(3);
  MemoryStore model;
  SlotSet slots;
  for (int key = 0; key < 40; ++key) slots.set(to_number(KeyRef("", std::to_string(key)).slot()));
  for (std::uint64_t step = 1; step <= 3000; ++step) {
    const Space space = random.chance(1, 2) ? Space::objects : Space::hints;
    const Bytes bucket(1 + random.below(3), 'b');
    const Bytes name = std::to_string(random.below(40));
    const Bytes key = key_in(space, {bucket, name});
    ASSERT_EQ(store->get(space, key).value(), model.get(space, key).value()) << step;
    store->put(space, key, std::to_string(step));
    model.put(space, key, std::to_string(step));
    if (random.chance(1, 10)) store->erase_some(2);
    if (random.chance(1, 100)) restart();
    if (step % 20 == 0) {
      ASSERT_EQ(all_of(*store, space, 1 + random.below(30)), all_of(model, space, 1000)) << step;
    }
    if (!random.chance(1, 80)) continue;
    store->clear(bucket, LayoutVersion{step}, slots);
    for (int each = 0; each < 40; ++each) {
      for (const Space in : {Space::objects, Space::hints}) {
        model.erase(in, key_in(in, {bucket, std::to_string(each)}));
      }
    }
  }
  finish();
  for (const Space space : kSpaces)
    EXPECT_EQ(all_of(disk, space, 1000), all_of(model, space, 1000));
}

TEST_F(Clearing, CorruptionNeitherRevealsOldRecordsNorHidesNewOnes) {
  const KeyRef key("b", "k");
  const Bytes fresh = object_key(key);
  const Bytes old = fresh + "old";
  const Bytes corrupt = fresh + "corrupt";
  const SlotSet slots = SlotSet().set(to_number(key.slot()));
  store->put(Space::objects, old, "old");
  store->put(Space::objects, corrupt, "damaged");
  store->clear("b", LayoutVersion{2}, slots);
  store->put(Space::objects, fresh, "first");
  restart();
  finish();
  EXPECT_EQ(store->pending().at("b").damaged, slots);
  EXPECT_EQ(store->get(Space::objects, old).value(), std::nullopt);
  EXPECT_EQ(store->get(Space::objects, fresh).value(), "first");

  store->clear("b", LayoutVersion{3}, slots);
  EXPECT_EQ(store->get(Space::objects, fresh).value(), std::nullopt);
  store->put(Space::objects, fresh, "second");
  disk.put(Space::objects, corrupt, "readable again");
  finish();
  EXPECT_EQ(all_of(disk, Space::objects, 10), (Records{{fresh, "second"}}));
  EXPECT_EQ(all_of(disk, Space::node_state, 10), Records{});
}

}  // namespace
}  // namespace dynakv::testing
