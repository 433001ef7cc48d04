// The objects of a node, and the memory of recent ones: it must never answer anything that the
// store would not.
#include "dynakv/protocol/storage/object_table.h"

#include <gtest/gtest.h>

#include <optional>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/base/random.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/resident_memory.h"
#include "tests/cpp/support/samples.h"

namespace dynakv::testing {
namespace {

/// Counts the reads, and fails them where a test says so.
class ObjectTableStore final : public Store {
 public:
  Result<std::optional<Bytes>> get(Space space, BytesView key) override {
    ++reads;
    if (error) return fail(*error);
    return memory.get(space, key);
  }
  void put(Space space, BytesView key, BytesView value) override { memory.put(space, key, value); }
  void erase(Space space, BytesView key) override { memory.erase(space, key); }
  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    if (scans_fail) return fail(ErrorCode::corruption, "planted");
    return memory.scan(space, first, last, limit);
  }
  bool is_slow(BytesView) override { return has_slow_objects; }
  StoreCondition condition() const override { return memory.condition(); }

  MemoryStore memory;
  int reads = 0;
  bool has_slow_objects = false;
  std::optional<Error> error;
  bool scans_fail = false;
};

class Objects : public ::testing::Test {
 protected:
  void start(std::size_t bytes, std::size_t item_bytes = 4096) {
    options.cache_bytes = bytes;
    options.cache_item_bytes_max = item_bytes;
    table.emplace(
        ObjectTable::Needs{store, actors, incomplete, trees, tombstones, options, summaries});
  }
  Bytes load(BytesView key) { return table->load_encoded({"b", key}).value(); }
  Result<Object> load_object(ObjectKind kind) {
    const KeyRef key("b", "k");
    ObjectTable::Place place = table->find(key);
    return table->decode(key, kind, table->view(place));
  }
  void save(BytesView key, BytesView encoded) { table->save({"b", key}, Object(), encoded); }
  /// What the store has, past the memory.
  std::optional<Bytes> stored(BytesView key) {
    return store.memory.get(Space::objects, object_key({"b", key})).value();
  }
  /// Whether the next load is answered without the store.
  bool is_remembered(BytesView key) {
    const int before = store.reads;
    load(key);
    return store.reads == before;
  }
  static Slot slot(BytesView key) { return slot_of(token_of_key(key)); }
  static Bytes object_with(const Bytes& value) {
    Object object;
    object.put(Context(), test::dot(1, 1), test::payload(value));
    return encode_object(object);
  }

