// The trees over a node's objects must always say what a scan of the objects would say (I18, B41).
#include "dynakv/protocol/storage/merkle_trees.h"

#include <gtest/gtest.h>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/samples.h"

namespace dynakv {
namespace {

constexpr NodeId kSelf{1, 1};
constexpr NodeId kOther{1, 2};

Layout layout_of_two() {
  std::vector<Member> members{{.id = kSelf, .name = "a"}, {.id = kOther, .name = "b"}};
  BucketProperties one_copy;
  one_copy.n = 1;
  one_copy.r = one_copy.w = QuorumSize::count(1);
  BucketProperties two;
  two.n = 2;
  return first_layout(members, two, {{"single", one_copy}}).value();
}

std::vector<Bytes> keys_of(Slot slot) {
  std::vector<Bytes> keys;
  for (int i = 0; keys.size() < 200; ++i) {
    if (slot_of(token_of_key(std::to_string(i))) == slot) keys.push_back(std::to_string(i));
  }
  return keys;
}

class Trees : public ::testing::Test {
 protected:
  Trees() {
    view_.adopt(layout_of_two());
    options_.cache_bytes = 2000;  // so that some of what changes is not in memory
    options_.cache_item_bytes_max = 300;
    objects_.emplace(ObjectTable::Needs{store_, actors_, incomplete_, trees_, tombstones_, options_,
                                        summaries_});
  }

  void write(Random& random) {
    const Bytes key = "k" + std::to_string(random.below(300));
    const KeyRef name(random.chance(1, 5) ? "single" : "default", key);
    Object object;
    const Bytes value(random.below(600), 'v');
    object.put({}, test::dot(1 + random.below(3), 1 + random.below(1000)), test::payload(value));
    if (random.chance(1, 2)) {
      ASSERT_TRUE(objects_->merge(name, ObjectKind::siblings, encode_object(object)));
    } else {
      ASSERT_TRUE(objects_->load_encoded(name));
      objects_->save(name, object, encode_object(object));
    }
    if (random.chance(1, 3)) {
      ASSERT_TRUE(store_.write_step());
    }
  }

  void save(const KeyRef& key, std::uint64_t event = 1) {
    Object object;
    object.put({}, test::dot(1, event), test::payload("v"));
    objects_->save(key, object, encode_object(object));
  }

  /// Gives the slot more keys than its one leaf is good for, and returns them.
  std::vector<Bytes> crowd(Slot slot) {
    trees_.begin_reading();
    while (!trees_.is_complete()) trees_.read_some(100);
    std::vector<Bytes> keys = keys_of(slot);
    for (const Bytes& key : keys) save({"default", key});
    return keys;
  }

  void expect_as_read_anew() {
    MerkleTrees fresh(store_, view_, summaries_);
    fresh.begin_reading();
    while (!fresh.is_complete()) fresh.read_some(1000);
    EXPECT_EQ(trees_.object_count(), fresh.object_count());
    // With itself, a node shares all it owns.
    for (const NodeId& other : {kOther, kSelf}) {
      const SharedObjects shared(view_, kSelf, other);
      for (std::uint32_t slot = 0; slot < kSlotCount; ++slot) {
        const TokenRange range = range_of(static_cast<Slot>(slot));
        ASSERT_EQ(trees_.digest_of(range, shared), fresh.digest_of(range, shared));
      }
      EXPECT_EQ(trees_.digest_of({}, shared), fresh.digest_of({}, shared));
    }
  }

  MemoryStore store_;
  ActorTable actors_{store_, Random(1)};
  IncompleteSlots incomplete_{store_};
  ClusterView view_;
  SummaryOptions summaries_;
  MerkleTrees trees_{store_, view_, summaries_};
  ReapOptions reaping_;
  TombstoneSlots tombstones_{store_, reaping_};
  ObjectTableOptions options_;
  std::optional<ObjectTable> objects_;
};

TEST_F(Trees, I18SayWhatAScanSaysWhateverIsWrittenWhileTheyAreRead) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    trees_.begin_reading();
    for (int i = 0; i < 200; ++i) {
      write(random);
      if (random.chance(1, 3)) trees_.read_some(1 + random.below(20));
    }
    while (!trees_.is_complete()) trees_.read_some(7);
    for (int i = 0; i < 50; ++i) write(random);
    expect_as_read_anew();
  }
}

TEST_F(Trees, StopGrowingWithACollection) {
  trees_.begin_reading();
  while (!trees_.is_complete()) trees_.read_some(100);
  int growth_count = 0;
  for (int i = 0; i < 5000; ++i) {
    save({item_keyspace_of("default"), item_key("p", std::to_string(i))});
    growth_count += trees_.can_grow() ? 1 : 0;
    while (trees_.can_grow()) trees_.grow_some(100);
  }
  EXPECT_EQ(growth_count, 1);
}

