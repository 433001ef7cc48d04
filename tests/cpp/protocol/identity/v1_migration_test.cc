// The migration of a format 1 store, whose records are encoded here as release 8691680 did.
// tests/py/project/test_formats.py opens directories that the release itself wrote.
#include "dynakv/protocol/identity/v1_migration.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/v1_format.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/tombstone_slots.h"

#include "tests/cpp/support/damaged_store.h"

namespace dynakv {
namespace {

constexpr NodeId kV1Node{7, 8};
constexpr NodeId kV1HintOwner{1, 2};

Bytes v1_context(const std::vector<Dot>& entries, const std::vector<Dot>& isolated) {
  Bytes bytes;
  ByteWriter out(bytes);
  for (const auto* dots : {&entries, &isolated}) {
    out.varint(dots->size());
    for (const Dot& dot : *dots) {
      out.fixed(to_number(dot.actor));
      out.varint(dot.counter);
    }
  }
  return bytes;
}

Bytes v1_context(const Context& context) {
  std::vector<Dot> isolated;
  for (const DotRun& run : context.isolated()) {
    for (std::uint64_t i = run.first; i <= run.last; ++i) isolated.push_back({run.actor, i});
  }
  const auto& entries = context.vector().entries();
  return v1_context({entries.begin(), entries.end()}, isolated);
}

Bytes v1_object(const Object& object) {
  Bytes bytes{'\1', static_cast<char>(object.kind())};
  bytes += v1_context(object.context());
  ByteWriter out(bytes);
  out.varint(object.siblings().size());
  for (const auto& [dot, payload, deleted] : object.siblings()) {
    out.fixed(to_number(dot.actor));
    out.varint(dot.counter);
    out.fixed(static_cast<std::uint8_t>((deleted ? 1 : 0) | (payload.expires_at_ms ? 2 : 0)));
    out.fixed(payload.written_at.packed);
    if (payload.expires_at_ms) out.fixed(static_cast<std::uint64_t>(payload.expires_at_ms));
    out.fixed(payload.write_id);
    out.string(payload.content_type);
    out.string(payload.value);
  }
  return bytes;
}

Bytes v1_hint(BytesView object) {
  Bytes bytes;
  ByteWriter out(bytes);
  for (const std::uint64_t word : {5ul, 6ul, 0ul, 0ul, 1'795'000'000'000ul}) out.fixed(word);
  out.string(object);
  return bytes;
}

Bytes v1_identity(bool is_recovering) {
  Bytes bytes = "\2";
  ByteWriter out(bytes);
  for (const std::uint64_t word : {kV1Node.high, kV1Node.low}) out.fixed(word);
  for (const char* text : {"n1", "boot", "place"}) out.string(text);
  for (const std::uint64_t word : {2ul, 99ul}) out.fixed(word);  // incarnation, run
  out.raw("\1\1\1");  // stopped cleanly, synced its effects, had one earlier run
  for (const std::uint64_t word : {1ul, 98ul, 40ul, kV1Node.high, kV1Node.low, 0ul}) {
    out.fixed(word);
  }
  out.fixed(static_cast<std::uint8_t>(is_recovering));
  return bytes;
}

Context context_with_isolated_events() {
  Context context;
  context.advance({ActorId{1}, 3});
  for (const std::uint64_t counter : {5, 6, 7, 9}) context.add_isolated(Dot{ActorId{1}, counter});
  context.add_isolated(Dot{ActorId{2}, 10});
  return context;
}

enum class V1Sample { value, siblings, lww, tombstone, expiring, lww_tombstone, count };

Object v1_sample(V1Sample sample) {
  const bool is_lww = sample == V1Sample::lww || sample == V1Sample::lww_tombstone;
  Object object(is_lww ? ObjectKind::last_write_wins : ObjectKind::siblings);
  const std::int64_t expiry = sample == V1Sample::expiring ? 4'000'000'000'000 : 0;
  object.put({}, {ActorId{3}, 300}, Payload{"milk", "text/plain", {77}, expiry, 11});
  if (sample == V1Sample::siblings) {
    object.put(context_with_isolated_events(), {ActorId{4}, 1}, Payload{"tea", "", {78}, 0, 12});
  }
  if (sample == V1Sample::tombstone) object.remove(Context(object.context()));
  if (sample == V1Sample::lww_tombstone) object.put_deletion({ActorId{3}, 301}, {79}, 13);
  return object;
}

V1Sample v1_sample_of(int key) { return V1Sample{key % static_cast<int>(V1Sample::count)}; }

Bytes v1_key(int key) { return object_key({"default", std::to_string(key)}); }

/// Fails at its nth write or sync, as a crash would end it.
class CrashingStore final : public MemoryStore {
 public:
  CrashingStore(const MemoryStore& store, int operations_left)
      : MemoryStore(store), synced(store), operations_left_(operations_left) {}

