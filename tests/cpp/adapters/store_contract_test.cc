// One suite for every DurableStore: what the port's comments promise (protocol/storage/store.h).

#include <gtest/gtest.h>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/base/random.h"
#include "dynakv/protocol/storage/store_scan.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"

namespace dynakv {
namespace {

using Records = std::vector<std::pair<Bytes, Bytes>>;

class MemoryFixture {
 public:
  DurableStore& store() { return store_; }
  /// A memory store that is opened again is what was written.
  void reopen() { store_.drop_pending(); }

 private:
  MemoryStore store_;
};

template <bool kHasSlotMemtable>
class RocksDbFixture {
 public:
  RocksDbFixture() { reopen(); }
  DurableStore& store() { return *store_; }
  void reopen() {
    store_.reset();
    RocksDbOptions options = small_options(directory_.path());
    options.has_slot_memtable = kHasSlotMemtable;
    store_ = open_or_die(options);
  }

 private:
  TempDirectory directory_;
  std::unique_ptr<RocksDbStore> store_;
};

template <typename Fixture>
class StoreContract : public testing::Test {
 protected:
  DurableStore& store() { return fixture_.store(); }

  std::optional<Bytes> get(BytesView key, Space space = Space::objects) {
    const auto value = store().get(space, key);
    EXPECT_TRUE(value);
    return *value;
  }
  Records scan(BytesView first, BytesView last, ScanLimit limit = 100,
               Space space = Space::objects) {
    const auto records = store().scan(space, first, last, limit);
    EXPECT_TRUE(records);
    return records->records;
  }
  void put(BytesView key, BytesView value) { store().put(Space::objects, key, value); }
  void erase(BytesView key) { store().erase(Space::objects, key); }
  void write() { ASSERT_TRUE(store().write_step()); }
  void reopen() { fixture_.reopen(); }