TEST_F(Trees, I18FollowAnObjectThatLeavesTheMemoryBetweenTwoChanges) {
  trees_.begin_reading();
  while (!trees_.is_complete()) trees_.read_some(100);
  const KeyRef key("default", "k");
  ASSERT_TRUE(objects_->load_encoded(key));
  save(key, 1);
  Object large;
  large.put({}, test::dot(1, 2), test::payload(Bytes(2 * options_.cache_item_bytes_max, 'v')));
  objects_->save(key, large, encode_object(large));
  save(key, 3);
  expect_as_read_anew();
}

TEST_F(Trees, I18FollowALargeObjectThatIsReplacedWithoutARead) {
  trees_.begin_reading();
  while (!trees_.is_complete()) trees_.read_some(100);
  const KeyRef key("default", "k");
  Object large;
  for (std::uint64_t event = 1; event <= 3; ++event) {
    large.put(Context(large.context()), test::dot(1, event), test::payload(Bytes(1000, 'v')));
    ASSERT_TRUE(objects_->merge(key, ObjectKind::siblings, encode_object(large)));
    ASSERT_TRUE(objects_->load_encoded({"default", "another"}));
  }
  expect_as_read_anew();
}

TEST_F(Trees, OfASlotThatGrowsAreReadAnewWithMoreLeaves) {
  const Slot slot{7};
  (void)crowd(slot);
  const SharedObjects shared(view_, kSelf, kOther);
  EXPECT_EQ(trees_.leaf_bits(slot, shared), 0);
  ASSERT_TRUE(trees_.can_grow());
  while (trees_.can_grow()) trees_.grow_some(10);
  ASSERT_EQ(trees_.leaf_bits(slot, shared), 3);
  expect_as_read_anew();

  // A visit sees the objects of the leaf, and no others.
  std::size_t seen = 0;
  for (std::uint32_t i = 0; i < 8; ++i) {
    const TokenRange leaf = range_of(slot).part(3, i);
    ASSERT_TRUE(trees_.visit(leaf, shared, [&](const MerkleTrees::Visited& object) {
      EXPECT_TRUE(leaf.contains(token_of_key(object.key)));
      ++seen;
      return true;
    }));
  }
  EXPECT_EQ(seen, 200u);
}

// Nodes used to compare nothing at all while any of their trees waited to grow.
TEST_F(Trees, I18StayInUseAndRightWhileTheyGrow) {
  const std::vector<Bytes> keys = crowd(Slot{7});
  Random random(1);
  do {
    ASSERT_TRUE(trees_.is_complete() && trees_.is_sure(Slot{7}));
    trees_.grow_some(10);
    for (int i = 0; i < 5; ++i) {
      const Bytes& name = keys[random.below(keys.size())];
      const KeyRef key(random.chance(1, 5) ? "single" : "default", name);
      save(key, 1 + random.below(1000));
      if (random.chance(1, 4)) objects_->erase(key);
    }
    expect_as_read_anew();
  } while (trees_.can_grow());
  EXPECT_EQ(trees_.leaf_bits(Slot{7}, {view_, kSelf, kOther}), 3);
}

TEST_F(Trees, ThatAreInDoubtDropWhatHasGrownSoFar) {
  const std::vector<Bytes> keys = crowd(Slot{7});
  (void)crowd(Slot{8});
  trees_.grow_some(150);
  for (const Bytes& key : keys) store_.erase(Space::objects, object_key({"default", key}));
  trees_.read_anew(Slot{7});
  while (!trees_.is_complete()) trees_.read_some(100);
  while (trees_.can_grow()) trees_.grow_some(100);
  expect_as_read_anew();
}

TEST_F(Trees, AreAsLargeAsTheOneBeforeSoThatAStartReadsOnce) {
  for (const Slot slot : {Slot{7}, Slot{9}}) (void)crowd(slot);
  trees_.read_all_anew();
  while (!trees_.is_complete()) trees_.read_some(64);
  EXPECT_EQ(trees_.leaf_bits(Slot{9}, {view_, kSelf, kOther}), 3);
  EXPECT_EQ(trees_.object_count(), 400u);
}

// B40: what only one of two nodes owns is no difference between them.
TEST_F(Trees, CompareOnlyWhatBothNodesOwn) {
  trees_.begin_reading();
  while (!trees_.is_complete()) trees_.read_some(100);
  const SharedObjects shared(view_, kSelf, kOther);
  Object object;
  object.put({}, test::dot(1, 1), test::payload("v"));
  objects_->save({"single", "k"}, object, encode_object(object));
  EXPECT_EQ(trees_.digest_of({}, shared), Hash128{});
  objects_->save({"default", "k"}, object, encode_object(object));
  EXPECT_NE(trees_.digest_of({}, shared), Hash128{});
}

}  // namespace
}  // namespace dynakv
