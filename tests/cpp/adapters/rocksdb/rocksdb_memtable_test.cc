// RocksDB must answer with our memtables as it does with its own.
#include "dynakv/adapters/rocksdb/memtable/rocksdb_memtable.h"

#include <rocksdb/db.h>
#include <rocksdb/merge_operator.h>

#include <thread>

#include "dynakv/adapters/rocksdb/memtable/rocksdb_slot_lists.h"
#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/base/random.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"
#include "tests/cpp/support/heap_in_use.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv {
namespace {

/// With it, a get goes on to older entries of its key.
class Appender final : public rocksdb::MergeOperator {
  const char* Name() const override { return "Appender"; }
  bool FullMergeV2(const MergeOperationInput& in, MergeOperationOutput* out) const override {
    out->new_value = in.existing_value != nullptr ? in.existing_value->ToString() : "";
    for (const rocksdb::Slice& more : in.operand_list) out->new_value += more.ToString();
    return true;
  }
};

struct MemtableDb {
  /// `bytes`: what our memtable expects; with few, many keys share a chain of its index.
  explicit MemtableDb(bool has_slot_lists, std::size_t bytes = 1u << 20) {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.allow_concurrent_memtable_write = false;
    options.merge_operator = std::make_shared<Appender>();
    if (has_slot_lists) options.memtable_factory = new_slot_memtable_factory(bytes);
    EXPECT_TRUE(rocksdb::DB::Open(options, directory.path(), RocksDbOutPtr(db)).ok());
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
    const Bytes value = std::to_string(i);
    const rocksdb::Status written = random.chance(1, 4)   ? store.db->Delete({}, key)
                                    : random.chance(1, 4) ? store.db->Merge({}, key, value)
                                                          : store.db->Put({}, key, value);
    EXPECT_TRUE(written.ok());
    answers.push_back(store.get(key));  // no scan has linked it yet
    if (i % 700 == 0) moments.emplace_back().snapshot = store.db->GetSnapshot();
    if (i == 2000) answers.push_back(store.db->Flush({}).ToString());
  }
  for (const auto& moment : moments) store.db->ReleaseSnapshot(moment.snapshot);
  return answers;
}

TEST(SlotMemtable, AnswersAsThatOfRocksDbDoes) {
  for (std::uint64_t round = 1; round <= 3; ++round) {
    const std::uint64_t seed = test::seed_from_environment().value_or(round);
    const std::size_t bytes = kUsualEntryBytes << 6 * (round - 1);
    ASSERT_TRUE(answers_of(MemtableDb(true, bytes), Random(seed)) ==
                answers_of(MemtableDb(false), Random(seed)))
        << test::replay_command(seed);
  }
}

TEST(SlotMemtable, LosesNothingWhenMoreWaitsThanAQueueHolds) {
  const MemtableDb store(true);
  std::vector<Bytes> keys;
  for (std::size_t i = 0; i <= 2 * SlotLists::kQueueLength; ++i) {
    keys.push_back(begin_of_slot(7) + std::to_string(i));
    ASSERT_TRUE(store.db->Put({}, keys.back(), "v").ok());
  }
  std::sort(keys.begin(), keys.end());
  std::vector<Bytes> found;
  const auto cursor = store.cursor();
  for (cursor->SeekToFirst(); cursor->Valid() && found.size() <= keys.size(); cursor->Next()) {
    found.push_back(cursor->key().ToString());
  }
  EXPECT_TRUE(found == keys);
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
  const auto read = [&] {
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
  };
  // Both readers link what waits.
  const std::jthread other_reader(read);
  read();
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
