#include "dynakv/protocol/storage/bucket_census.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "dynakv/base/random.h"
#include "dynakv/protocol/repair/census_taker.h"
#include "dynakv/protocol/requests/scans/scan_replica.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/damaged_store.h"

namespace dynakv::testing {
namespace {

class Census : public ::testing::Test {
 protected:
  using Counts = std::map<Bytes, BucketCounts>;

  /// No values make a tombstone.
  static Object object_with(std::uint64_t value_count, std::size_t value_bytes = 1) {
    Object object;
    for (std::uint64_t i = 1; i <= value_count + 1; ++i) {
      object.put({}, {static_cast<ActorId>(i), 1}, {.value = Bytes(value_bytes, 'v')});
      if (i == 1) object.remove(Context(object.context()));
    }
    return object;
  }
  void save(const Bytes& bucket, const Bytes& key, const Object& object) {
    table.save({bucket, key}, object, encode_object(object));
  }
  void finish_counting() {
    while (census.has_work()) census.count_some(100);
  }
  Counts counted() const {
    Counts counts;
    for (const auto& [name, bucket] : census.buckets()) counts[name] = bucket.counts;
    return counts;
  }
  Counts stored() {
    Counts counts;
    const auto records = store.scan(Space::objects, {}, {}, 1u << 20);
    for (const auto& [store_key, encoded] : *records) {
      const ObjectKeyParts parts = parse_object_key(store_key).value_or(ObjectKeyParts{});
      const std::size_t values = decode_object(encoded)->live_count();
      counts[Bytes(parts.bucket)] += {values > 0 ? 1u : 0u, parts.key.size() + encoded.size(),
                                      values == 0 ? 1u : 0u, values > 1 ? 1u : 0u};
    }
    return counts;
  }
  /// Lists everything, and returns the number of store scans that it took.
  int scans_to_list(const Bytes& bucket, std::size_t expected) {
    const ScanOptions scan_options;
    const Identity identity(store);
    const ClusterView no_layout;
    IndexReplica entries({identity, no_layout, store, table.indexes(), scan_options, {}});
    ScanReplica replica(identity, store, table, entries, scan_options);
    store.scan_count = 0;
    const auto page = replica.make_page({}, {{}, {bucket, {}, begin_of_slot(0), 256}, kSlotCount});
    EXPECT_EQ(page->names.size(), expected);
    EXPECT_EQ(slot_of_place(page->next), kSlotCount);
    return store.scan_count;
  }

  DamagedStore store;
  ActorTable actors{store, Random(1)};
  IncompleteSlots incomplete{store};
  ClusterView view;
  SummaryOptions summaries;
  MerkleTrees trees{store, view, summaries};
  ReapOptions reaping;
  TombstoneSlots tombstones{store, reaping};
  /// Small, so that old objects come from the cache, the version map and the store.
  ObjectTableOptions options{.cache_bytes = 64u << 10};
  ObjectTable table{{store, actors, incomplete, trees, tombstones, options, summaries}};
  BucketCensus& census = table.census();
};

TEST_F(Census, CountsEqualTheStoreWhateverChangesDuringTheCount) {
  Random random(7);
  for (int step = 0; step < 6000; ++step) {
    if (step == 1000) census.begin();
    if (step > 1000 && step % 10 == 0) census.count_some(3);
    const Bytes bucket = "b" + std::to_string(random.below(3));
    const Bytes key = std::to_string(random.below(300));
    if (random.chance(1, 3)) (void)table.load_encoded({bucket, key});
    if (step > 1000 && random.chance(1, 200)) census.recount(KeyRef(bucket, key).slot());
    if (random.chance(1, 5)) {
      table.erase({bucket, key});
    } else {
      const std::size_t bytes = random.below(6000);
      save(bucket, key, object_with(random.below(3), bytes));
    }
  }
  finish_counting();
  EXPECT_TRUE(census.uncounted().none());
  EXPECT_EQ(counted(), stored());
}

TEST_F(Census, ASlotWithACorruptRecordStaysUncounted) {
  save("b", "good", object_with(1));
  const KeyRef bad("b", "bad");
  store.put(Space::objects, object_key(bad), "damaged");
  census.begin();
  finish_counting();
  EXPECT_EQ(census.uncounted(), SlotSet().set(to_number(bad.slot())));
  EXPECT_EQ(census.total().keys, 1u);
  EXPECT_EQ(census.has_objects_of("other"), std::nullopt);
}

TEST_F(Census, ACorruptRecordThatItMeetsIsFetchedAgain) {
  const KeyRef bad("b", "bad");
  store.put(Space::objects, object_key(bad), "damaged");
  CensusTaker taker(table);
  Outbox out;
  ASSERT_TRUE(taker.start({}, out));
  while (census.has_work()) taker.handle_timer({}, {}, out);
  EXPECT_TRUE(incomplete.contains(bad.slot()));
}

TEST_F(Census, ScansSkipTheSlotsOfOtherBuckets) {
  census.begin();
  finish_counting();
  for (int i = 0; i < 50; ++i) save("small", "s" + std::to_string(i), object_with(1));
  for (int i = 0; i < 5000; ++i) save("large", std::to_string(i), object_with(1));
  EXPECT_LE(scans_to_list("small", 50), 100);
  EXPECT_LE(scans_to_list("", 2), 10);
  EXPECT_EQ(scans_to_list("absent", 0), 0);
}

}  // namespace
}  // namespace dynakv::testing