  Status write_step() override {
    if (operations_left_-- == 0) return fail(ErrorCode::storage, "crashed");
    return MemoryStore::write_step();
  }
  Status sync() override {
    if (operations_left_-- == 0) return fail(ErrorCode::storage, "crashed");
    synced = *this;
    return {};
  }

  /// What a power loss leaves.
  MemoryStore synced;

 private:
  int operations_left_;
};

class V1MigrationTest : public ::testing::Test {
 protected:
  /// More than two batches.
  static constexpr int kObjectCount = 2100;

  V1MigrationTest() {
    for (int key = 0; key < kObjectCount; ++key) {
      store.put(Space::objects, v1_key(key), v1_object(v1_sample(v1_sample_of(key))));
    }
    store.put(Space::hints, hint_key(kV1HintOwner, v1_key(1)),
              v1_hint(v1_object(v1_sample(V1Sample::siblings))));
    store.put(Space::hints, hint_key(kV1HintOwner, v1_key(2)), v1_hint(""));
    write(Space::node_state, kIdentityKey, v1_identity(false));
  }

  void write(Space space, BytesView key, BytesView value) {
    store.put(space, key, value);
    ASSERT_TRUE(store.write_step().has_value());
  }

  static Status migrate(DurableStore& store) {
    return migrate_v1_store(store, {}, [](std::uint64_t, std::uint64_t) {});
  }

  static Bytes identity_of(Store& store) {
    return store.get(Space::node_state, kIdentityKey)->value_or("absent");
  }

  static bool have_equal_records(const MemoryStore& a, const MemoryStore& b) {
    return std::ranges::all_of(kSpaces, [&](Space s) { return a.written(s) == b.written(s); });
  }

  Identity started_identity() {
    Identity identity(store);
    NodeCoreOptions options;
    options.name = "n1";
    Random random(1);
    EXPECT_EQ(identity.start(options, {"boot", "place"}, random), PastLoss::none);
    return identity;
  }

