// Merkle trees and the census across restarts (I18): what a start loads must equal what it would
// compute from the objects.
#include "dynakv/protocol/storage/summary_keeper.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/samples.h"

namespace dynakv {
namespace {

constexpr NodeId kSummaryNode{1, 1};

/// One process on a store.
struct SummaryRun {
  SummaryRun(MemoryStore& disk, const ClusterView& layout, const ProtocolOptions& protocol)
      : store(disk), view(layout), options(protocol) {}

  void read_all() {
    while (!trees.is_complete()) trees.read_some(1000);
    while (census.has_work()) census.count_some(1000);
  }
  bool knows_all() const { return trees.is_complete() && census.uncounted().none(); }
  void end_step() {
    keeper.end_step();
    ASSERT_TRUE(store.write_step());
  }

  MemoryStore& store;
  const ClusterView& view;
  const ProtocolOptions& options;
  ActorTable actors{store, Random(1)};
  IncompleteSlots incomplete{store};
  TombstoneSlots tombstones{store, options.reaping};
  MerkleTrees trees{store, view, options.summaries};
  ObjectTable objects{
      {store, actors, incomplete, trees, tombstones, options.objects, options.summaries}};
  BucketCensus& census = objects.census();
  SummaryKeeper keeper{trees, census, options};
};

class SavedSummaries : public ::testing::Test {
 protected:
  SavedSummaries() {
    BucketProperties one_copy;
    one_copy.n = 1;
    one_copy.r = one_copy.w = QuorumSize::count(1);
    BucketProperties two;
    two.n = 2;
    const std::vector<Member> members{{.id = kSummaryNode, .name = "a"},
                                      {.id = {1, 2}, .name = "b"}};
    view.adopt(first_layout(members, two, {{"single", one_copy}}).value());
    options.summaries.object_count_min = 0;
    options.summaries.journal_bytes_min = 8192;
  }

  /// The last process ends without warning, and loses its open step.
  void restart() {
    store.drop_pending();
    run = std::make_unique<SummaryRun>(store, view, options);
    ++run_count;
    ASSERT_TRUE(run->keeper.load(run_count - 1, run_count));
    run->trees.begin_reading();
    run->census.begin();
    run->end_step();
  }
  void save_all() {
    run->read_all();
    run->keeper.stop();
    run->end_step();
  }
  void start_with(int write_count) {
    restart();
    save_all();
    for (int i = 0; i < write_count; ++i) write();
    run->end_step();
  }

  /// A put, a delete or an erasure.
  void write() {
    const Bytes name = "k" + std::to_string(random.below(300));
    // The items of one collection share a slot.
    const bool is_item = random.chance(1, 2);
    const Bytes bucket = is_item               ? item_keyspace_of("default")
                         : random.chance(1, 4) ? "single"
                                               : "default";
    const Bytes full_name = is_item ? item_key("partition", name) : name;
    const KeyRef key(bucket, full_name);
    ASSERT_TRUE(run->objects.load_encoded(key));
    if (random.chance(1, 6)) {
      if (!run->objects.load_encoded(key)->empty()) run->objects.erase(key);
      return;
    }
    Object object;
    object.put({}, test::dot(1, 1 + random.below(99)), test::payload(Bytes(random.below(99), 'v')));
    if (random.chance(1, 4)) object.put({}, test::dot(2, 1), test::payload("sibling"));
    if (random.chance(1, 5)) object.remove(object.context());
    run->objects.save(key, object, encode_object(object));
  }

  void expect_as_computed() {
    SummaryRun fresh(store, view, options);
    fresh.trees.begin_reading();
    fresh.census.begin();
    fresh.read_all();
    run->read_all();
    ASSERT_EQ(run->trees.object_count(), fresh.trees.object_count());
    ASSERT_EQ(run->census.total(), fresh.census.total());
    ASSERT_EQ(run->census.buckets().size(), fresh.census.buckets().size());
    for (const auto& [name, bucket] : fresh.census.buckets()) {
      ASSERT_EQ(run->census.buckets().at(name).slots, bucket.slots);
      ASSERT_EQ(run->census.buckets().at(name).counts, bucket.counts);
    }
    for (std::uint32_t number = 0; number < kSlotCount; ++number) {
      const auto slot = static_cast<Slot>(number);
      ASSERT_EQ(run->trees.sure_digests_of(slot), fresh.trees.sure_digests_of(slot));
    }
  }

  std::vector<Bytes> keys_with(const Bytes& prefix) const {
    std::vector<Bytes> keys;
    for (const auto& [key, value] : store.written(Space::node_state)) {
      if (key.starts_with(prefix)) keys.push_back(key);
    }
    return keys;
  }