 private:
  Fixture fixture_;
};

using Fixtures = testing::Types<MemoryFixture, RocksDbFixture<true>, RocksDbFixture<false>>;
TYPED_TEST_SUITE(StoreContract, Fixtures);

TYPED_TEST(StoreContract, FreshStoreIsEmptyAndHealthy) {
  EXPECT_EQ(this->get("a"), std::nullopt);
  EXPECT_EQ(this->scan("", ""), Records());
  EXPECT_FALSE(this->store().has_pending());
  EXPECT_EQ(this->store().condition(), StoreCondition::healthy);
  EXPECT_TRUE(this->store().write_step());
  EXPECT_TRUE(this->store().sync());
}

TYPED_TEST(StoreContract, ReadsSeeThePendingBatch) {
  this->put("a", "1");
  EXPECT_TRUE(this->store().has_pending());
  EXPECT_EQ(this->get("a"), "1");
  this->put("a", "2");
  EXPECT_EQ(this->get("a"), "2");
  this->erase("a");
  EXPECT_EQ(this->get("a"), std::nullopt);
  this->put("a", "3");
  this->write();
  EXPECT_FALSE(this->store().has_pending());
  EXPECT_EQ(this->get("a"), "3");
}

TYPED_TEST(StoreContract, EraseHidesAWrittenKey) {
  this->put("a", "1");
  this->write();
  this->erase("a");
  EXPECT_EQ(this->get("a"), std::nullopt);
  EXPECT_EQ(this->scan("", ""), Records());
  this->write();
  EXPECT_EQ(this->get("a"), std::nullopt);
  this->erase("never there");
  this->write();
}

TYPED_TEST(StoreContract, ABackwardScanMirrorsAForwardOne) {
  Random random(5);
  const auto any_key = [&] {
    // The first two bytes select a list of the memtable.
    return Bytes{static_cast<char>(random.below(3)), static_cast<char>(random.below(3) * 100)} +
           std::to_string(random.below(20));
  };
  for (int step = 0; step < 600; ++step) {
    random.chance(2, 3) ? this->put(any_key(), std::to_string(step)) : this->erase(any_key());
    if (random.chance(1, 10)) this->write();
    if (step % 200 == 100) this->reopen();
    const Bytes first = any_key();
    const Bytes last = any_key();
    if (first >= last) continue;
    Records expected = this->scan(first, last, 1000);
    std::ranges::reverse(expected);
    const std::size_t count = 1 + random.below(30);
    expected.resize(std::min(count, expected.size()));
    ASSERT_EQ(this->store().scan_backward(first, last, count)->records, expected) << step;
  }
}

TYPED_TEST(StoreContract, ScanMergesPendingAndWrittenInOrder) {
  for (const char* key : {"b", "d", "f", "h"}) this->put(key, "old");
  this->write();
  this->put("a", "new");
  this->put("d", "new");
  this->erase("f");
  this->put("g", "new");
  this->put("i", "new");
  const Records all{{"a", "new"}, {"b", "old"}, {"d", "new"},
                    {"g", "new"}, {"h", "old"}, {"i", "new"}};
  EXPECT_EQ(this->scan("", ""), all);
  EXPECT_EQ(this->scan("b", "h"), Records(all.begin() + 1, all.begin() + 4));
  EXPECT_EQ(this->scan("c", ""), Records(all.begin() + 2, all.end()));
  EXPECT_EQ(this->scan("", "", 3), Records(all.begin(), all.begin() + 3));
  EXPECT_EQ(this->scan("", "", 0), Records());
  EXPECT_EQ(this->scan("", "", {100, 8}), Records(all.begin(), all.begin() + 2));
  EXPECT_EQ(this->scan("", "", {100, 9}), Records(all.begin(), all.begin() + 3));
  EXPECT_EQ(this->scan("h", "b"), Records());
  this->write();
  EXPECT_EQ(this->scan("", ""), all);
}

TYPED_TEST(StoreContract, AScanSaysWhetherMoreFollowsWhateverBecomesOfItsRecords) {
  for (const char* key : {"a", "b", "c"}) this->put(key, "1234");
  for (int pass = 0; pass < 2; ++pass, this->write()) {
    for (const bool is_reversed : {false, true}) {
      const auto has_more = [&](ScanLimit limit) {
        auto found = is_reversed ? this->store().scan_backward("a", "z", limit)
                                 : this->store().scan(Space::objects, "a", "z", limit);
        found->records.clear();
        return found->has_more();
      };
      EXPECT_TRUE(has_more(2));
      EXPECT_TRUE(has_more({9, 10}));
      EXPECT_TRUE(has_more({9, 1}));
      EXPECT_FALSE(has_more(4));
      EXPECT_FALSE(has_more({9, 16}));
    }
  }
}

TYPED_TEST(StoreContract, ReopenSeesWrittenStepsAndNothingElse) {
  this->put("a", "1");
  this->store().put(Space::hints, "h", "1");
  this->write();
  this->put("a", "2");
  this->put("b", "2");
  this->reopen();
  EXPECT_FALSE(this->store().has_pending());
  EXPECT_EQ(this->get("a"), "1");
  EXPECT_EQ(this->get("b"), std::nullopt);
  EXPECT_EQ(this->get("h", Space::hints), "1");
}

TYPED_TEST(StoreContract, SpacesAreSeparate) {
  for (const Space space : {Space::objects, Space::hints, Space::node_state}) {
    this->store().put(space, "key", std::to_string(static_cast<int>(space)));
  }
  EXPECT_EQ(this->get("key", Space::hints), "1");
  this->write();
  this->store().erase(Space::hints, "key");
  EXPECT_EQ(this->scan("", "", 9, Space::hints), Records());
  this->write();
  EXPECT_EQ(this->get("key", Space::objects), "0");
  EXPECT_EQ(this->get("key", Space::hints), std::nullopt);
  EXPECT_EQ(this->get("key", Space::node_state), "2");
}

TYPED_TEST(StoreContract, KeysAndValuesAreAnyBytes) {
  const Bytes zero(1, '\0');
  const Bytes zeros(2, '\0');
  const Bytes high("\xff", 1);
  const Bytes mixed("a\0b\xff", 4);
  for (const Bytes& key : {high, zeros, mixed, zero}) this->put(key, key + key);
  const Records all{
      {zero, zero + zero}, {zeros, zeros + zeros}, {mixed, mixed + mixed}, {high, high + high}};
  EXPECT_EQ(this->scan("", ""), all);
  this->write();
  this->reopen();
  EXPECT_EQ(this->scan("", ""), all);
  EXPECT_EQ(this->get(zero), zero + zero);
  EXPECT_EQ(this->scan(zeros, high).size(), 2U);
}

TYPED_TEST(StoreContract, AnEmptyValueIsAValue) {
  this->put("a", "");
  EXPECT_EQ(this->get("a"), "");
  this->write();
  EXPECT_EQ(this->get("a"), "");
  EXPECT_EQ(this->scan("", ""), (Records{{"a", ""}}));
}

TYPED_TEST(StoreContract, TheLargestValueIsKept) {
  const Bytes value = Random(1).bytes(16 << 20);
  this->put("a", value);
  this->write();
  EXPECT_TRUE(this->get("a") == value);
  this->reopen();
  EXPECT_TRUE(this->get("a") == value);
}

TYPED_TEST(StoreContract, AgreesWithAMapOverManyRandomSteps) {
  Random random(7);
  std::map<Bytes, Bytes> model;
  const auto key = [&random] { return "k" + std::to_string(random.below(60)); };
  for (int step = 0; step < 2000; ++step) {
    for (std::uint64_t change = random.below(6); change > 0; --change) {
      const Bytes changed = key();
      if (random.chance(1, 3)) {
        this->erase(changed);
        model.erase(changed);
      } else {
        const Bytes value = random.bytes(random.below(40));
        this->put(changed, value);
        model[changed] = value;
      }
    }
    const Bytes read = key();
    const auto found = model.find(read);
    ASSERT_EQ(this->get(read),
              found == model.end() ? std::nullopt : std::optional<Bytes>(found->second));
    const Bytes first = key();
    const Bytes last = random.chance(1, 4) ? "" : key();
    const std::size_t count_max = random.below(20);
    Records expected;
    for (auto at = model.lower_bound(first); at != model.end() && expected.size() < count_max;
         ++at) {
      if (!last.empty() && at->first >= last) break;
      expected.push_back(*at);
    }
    ASSERT_EQ(this->scan(first, last, count_max), expected) << first << " to " << last;
    // What is read ahead changes no answer, whenever it is read.
    const std::array asked{key(), key(), key()};
    if (this->store().is_slow(asked[0]) || random.chance(1, 2)) this->store().fetch(asked);
    if (random.chance(1, 2)) {
      const Bytes begin = key();
      const Bytes middle = std::max(begin, key());
      const Bytes end = std::max(middle, key());
      this->store().read_ahead(reads_of_ranges(
          {{begin, middle}, {random.chance(1, 4) ? begin : middle, end}}, 1 + random.below(30)));
    }
    if (random.chance(1, 2)) this->store().finish_reads();
    if (random.chance(1, 2)) this->write();
    if (random.chance(1, 40)) {
      this->write();
      this->reopen();
    }
  }
}

TYPED_TEST(StoreContract, KnowsAboutHowLargeItsObjectsAre) {
  // Together less than half a memtable, or a flush would compress them meanwhile.
  constexpr std::size_t kBytes = 60'000;
  const std::uint64_t before = this->store().object_bytes();
  for (const char* key : {"a", "b"}) this->put(key, Bytes(kBytes, 'x'));
  this->write();
  EXPECT_GE(this->store().object_bytes(), before + 2 * kBytes);
  EXPECT_LT(this->store().object_bytes(), before + 3 * kBytes);
}

TEST(RocksDbStore, ScansTakeWhatWasReadAheadOnce) {
  const TempDirectory directory;
  const auto store = open_or_die(small_options(directory.path()));
  for (int i = 10; i < 90; ++i) store->put(Space::objects, std::to_string(i), Bytes(100, 'x'));
  ASSERT_TRUE(store->write_step());
  ASSERT_TRUE(store->flush());
  EXPECT_FALSE(store->has_reads());
  ASSERT_TRUE(store->read_ahead(reads_of_ranges({{"10", "20"}, {"30", "40"}}, 15)));
  EXPECT_TRUE(store->has_reads());
  store->finish_reads();
  EXPECT_FALSE(store->has_reads());
  store->put(Space::objects, "32", "changed");
  // From here on the table cannot be read.
  const std::string table = find_file(directory.path(), "", ".sst");
  write_file(table, Bytes(read_file(table).size(), '\0'));

  const auto scan = [&](BytesView first, BytesView last, std::size_t count_max) {
    return store->scan(Space::objects, first, last, count_max);
  };
  EXPECT_EQ(scan("10", "90", 4)->size(), 4u);
  EXPECT_EQ(scan("14", "20", 99)->size(), 6u);
  EXPECT_EQ(scan("30", "90", 2)->size(), 2u);
  EXPECT_EQ(scan("10", "20", 99).error().code, ErrorCode::corruption);
  EXPECT_EQ(scan("32", "40", 99).error().code, ErrorCode::corruption);
}

TEST(RocksDbStore, SaysWhichObjectsWaitForTheDisk) {
  const TempDirectory directory;
  auto store = open_or_die(small_options(directory.path()));
  store->put(Space::objects, "a", Bytes(100'000, 'v'));  // too large for PageCacheReader
  EXPECT_FALSE(store->is_slow("a")) << "it is in the pending step";
  ASSERT_TRUE(store->write_step());
  EXPECT_FALSE(store->is_slow("a")) << "it is in a memtable";
  ASSERT_TRUE(store->flush());
  store.reset();
  store = open_or_die(small_options(directory.path()));
  EXPECT_FALSE(store->is_slow("absent")) << "the filter says so";
  EXPECT_TRUE(store->is_slow("a"));
  store->fetch(std::array{Bytes("a")});
  EXPECT_FALSE(store->is_slow("a"));
  // What it found on the way is not an answer for later.
  store->put(Space::objects, "a", "new");
  ASSERT_TRUE(store->write_step());
  EXPECT_EQ(**store->get(Space::objects, "a"), "new");
}

TEST(MemoryStore, KeysAreInTheOrderOfTheirBytes) {
  Random random(1);
  for (int run = 0; run < 50'000; ++run) {
    Bytes a = random.bytes(random.below(12));
    Bytes b = random.chance(1, 2) ? random.bytes(random.below(12)) : a + random.bytes(1);
    if (random.chance(1, 4)) a = b.substr(0, 8) + a;
    ASSERT_EQ(BytesLess()(a, b), a < b);
    ASSERT_EQ(BytesLess()(b, a), b < a);
  }
}

TEST(MemoryStore, CountsTheBytesOfItsObjectsExactly) {
  MemoryStore store;
  const auto write = [&](Space space, BytesView key, BytesView value) {
    store.put(space, key, value);
    ASSERT_TRUE(store.write_step());
  };
  write(Space::objects, "a", "12345");
  write(Space::hints, "a", "12345");
  EXPECT_EQ(store.object_bytes(), 6u);
  write(Space::objects, "a", "1");
  EXPECT_EQ(store.object_bytes(), 2u);
  write(Space::objects, "b", "22");
  store.erase(Space::objects, "a");
  store.erase(Space::objects, "not there");
  ASSERT_TRUE(store.write_step());
  EXPECT_EQ(store.object_bytes(), 3u);
}

TEST(MemoryStore, AFailedStoreTakesNoMoreSteps) {
  MemoryStore store;
  store.put(Space::objects, "a", "1");
  store.set_condition(StoreCondition::failed);
  EXPECT_EQ(store.write_step().error().code, ErrorCode::storage);
  EXPECT_EQ(store.sync().error().code, ErrorCode::storage);
  EXPECT_TRUE(store.written(Space::objects).empty());
}

}  // namespace
}  // namespace dynakv