  MemoryStore store;
};

TEST_F(V1MigrationTest, ObjectsGetTheBytesThatThisReleaseWrites) {
  std::pair<std::uint64_t, std::uint64_t> last;
  ASSERT_TRUE(migrate_v1_store(store, {}, [&](auto done, auto total) { last = {done, total}; }));
  EXPECT_EQ(last, std::pair(kObjectCount + 2ul, kObjectCount + 2ul));
  for (int key = 0; key < kObjectCount; ++key) {
    ASSERT_EQ(*store.get(Space::objects, v1_key(key)), encode_object(v1_sample(v1_sample_of(key))));
  }
}

TEST_F(V1MigrationTest, HintsAndMarkersAreKept) {
  ASSERT_TRUE(migrate(store));
  const HintOptions options;
  HintTable hints(store, Random(1), options);
  const Now now{Instant{0}, WallTime{1'800'000'000'000}};
  ASSERT_TRUE(hints.load(now, 1, true));
  const auto page = hints.page(kV1HintOwner, {}, 10);
  std::map<Bytes, Bytes> objects;
  for (const Hint& hint : page->hints) objects[hint.key] = hint.object;
  EXPECT_EQ(objects, (std::map<Bytes, Bytes>{{"1", encode_object(v1_sample(V1Sample::siblings))},
                                             {"2", ""}}));
  EXPECT_TRUE(hints.keep(now, kV1HintOwner, {"default", "new"}, v1_sample(V1Sample::value)));
}

TEST_F(V1MigrationTest, TheReaperLearnsOfTombstonesAndExpiringValues) {
  ASSERT_TRUE(migrate(store));
  const ReapOptions options;
  TombstoneSlots slots(store, options);
  ASSERT_TRUE(slots.load());
  for (int key = 0; key < kObjectCount; ++key) {
    if (v1_sample_of(key) < V1Sample::tombstone) continue;
    const Bytes stored_key = v1_key(key);
    const auto parts = parse_object_key(stored_key);
    if (!parts) FAIL() << key;
    const Slot slot = parts->slot;
    ASSERT_EQ(slots.next(to_number(slot)), slot) << key;
  }
}

TEST_F(V1MigrationTest, TheNodeKeepsItsIdentity) {
  ASSERT_TRUE(migrate(store));
  EXPECT_FALSE(is_v1_identity(identity_of(store)));
  const Identity identity = started_identity();
  EXPECT_EQ(identity.id(), kV1Node);
  EXPECT_EQ(identity.incarnation(), 3u);
  EXPECT_FALSE(identity.is_amnesic());
}

TEST_F(V1MigrationTest, AnUnfinishedRecoveryContinues) {
  write(Space::node_state, kIdentityKey, v1_identity(true));
  ASSERT_TRUE(migrate(store));
  EXPECT_TRUE(started_identity().incomplete().slots().all());
}

TEST_F(V1MigrationTest, ResumesAfterACrashAtAnyPoint) {
  write(Space::node_state, kIdentityKey, v1_identity(true));
  MemoryStore expected = store;
  ASSERT_TRUE(migrate(expected));
  for (int operations = 0;; ++operations) {
    CrashingStore crashing(store, operations);
    if (migrate(crashing)) {
      EXPECT_GT(operations, 6);
      EXPECT_TRUE(have_equal_records(crashing.synced, expected));
      break;
    }
    crashing.drop_pending();
    for (MemoryStore left : {static_cast<MemoryStore&>(crashing), crashing.synced}) {
      // The old release would take converted records for corrupt ones.
      const bool opens_in_old_release = identity_of(left).front() == '\2';
      EXPECT_EQ(opens_in_old_release, have_equal_records(left, store)) << operations;
      if (is_v1_identity(identity_of(left))) {
        ASSERT_TRUE(migrate(left));
      }
      EXPECT_TRUE(have_equal_records(left, expected)) << operations;
    }
  }
}

TEST_F(V1MigrationTest, ACorruptStoreIsRefusedUnchanged) {
  const Bytes object = v1_object(v1_sample(V1Sample::value));
  const Bytes last_key = object_place("z", Token{~std::uint64_t{0}});
  const std::vector<std::tuple<Space, Bytes, Bytes>> faults{
      {Space::objects, last_key, "damaged"},
      {Space::objects, last_key, object + "x"},
      {Space::objects, last_key, ""},
      {Space::objects, "\xff", object},
      {Space::hints, hint_key(kV1HintOwner, last_key), v1_hint(object.substr(0, 20))},
      {Space::hints, hint_key(kV1HintOwner, last_key), v1_hint(object) + "x"},
      {Space::node_state, Bytes(kIdentityKey), v1_identity(false) + "x"}};
  for (const auto& [space, key, value] : faults) {
    DamagedStore damaged(store);
    damaged.put(space, key, value);
    ASSERT_TRUE(damaged.write_step());
    const MemoryStore before = damaged;
    const Status migrated = migrate(damaged);
    ASSERT_FALSE(migrated) << printable(value);
    EXPECT_EQ(migrated.error().code, ErrorCode::corruption);
    EXPECT_TRUE(have_equal_records(damaged, before));
  }
}

Bytes token_of_version(std::uint8_t version, BytesView context) {
  Bytes token{'\xdc', static_cast<char>(version)};
  ByteWriter out(token);
  out.fixed(std::uint64_t{42});
  out.raw(context);
  out.fixed(crc32c(token));
  return token;
}

TEST(V1Context, ATokenOfTheOldReleaseHasTheSameEvents) {
  const Context context = context_with_isolated_events();
  EXPECT_EQ(decode_token(token_of_version(1, v1_context(context))), (ContextToken{context, 42}));
}

TEST(V1Context, ATokenOfANewerReleaseIsRefusedAsSuch) {
  const auto token = decode_token(token_of_version(4, v1_context({})));
  ASSERT_FALSE(token);
  EXPECT_NE(token.error().message.find("newer release"), std::string::npos);
}

TEST(V1Context, OnlyTheCanonicalFormIsAccepted) {
  constexpr ActorId kActor{1};
  const std::vector<std::vector<Dot>> wrong{{{kActor, 6}, {kActor, 5}},
                                            {{kActor, 5}, {kActor, 5}},
                                            {{kActor, 3}},
                                            {{kActor, 4}},
                                            {{kActor, ~std::uint64_t{0}}, {kActor, 0}}};
  for (const std::vector<Dot>& isolated : wrong) {
    EXPECT_FALSE(decode_token(token_of_version(1, v1_context({{kActor, 3}}, isolated))));
  }
  const Bytes whole = v1_object(v1_sample(V1Sample::siblings));
  for (std::size_t size = 1; size < whole.size(); ++size) {
    EXPECT_FALSE(upgrade_v1_object(whole.substr(0, size))) << size;
  }
}

}  // namespace
}  // namespace dynakv