  Random random{1};
  MemoryStore store;
  ClusterView view;
  ProtocolOptions options;
  std::uint64_t run_count = 0;
  std::unique_ptr<SummaryRun> run;
};

TEST_F(SavedSummaries, AStartAfterACrashReadsNoObject) {
  start_with(500);
  restart();
  EXPECT_TRUE(run->knows_all());
  EXPECT_GT(run->trees.object_count(), 100u);
  expect_as_computed();
}

TEST_F(SavedSummaries, MatchTheObjectsWheneverTheProcessEnds) {
  Now now;
  restart();
  int loaded_count = 0;
  for (int step = 0; step < 3000; ++step) {
    for (std::uint64_t i = random.below(5); i > 0; --i) write();
    const Slot slot = KeyRef("default", "k" + std::to_string(random.below(300))).slot();
    if (random.chance(1, 40)) run->trees.read_anew(slot);
    if (random.chance(1, 40)) run->census.recount(slot);
    if (random.chance(1, 700)) run->trees.read_all_anew();
    if (!run->trees.is_complete()) run->trees.read_some(40);
    if (run->census.has_work()) run->census.count_some(40);
    if (run->trees.can_grow() || run->trees.can_verify()) {
      ASSERT_EQ(run->trees.grow_some(40), std::nullopt) << "step " << step;
    }
    now.steady = now.steady + milliseconds(50);
    run->keeper.advance(now);
    if (random.chance(49, 50)) {
      run->end_step();
      continue;
    }
    restart();
    loaded_count += run->trees.journal().saved().any() ? 1 : 0;
    if (random.chance(1, 2)) {
      ASSERT_NO_FATAL_FAILURE(expect_as_computed()) << "step " << step;
    }
  }
  EXPECT_GT(loaded_count, 20);
}

TEST_F(SavedSummaries, KeepTheLeavesOfAGrownTree) {
  start_with(0);
  const Slot slot = KeyRef("default", "k").slot();
  std::vector<Bytes> names;
  for (int i = 0; names.size() < 140; ++i) {
    if (slot_of(token_of_key(std::to_string(i))) == slot) names.push_back(std::to_string(i));
  }
  const auto put_all = [&](std::uint64_t counter) {
    Object object;
    object.put({}, test::dot(1, counter), test::payload("v"));
    for (const Bytes& name : names) {
      run->objects.save({"default", name}, object, encode_object(object));
    }
  };
  const SharedObjects all(view, kSummaryNode, kSummaryNode);
  const auto leaves = [&] {
    std::vector<Hash128> digests;
    const int bits = run->trees.leaf_bits(slot, all);
    for (std::uint32_t i = 0; i < 1u << bits; ++i) {
      digests.push_back(run->trees.digest_of(range_of(slot).part(bits, i), all));
    }
    return digests;
  };
  options.summaries.journal_bytes_min = 64u << 20;
  put_all(1);
  while (run->trees.can_grow()) run->trees.grow_some(100);
  save_all();
  put_all(2);
  run->end_step();
  const std::vector<Hash128> before = leaves();
  ASSERT_EQ(before.size(), 4u);
  restart();
  EXPECT_EQ(leaves(), before);
}

TEST_F(SavedSummaries, TheJournalStaysBounded) {
  start_with(0);
  for (int step = 0; step < 5000; ++step) {
    write();
    run->end_step();
  }
  EXPECT_GT(keys_with("trees/log/").size(), 0u);
  EXPECT_LT(keys_with("trees/log/").size(), 500u);
  EXPECT_LT(keys_with("census/log/").size(), 500u);
}

TEST_F(SavedSummaries, ASmallStoreSavesNothing) {
  options.summaries.object_count_min = 1000;
  start_with(200);
  save_all();
  EXPECT_TRUE(keys_with("trees/").empty());
  EXPECT_TRUE(keys_with("census/").empty());

  options.summaries.object_bytes_min = 1000;
  save_all();
  restart();
  EXPECT_TRUE(run->knows_all());
}

// As an older release does, between a downgrade and the next upgrade.
TEST_F(SavedSummaries, AreDiscardedAfterARunThatDidNotMaintainThem) {
  start_with(300);
  options.summaries.is_on = false;
  start_with(300);
  options.summaries.is_on = true;
  for (int starts = 0; starts < 2; ++starts) {
    restart();
    EXPECT_TRUE(run->trees.journal().saved().none());
    EXPECT_TRUE(run->census.journal().saved().none());
  }
  expect_as_computed();
  save_all();
  restart();
  EXPECT_TRUE(run->knows_all());
  expect_as_computed();
}

TEST_F(SavedSummaries, AClearedBucketStaysOutOfTheCensus) {
  options.summaries.journal_bytes_min = 64u << 20;
  start_with(300);
  ASSERT_TRUE(run->census.buckets().contains("single"));
  run->census.forget("single");
  run->end_step();
  const BucketCounts total = run->census.total();
  restart();
  EXPECT_FALSE(run->census.buckets().contains("single"));
  EXPECT_EQ(run->census.total(), total);
}

TEST_F(SavedSummaries, AMissingOrMalformedRecordMakesTheStartReadTheObjects) {
  options.summaries.journal_bytes_min = 64u << 20;
  start_with(0);
  for (int step = 0; step < 50; ++step) {
    for (int i = 0; i < 5; ++i) write();
    run->end_step();
  }
  const MemoryStore intact = store;
  const std::uint64_t intact_run = run_count;
  for (const char* prefix : {"trees/log/", "trees/page/", "census/log/", "census/page/"}) {
    for (const std::size_t place : {0u, 1u, 2u}) {
      SCOPED_TRACE(prefix + std::to_string(place));
      store = intact;
      run_count = intact_run;
      const Bytes key = keys_with(prefix).at(place);
      if (place < 2) {
        store.erase(Space::node_state, key);
      } else {
        store.put(Space::node_state, key, store.written(Space::node_state).at(key) + "\xff");
      }
      ASSERT_TRUE(store.write_step());
      restart();
      EXPECT_FALSE(run->knows_all());
      expect_as_computed();
    }
  }
}

TEST_F(SavedSummaries, VerificationCorrectsATreeWhoseObjectsChangedBehindItsBack) {
  start_with(300);
  const Bytes lost = store.written(Space::objects).begin()->first;
  store.erase(Space::objects, lost);
  ASSERT_TRUE(store.write_step());
  restart();
  std::vector<std::uint32_t> wrong;
  while (run->trees.can_verify()) {
    if (const auto slot = run->trees.grow_some(100)) wrong.push_back(to_number(*slot));
  }
  ASSERT_EQ(wrong, std::vector{slot_of_place(lost)});
  run->census.recount(static_cast<Slot>(wrong.front()));
  run->end_step();
  restart();
  expect_as_computed();
}

}  // namespace
}  // namespace dynakv