  ObjectTableStore store;
  ActorTable actors{store, Random(1)};
  IncompleteSlots incomplete{store};
  ClusterView view;
  SummaryOptions summaries;
  MerkleTrees trees{store, view, summaries};
  ReapOptions reaping;
  TombstoneSlots tombstones{store, reaping};
  ObjectTableOptions options;
  std::optional<ObjectTable> table;
};

TEST_F(Objects, AKeyThatWasNeverWrittenIsEmptyAndNoError) {
  start(1 << 20);
  EXPECT_EQ(load("k"), "");
  const auto object = load_object(ObjectKind::last_write_wins);
  ASSERT_TRUE(object.has_value());
  EXPECT_TRUE(object->is_absent());
  EXPECT_EQ(object->kind(), ObjectKind::last_write_wins);
}

TEST_F(Objects, WhatIsSavedGoesToTheStoreAndIsReadFromMemory) {
  start(1 << 20);
  save("k", "one");
  EXPECT_EQ(stored("k"), "one");
  EXPECT_TRUE(is_remembered("k"));
  EXPECT_EQ(load("k"), "one");
  save("k", "the second");
  EXPECT_EQ(stored("k"), "the second");
  EXPECT_EQ(load("k"), "the second");
}

TEST_F(Objects, AReadFillsTheMemory) {
  start(1 << 20);
  store.memory.put(Space::objects, object_key({"b", "k"}), "stored");
  EXPECT_FALSE(is_remembered("k"));
  EXPECT_TRUE(is_remembered("k"));
  EXPECT_EQ(load("k"), "stored");
}

// What another machine writes for the key goes through save(), so it cannot be missed; a
// key that was absent is read again.
TEST_F(Objects, ThatAKeyIsAbsentIsNotRemembered) {
  start(1 << 20);
  EXPECT_FALSE(is_remembered("k"));
  EXPECT_FALSE(is_remembered("k"));
}

TEST_F(Objects, BucketsAreToldApart) {
  start(1 << 20);
  table->save({"b", "k"}, Object(), "one");
  table->save({"other", "k"}, Object(), "two");
  EXPECT_EQ(table->load_encoded({"b", "k"}).value(), "one");
  EXPECT_EQ(table->load_encoded({"other", "k"}).value(), "two");
}

TEST_F(Objects, LargeObjectsAreStoredAndNotRemembered) {
  start(1 << 20, 10);
  const Bytes large(11, 'v');
  save("k", large);
  EXPECT_FALSE(is_remembered("k"));
  EXPECT_EQ(load("k"), large);
  save("k", "small");
  EXPECT_TRUE(is_remembered("k"));
  // One that has grown leaves the memory; what is forgotten must not be the old value.
  save("k", large);
  EXPECT_FALSE(is_remembered("k"));
  EXPECT_EQ(load("k"), large);
}

TEST_F(Objects, AnObjectThatIsLargerThanTheWholeMemoryIsNotRemembered) {
  start(100);
  save("k", "v");
  EXPECT_FALSE(is_remembered("k"));
  EXPECT_EQ(load("k"), "v");
}

TEST_F(Objects, I23TheMemoryIsBounded) {
  start(2000);
  for (int i = 0; i < 100; ++i) save("key" + std::to_string(i), Bytes(100, 'v'));
  // The newest first: each miss takes the place of another.
  int remembered = 0;
  for (int i = 99; i >= 0; --i) remembered += is_remembered("key" + std::to_string(i)) ? 1 : 0;
  EXPECT_GT(remembered, 0);
  EXPECT_LT(remembered, 2000 / 200);
}

TEST_F(Objects, AnObjectThatGrowsInMemoryCountsWithItsNewSize) {
  start(1000);
  for (const char* key : {"a", "b", "c", "d"}) save(key, "v");
  save("a", Bytes(700, 'v'));
  int remembered = 0;
  for (const char* key : {"b", "c", "d"}) remembered += is_remembered(key) ? 1 : 0;
  EXPECT_LT(remembered, 3);
  EXPECT_EQ(load("a"), Bytes(700, 'v'));
}

// CLOCK: what was used since the hand's last visit gets a second chance.
/// Keeps nothing, so that all memory is the table's.
class NoStore final : public Store {
 public:
  Result<std::optional<Bytes>> get(Space, BytesView) override { return std::optional<Bytes>(); }
  void put(Space, BytesView, BytesView) override {}
  void erase(Space, BytesView) override {}
  Result<ScanResult> scan(Space, BytesView, BytesView, ScanLimit limit) override {
    return ScanResult(limit);
  }
  StoreCondition condition() const override { return StoreCondition::healthy; }
};

TEST(ObjectMemory, I23OfObjectsThatShrinkIsGivenBack) {
  NoStore nothing;
  ActorTable actors(nothing, Random(1));
  const ClusterView view;
  const SummaryOptions summaries;
  MerkleTrees trees(nothing, view, summaries);
  IncompleteSlots incomplete(nothing);
  ObjectTableOptions options;
  options.cache_bytes = 16u << 20;
  const ResidentGrowth growth;
  const ReapOptions reaping;
  TombstoneSlots tombstones(nothing, reaping);
  ObjectTable table({nothing, actors, incomplete, trees, tombstones, options, summaries});
  for (int i = 0; i < 100'000; ++i) {
    const Bytes key = std::to_string(i);
    table.save({"b", key}, Object(), Bytes(4000, 'x'));
    table.save({"b", key}, Object(), "small");
  }
  EXPECT_LT(growth.bytes(), 3 * options.cache_bytes);
}

TEST_F(Objects, WhatIsUsedStaysLongerThanWhatIsNot) {
  start(2000);
  save("used", "v");
  int kept = 0;
  for (int i = 0; i < 200; ++i) {
    kept += is_remembered("used") ? 1 : 0;
    save("once" + std::to_string(i), "v");
  }
  EXPECT_GT(kept, 190);
}

TEST_F(Objects, NewOnesTakeThePlacesOfOldOnesAndNotOfEachOther) {
  start(40'000);
  for (int i = 0; i < 1000; ++i) save("old" + std::to_string(i), "v");
  for (int i = 0; i < 50; ++i) save("new" + std::to_string(i), "v");
  int kept = 0;
  for (int i = 0; i < 50; ++i) kept += table->recent({"b", "new" + std::to_string(i)}) ? 1 : 0;
  EXPECT_GE(kept, 48);
}

// Several are asked for together, and all are needed when the answers come.
TEST_F(Objects, AtHandIsWhatNeedsNoDiskAndItStaysForAWhile) {
  start(4000);
  for (int i = 0; i < 100; ++i) save("k" + std::to_string(i), "v");
  for (int i = 8; i < 100; ++i) {
    if (RecentObject* object = table->recent({"b", "k" + std::to_string(i)})) object->note_use();
  }
  for (int i = 0; i < 8; ++i) {
    EXPECT_NE(table->at_hand({"b", "k" + std::to_string(i)}), nullptr) << i;
  }
  for (int i = 0; i < 8; ++i) {
    EXPECT_NE(table->recent({"b", "k" + std::to_string(i)}), nullptr) << i;
  }
  EXPECT_EQ(table->at_hand({"b", "absent"}), nullptr);
  store.has_slow_objects = true;
  const int before = store.reads;
  EXPECT_EQ(table->at_hand({"b", "k50"}), nullptr);
  EXPECT_EQ(store.reads, before);
}

// I20, B1: an error is never "not found", the slot's actor is not written under again, and what
// comes for the key takes the place of the damage.
TEST_F(Objects, I20ADamagedCopyIsAnErrorUntilItIsReplaced) {
  start(1 << 20);
  const Dot before = actors.next_dot(slot("k"));
  store.error = Error{ErrorCode::corruption, "planted"};
  const auto read = table->load_encoded({"b", "k"});
  ASSERT_FALSE(read.has_value());
  EXPECT_EQ(read.error().code, ErrorCode::corruption);
  EXPECT_TRUE(incomplete.contains(slot("k")));
  EXPECT_TRUE(table->merge({"b", "k"}, ObjectKind::siblings, object_with("v")));
  store.error.reset();
  EXPECT_EQ(load("k"), object_with("v"));
  EXPECT_NE(actors.next_dot(slot("k")).actor, before.actor);
}

// A read finds it in the middle of a recovery: what was merged there must come again (seed 501310).
TEST_F(Objects, I20DamageInAnIncompleteSlotIsALossToo) {
  start(1 << 20);
  incomplete.add(slot("k"));
  store.error = Error{ErrorCode::corruption, "planted"};
  EXPECT_FALSE(table->load_encoded({"b", "k"}).has_value());
  EXPECT_TRUE(incomplete.take_lost()[to_number(slot("k"))]);
}

// Nobody else has it, or it is an old version that only scans meet (seed 742178).
TEST_F(Objects, I15WhatARecoveryDidNotMendBeginsNoOther) {
  start(1 << 20);
  const auto scan_and_recover = [&] {
    table->note_damage(slot("k"));
    const bool is_begun = incomplete.contains(slot("k"));
    incomplete.remove(slot("k"));
    table->note_recovered(slot("k"));
    return is_begun;
  };
  EXPECT_TRUE(scan_and_recover());
  EXPECT_TRUE(scan_and_recover()) << "the first damage was mended, so this is another";
  store.scans_fail = true;
  EXPECT_TRUE(scan_and_recover());
  EXPECT_FALSE(scan_and_recover());
  store.error = Error{ErrorCode::corruption, "planted"};
  EXPECT_FALSE(table->load_encoded({"b", "k"}).has_value());
  EXPECT_TRUE(incomplete.contains(slot("k"))) << "a read knows what it lacks";
}

// A scan met it in a slot that lacked something already, behind where its recovery was (seed 1304).
TEST_F(Objects, I20DamageThatAScanMeetsDuringARecoveryIsLookedForAtItsEnd) {
  start(1 << 20);
  trees.begin_reading();
  while (!trees.is_complete()) trees.read_some(100);
  incomplete.add(slot("k"));
  store.scans_fail = true;
  table->note_damage(slot("k"));
  incomplete.remove(slot("k"));
  table->note_recovered(slot("k"));
  EXPECT_FALSE(trees.is_complete()) << "its tree must differ from those of owners that have it";
}

TEST_F(Objects, I20CorruptionThatAScanMeetsDuringARecoveryRestartsItOnce) {
  start(1 << 20);
  incomplete.add(slot("k"));
  table->note_damage(slot("k"));
  EXPECT_TRUE(incomplete.take_lost()[to_number(slot("k"))]);
  table->note_damage(slot("k"));
  EXPECT_FALSE(incomplete.has_lost());
}

// A hint that stood for a damaged copy was tried every second (seed 8960438).
TEST_F(Objects, I15ReadingADamagedObjectAgainDoesNotHoldUpItsRecovery) {
  start(1 << 20);
  const KeyRef key("b", "k");
  const auto read = [&] { return table->load_encoded(key).has_value(); };
  store.error = Error{ErrorCode::corruption, "planted"};
  EXPECT_FALSE(read());
  EXPECT_TRUE(incomplete.take_lost()[to_number(slot("k"))]);
  EXPECT_FALSE(read());
  EXPECT_FALSE(incomplete.has_lost()) << "its recovery has begun";
  EXPECT_FALSE(table->is_given_up(key));

  incomplete.remove(slot("k"));
  table->note_recovered(slot("k"));
  EXPECT_TRUE(table->is_given_up(key));
  EXPECT_FALSE(read());
  EXPECT_TRUE(incomplete.contains(slot("k"))) << "others may have got it since";
  table->save(key, Object(), object_with("v"));
  store.error.reset();
  EXPECT_TRUE(read());
  EXPECT_FALSE(table->is_given_up(key));
}

// The disk may answer again: nothing is lost yet.
TEST_F(Objects, AReadThatFailsForAnotherReasonReplacesNothing) {
  start(1 << 20);
  store.error = Error{ErrorCode::storage, "planted"};
  EXPECT_FALSE(table->merge({"b", "k"}, ObjectKind::siblings, object_with("v")));
  EXPECT_FALSE(incomplete.contains(slot("k")));
}

TEST_F(Objects, B1AMalformedObjectIsDamageAndRetiresTheActor) {
  start(1 << 20);
  const Dot before = actors.next_dot(slot("k"));
  save("k", "no object");
  EXPECT_TRUE(load_object(ObjectKind::siblings)->is_absent());
  EXPECT_TRUE(incomplete.contains(slot("k")));
  const Dot after = actors.next_dot(slot("k"));
  EXPECT_NE(after.actor, before.actor);
  // Damage that is found in the store, not in memory, is the same.
  start(0);
  EXPECT_TRUE(load_object(ObjectKind::siblings)->is_absent());
  EXPECT_NE(actors.next_dot(slot("k")).actor, after.actor);
}

TEST_F(Objects, AnObjectOfAnotherConflictPolicyIsLoadedAsItIs) {
  start(1 << 20);
  save("k", object_with("v"));
  EXPECT_TRUE(load_object(ObjectKind::siblings).has_value());
  EXPECT_EQ(load_object(ObjectKind::last_write_wins).value().kind(), ObjectKind::siblings);
}

TEST_F(Objects, AMergeOfSetsIsTheirJoin) {
  start(1u << 20);
  // Each of three members was never seen, is present, or was removed.
  const auto set_of = [](int state) {
    Context context;
    std::vector<Sibling> entries;
    for (std::uint64_t actor = 1; actor <= 3; ++actor, state /= 3) {
      const Dot dot{static_cast<ActorId>(actor), 1};
      if (state % 3 != 0) context.advance(dot);
      const Bytes entry = encode_entry({.kind = EntryKind::member, .name = std::to_string(actor)});
      if (state % 3 == 1) entries.push_back({dot, {entry}});
    }
    return Object::from_parts(ObjectKind::crdt, context, entries).value();
  };
  for (int pair = 1; pair < 27 * 27; ++pair) {
    const Bytes key = std::to_string(pair);
    Object joined(ObjectKind::crdt);
    for (const int state : {pair / 27, pair % 27}) {
      ASSERT_TRUE(table->merge({"b", key}, ObjectKind::crdt, encode_object(set_of(state))));
      joined.join(set_of(state));
    }
    EXPECT_EQ(load(key), encode_object(joined)) << pair;
  }
}

TEST_F(Objects, ADamagedSlotLeavesTheActorsOfOthersAlone) {
  start(1 << 20);
  ASSERT_NE(slot("k"), slot("other"));
  const Dot before = actors.next_dot(slot("other"));
  store.error = Error{ErrorCode::storage, "planted"};
  EXPECT_FALSE(table->load_encoded({"b", "k"}).has_value());
  EXPECT_EQ(actors.next_dot(slot("other")), (Dot{before.actor, before.counter + 1}));
}

// Invariant 1 against the store itself, with a memory so small that entries come and go.
TEST_F(Objects, TheMemoryNeverAnswersAnythingThatTheStoreWouldNot) {
  start(1500, 300);
  Random random(7);
  for (int i = 0; i < 20'000; ++i) {
    const Bytes key = "k" + std::to_string(random.below(40));
    if (random.chance(1, 3)) save(key, random.bytes(1 + random.below(400)));
    if (random.chance(1, 100)) {
      ASSERT_TRUE(store.memory.write_step().has_value());
    }
    ASSERT_EQ(load(key), stored(key).value_or(Bytes())) << key << " after " << i;
  }
}

TEST_F(Objects, NoVersionIsThatOfAnotherObjectThanTheStoredOne) {
  start(8000, 700);
  Random random(7);
  int known_count = 0;
  for (std::uint64_t event = 1; event < 20'000; ++event) {
    const Bytes name = std::to_string(random.below(30));
    const KeyRef key("b", name);
    const auto old = stored(name);
    Object object = old && random.chance(9, 10) ? decode_object(*old).value() : Object();
    object.put(Context(object.context()), test::dot(1 + random.below(3), event),
               test::payload(Bytes(random.below(1000), 'v')));
    const Bytes encoded = encode_object(object);
    switch (random.below(5)) {
      case 0:
        table->erase(key);
        break;
      case 1:
        (void)load(name);
        break;
      case 2:
        table->save(key, object, encoded);
        break;
      case 3:
        ASSERT_TRUE(table->merge(key, ObjectKind::siblings, encoded));
        break;
      default:
        ASSERT_TRUE(table->merge_cold(key, ObjectKind::siblings, encoded));
    }
    const auto version = table->version_of(key);
    if (!version) continue;
    ++known_count;
    const Object now = decode_object(stored(name).value()).value();
    ASSERT_EQ(table->digest(key).value(), digest_of_object(stored(name).value())) << event;
    ASSERT_EQ(version->context, now.context()) << event;
    ASSERT_EQ(now.siblings().size(), 1u);
    ASSERT_EQ(version->sibling->dot, now.siblings().front().dot);
  }
  EXPECT_GT(known_count, 1000);
}

TEST_F(Objects, ALargeOneThatMustMakeRoomLeavesItsVersion) {
  start(100'000);
  const KeyRef first("b", "0");
  save(first.key, object_with(Bytes(2000, 'v')));
  EXPECT_FALSE(table->has_version_of(first));
  for (int i = 1; i < 100; ++i) save(std::to_string(i), object_with(Bytes(2000, 'v')));
  EXPECT_TRUE(table->has_version_of(first));
  EXPECT_FALSE(is_remembered(first.key));
  EXPECT_FALSE(table->has_version_of(first)) << "a put in memory would leave it behind";
}

TEST_F(Objects, I20DamageInASlotEndsItsVersions) {
  start(1 << 20);
  save("k", object_with(Bytes(5000, 'v')));
  EXPECT_TRUE(table->version_of({"b", "k"}));
  table->note_damage(slot("k"));
  EXPECT_FALSE(table->version_of({"b", "k"}));
}

TEST(ObjectKey, TheLastBucketOfASlotEndsWhereTheNextSlotBegins) {
  for (const std::uint32_t slot : {0u, 255u, 16'383u}) {
    EXPECT_EQ(end_of_bucket(Bytes(255, '\xff'), static_cast<Slot>(slot)), begin_of_slot(slot + 1));
  }
}

// Memory relies on this where the hashes of two keys are equal.
TEST(ObjectKey, IsThatOfOneBucketAndKeyOnly) {
  const std::vector<KeyRef> keys = {{"a", "bc"}, {"ab", "c"}, {"a", "c"}, {"b", "c"}, {"a", "b"}};
  for (const KeyRef& one : keys) {
    for (const KeyRef& other : keys) {
      EXPECT_EQ(is_object_key_of(one, object_key(other)), &one == &other);
    }
  }
}

}  // namespace
}  // namespace dynakv::testing
