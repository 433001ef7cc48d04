// RocksDB must answer with our memtables as it does with its own.
#include "dynakv/adapters/rocksdb_memtable.h"

#include <rocksdb/db.h>

#include <thread>

#include "dynakv/base/random.h"
#include "dynakv/protocol/store_keys.h"
#include "tests/cpp/adapters/rocksdb_testing.h"
#include "tests/cpp/support/heap_in_use.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

struct MemtableDb {
  explicit MemtableDb(bool has_slot_lists) {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.allow_concurrent_memtable_write = false;
    if (has_slot_lists) options.memtable_factory = new_slot_memtable_factory();
    rocksdb::DB* opened = nullptr;
    EXPECT_TRUE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
    db.reset(opened);
  }

  Bytes get(const Bytes& key, const rocksdb::ReadOptions& options = {}) const {
    Bytes value;
    const rocksdb::Status status = db->Get(options, key, &value);
    return status.ok() ? value : status.ToString();
  }
  std::unique_ptr<rocksdb::Iterator> cursor(const rocksdb::ReadOptions& options = {}) const {
    return std::unique_ptr<rocksdb::Iterator>(db->NewIterator(options));
  }

  TempDirectory directory;
  std::unique_ptr<rocksdb::DB> db;
};

/// At the edges of lists and of their groups, too short to have a slot, behind the last one, and
/// with a length of two bytes.
Bytes draw_edge_key(Random& random) {
  constexpr BytesView kEdges("\x00\x01\x3f\x40\x7f\x80\xff", 7);
  Bytes key(random.below(4), '\0');
  for (char& byte : key) byte = kEdges[random.below(kEdges.size())];
  return random.chance(1, 10) ? key + Bytes(200, 'k') : key;
}

void walk_at_random(rocksdb::Iterator& cursor, Random& random, std::vector<Bytes>& answers) {
  const Bytes key = draw_edge_key(random);
  const std::uint64_t how = random.below(4);
  if (how == 0) cursor.SeekToFirst();
  if (how == 1) cursor.SeekToLast();
  if (how == 2) cursor.Seek(key);
  if (how == 3) cursor.SeekForPrev(key);
  for (int step = 0; step < 8 && cursor.Valid(); ++step) {
    answers.push_back(cursor.key().ToString() + "=" + cursor.value().ToString());
    random.chance(2, 3) ? cursor.Next() : cursor.Prev();
  }
  answers.push_back(cursor.status().ToString());
}

std::vector<Bytes> answers_of(const MemtableDb& store, Random random) {
  std::vector<Bytes> answers;
  std::vector<rocksdb::ReadOptions> moments(1);
  for (int i = 1; i <= 3000; ++i) {
    const rocksdb::ReadOptions moment = moments[random.below(moments.size())];
    answers.push_back(store.get(draw_edge_key(random), moment));
    walk_at_random(*store.cursor(moment), random, answers);
    const Bytes key = draw_edge_key(random);
    std::vector<Bytes> others(random.below(40));
    for (Bytes& other : others) other = draw_edge_key(random);
    const std::vector<BytesView> views(others.begin(), others.end());
    const AnnouncedKeys announced(views);
    const bool erases = random.chance(1, 4);
    EXPECT_TRUE(
        (erases ? store.db->Delete({}, key) : store.db->Put({}, key, std::to_string(i))).ok());
    if (i % 700 == 0) moments.emplace_back().snapshot = store.db->GetSnapshot();
    if (i == 2000) answers.push_back(store.db->Flush({}).ToString());
  }
  for (const auto& moment : moments) store.db->ReleaseSnapshot(moment.snapshot);
  return answers;
}

TEST(SlotMemtable, AnswersAsThatOfRocksDbDoes) {
  for (std::uint64_t round = 1; round <= 3; ++round) {
    const std::uint64_t seed = test::seed_from_environment().value_or(round);
    ASSERT_TRUE(answers_of(MemtableDb(true), Random(seed)) ==
                answers_of(MemtableDb(false), Random(seed)))
        << test::replay_command(seed, "dynakv_adapters_tests");
  }
}

TEST(SlotMemtable, ShowsReadersAllThatWasWrittenWhileMoreComes) {
  constexpr int kCount = 30'000;
  const MemtableDb store(true);
  // Half of them meet in one list; the others begin new lists all along.
  const auto key_at = [](int i) {
    const Bytes key = object_key({"b", std::to_string(i)});
    return i % 2 == 0 ? key : begin_of_slot(7) + key;
  };
  std::atomic<int> written = 0;
  const std::jthread writer([&] {
    for (; written < kCount; ++written) EXPECT_TRUE(store.db->Put({}, key_at(written), "v").ok());
  });
  for (int known = 0; known < kCount;) {
    known = written;
    for (int i = std::max(0, known - 300); i < known; ++i) ASSERT_EQ(store.get(key_at(i)), "v");
    std::vector<Bytes> keys;
    const auto cursor = store.cursor();
    for (cursor->SeekToFirst(); cursor->Valid(); cursor->Next()) {
      keys.push_back(cursor->key().ToString());
    }
    ASSERT_GE(std::ssize(keys), known);
    ASSERT_TRUE(std::is_sorted(keys.begin(), keys.end()));
  }
}

// RocksDB frees neither the iterator of a get nor one that it takes to be in its arena.
TEST(SlotMemtable, I23ReadsLeaveNoMemoryBehind) {
  constexpr std::size_t kReads = 20'000;
  const MemtableDb store(true);
  ASSERT_TRUE(store.db->Put({}, "key", "v").ok());
  const std::size_t before = heap_in_use();
  for (std::size_t i = 0; i < kReads; ++i) {
    ASSERT_EQ(store.get("key"), "v");
    store.cursor()->SeekToFirst();
  }
  EXPECT_LT(heap_in_use(), before + kReads * sizeof(void*));
}

}  // namespace
}  // namespace dynakv
