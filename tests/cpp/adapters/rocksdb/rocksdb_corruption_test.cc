// Damaged files (R): whatever byte is flipped, wherever a file ends, a read gives the right value
// or an error, and an open gives a store or a typed refusal (I20, B43).

#include <gtest/gtest.h>

#include <functional>

#include "dynakv/base/random.h"
#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

constexpr int kKeys = 400;
constexpr int kLevel0Tables = 4;  // so many make RocksDB merge them into the level below

Bytes key_of(int i) { return "key" + std::to_string(1000 + i); }
Bytes value_of(int i) { return "value of " + std::to_string(i) + Bytes(60, 'v'); }

void write_keys(RocksDbStore& store, int first, int last) {
  for (int i = first; i < last; ++i) {
    store.put(Space::objects, key_of(i), value_of(i));
    ASSERT_TRUE(store.write_step());
  }
}

class RocksDbCorruption : public testing::Test {
 protected:
  RocksDbOptions options(const char* boot_id = "boot 1") {
    RocksDbOptions result = small_options(directory_.path());
    result.boot_id = boot_id;
    return result;
  }
  /// Keeps the directory as it is now; every damage starts from it.
  void keep() { copy(directory_.path(), kept_.path()); }
  void restore() { copy(kept_.path(), directory_.path()); }
  std::string file(const char* begin, const char* end) {
    return find_file(directory_.path(), begin, end);
  }
  std::vector<std::string> tables_in_order() { return find_files(directory_.path(), "", ".sst"); }
  void change(const std::string& path, const std::function<void(Bytes&)>& damage) {
    Bytes content = read_file(path);
    damage(content);
    write_file(path, content);
  }
  /// Reads every key and returns how many were refused. Never a wrong value; absent only from
  /// `absent_from` on, and then all that follow.
  int refused(RocksDbStore& store, int absent_from) {
    int count = 0;
    bool absent = false;
    for (int i = 0; i < kKeys; ++i) {
      const auto value = store.get(Space::objects, key_of(i));
      if (!value) {
        EXPECT_EQ(value.error().code, ErrorCode::corruption) << value.error().message;
        ++count;
      } else if (!*value) {
        absent = true;
        EXPECT_GE(i, absent_from) << "lost";
      } else {
        EXPECT_FALSE(absent) << "a hole before " << i;
        EXPECT_EQ(**value, value_of(i));
      }
    }
    const auto scanned = store.scan(Space::objects, "", "", kKeys);
    if (scanned) {
      EXPECT_GE(scanned->size(), static_cast<std::size_t>(absent_from));
    } else {
      EXPECT_EQ(scanned.error().code, ErrorCode::corruption);
      EXPECT_GT(count, 0);
    }
    return count;
  }
  /// Opens and reads; true when the damage was noticed anywhere.
  bool noticed(int absent_from = kKeys, const char* boot_id = "boot 1") {
    const auto store = RocksDbStore::open(options(boot_id));
    if (store) return refused(**store, absent_from) > 0;
    EXPECT_EQ(store.error().code, ErrorCode::corruption) << store.error().message;
    EXPECT_NE(store.error().message.find("rejoin"), std::string::npos) << store.error().message;
    return true;
  }
  /// The keys in `tables` tables of one level below the youngest, one after the other.
  void write_level(int tables) {
    const auto store = open_or_die(options());
    for (int table = 0; table < tables; ++table) {
      // Each of the youngest spans all keys of the table, so that they are merged, not moved.
      for (int part = 0; part < kLevel0Tables; ++part) {
        for (int i = kKeys * table / tables; i < kKeys * (table + 1) / tables; ++i) {
          if (i % kLevel0Tables == part) store->put(Space::objects, key_of(i), value_of(i));
        }
        ASSERT_TRUE(store->write_step());
        ASSERT_TRUE(store->flush());
      }
      const auto is_merged = [&] { return tables_in_order().size() == std::size_t(table) + 1; };
      ASSERT_TRUE(wait_until(is_merged)) << tables_in_order().size() << " tables";
    }
  }
  void write_table() {
    const auto store = open_or_die(options());
    write_keys(*store, 0, kKeys);
    ASSERT_TRUE(store->flush());
  }

  TempDirectory directory_;
  Random random_{5};

 private:
  static void copy(const std::string& from, const std::string& to) {
    for (const auto& entry : std::filesystem::directory_iterator(to)) {
      std::filesystem::remove_all(entry.path());
    }
    std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
  }

  TempDirectory kept_;
};

TEST_F(RocksDbCorruption, AFlippedByteOfATableIsNeverAWrongValueNorAbsence) {
  write_table();
  keep();
  const std::string table = file("", ".sst");
  const std::size_t size = std::filesystem::file_size(table);
  int noticed_count = 0;
  for (int round = 0; round < 150; ++round) {
    const std::size_t at = round < 60 ? size - 1 - round : random_.below(size);
    change(table, [&](Bytes& bytes) { bytes[at] ^= static_cast<char>(1 << random_.below(8)); });
    noticed_count += noticed() ? 1 : 0;
    ASSERT_FALSE(HasFailure()) << "byte " << at << " of " << size;
    restore();
  }
  EXPECT_GT(noticed_count, 80);
}

/// A table loses its end while the store is open, at so many tenths of its size.
class RocksDbShortTable : public RocksDbCorruption, public testing::WithParamInterface<int> {
 protected:
  void SetUp() override {
    write_table();
    RocksDbOptions with_env = options();
    with_env.env = &env_;
    store_ = open_or_die(with_env);
    const std::string table = file("", ".sst");
    const auto tenths = static_cast<std::size_t>(GetParam());
    std::filesystem::resize_file(table, std::filesystem::file_size(table) * tenths / 10);
  }

  FaultyEnv env_;  // does not rest after a failed compaction
  std::unique_ptr<RocksDbStore> store_;
};

TEST_P(RocksDbShortTable, B43AScanThatReadsAheadFails) {
  const auto scan = [](Scanner& scanner) { return scanner.scan(Space::objects, "a", "z", kKeys); };
  ASSERT_TRUE(store_->read_ahead({.rehearse = scan, .is_sequential = true}));
  store_->finish_reads();
  const auto scanned = scan(*store_);
  ASSERT_FALSE(scanned);
  EXPECT_EQ(scanned.error().code, ErrorCode::corruption);
}

TEST_P(RocksDbShortTable, B43ACompactionFails) {
  // A key in the middle. Newer versions of the first one would lie wholly before the table, and
  // RocksDB would move all of them to the level below without reading any.
  for (int table = 0; table < kLevel0Tables; ++table) {
    store_->put(Space::objects, key_of(kKeys / 2), value_of(kKeys / 2));
    if (!store_->write_step() || !store_->flush()) break;
  }
  ASSERT_TRUE(wait_until([&] { return store_->gauges().at("store_background_errors") > 0; }));
  EXPECT_EQ(store_->corrupt_files().size(), 1u);
  EXPECT_EQ(store_->condition(), StoreCondition::healthy);
  EXPECT_GT(refused(*store_, kKeys), 0);
}

INSTANTIATE_TEST_SUITE_P(At, RocksDbShortTable, testing::Values(0, 1, 3, 5, 7));

// RocksDB 7.8.3 loses the error of a table's first block when an iterator comes from the table
// before it in the same level (rocksdb#11782): the table's keys read as absent (seed 9010103).
TEST_F(RocksDbCorruption, AScanDoesNotPassOverADamagedTableAmongOthersOfItsLevel) {
  ASSERT_NO_FATAL_FAILURE(write_level(3));
  keep();
  for (const std::string& table : tables_in_order()) {
    change(table, [](Bytes& bytes) { bytes[10] ^= 1; });  // in the first block
    const auto store = open_or_die(options());
    EXPECT_GT(refused(*store, kKeys), 0) << table;
    for (int first = 0; first < kKeys; first += 7) {
      const auto scanned = store->scan(Space::objects, key_of(first), "", kKeys);
      EXPECT_TRUE(!scanned || scanned->size() == static_cast<std::size_t>(kKeys - first))
          << table << " from " << first;
    }
    restore();
  }
}

TEST_F(RocksDbCorruption, ACompactionDoesNotPassOverADamagedTable) {
  ASSERT_NO_FATAL_FAILURE(write_level(3));
  keep();
  for (const std::string& table : tables_in_order()) {
    change(table, [](Bytes& bytes) { bytes[10] ^= 1; });
    {
      FaultyEnv env;  // does not rest after a failed compaction
      RocksDbOptions with_env = options();
      with_env.env = &env;
      const auto store = open_or_die(with_env);
      const auto is_refused = [&] { return store->gauges().at("store_background_errors") > 0; };
      for (int round = 0; round < kLevel0Tables && !is_refused(); ++round) {
        // Each overlaps all three tables and leaves them most of their keys.
        for (int i = 0; i < kKeys; i += 50) store->put(Space::objects, key_of(i), value_of(i));
        if (!store->write_step() || !store->flush()) break;
      }
      EXPECT_TRUE(wait_until(is_refused)) << table;
    }
    EXPECT_TRUE(noticed()) << table;
    restore();
  }
}

TEST_F(RocksDbCorruption, MissingAndTruncatedFilesAreRefused) {
  write_table();
  keep();
  for (const auto& [begin, end] : {std::pair("", ".sst"), std::pair("CURRENT", ""),
                                   std::pair("MANIFEST-", ""), std::pair("DYNAKV-MARK", "")}) {
    std::filesystem::remove(file(begin, end));
    EXPECT_TRUE(noticed()) << begin << end << " removed";
    restore();
    for (const int part : {0, 1, 2, 3}) {
      change(file(begin, end), [&](Bytes& bytes) { bytes.resize(bytes.size() * part / 4); });
      EXPECT_TRUE(noticed()) << begin << end << " cut to " << part << "/4";
      restore();
    }
  }
  EXPECT_FALSE(noticed());
}

TEST_F(RocksDbCorruption, AFlippedByteOfTheBookkeepingIsRefusedOrHarmless) {
  write_table();
  keep();
  for (const char* name : {"CURRENT", "MANIFEST-", "DYNAKV-MARK"}) {
    for (int round = 0; round < 30; ++round) {
      change(file(name, ""), [&](Bytes& bytes) {
        bytes[random_.below(bytes.size())] ^= static_cast<char>(1 << random_.below(8));
      });
      (void)noticed();
      ASSERT_FALSE(HasFailure()) << name << ", round " << round;
      restore();
    }
  }
}

TEST_F(RocksDbCorruption, AManifestThatForgotATableIsNoticed) {
  std::size_t before = 0;
  {
    const auto store = open_or_die(options());
    write_keys(*store, 0, kKeys / 2);
    ASSERT_TRUE(store->flush());
    before = std::filesystem::file_size(file("MANIFEST-", ""));
    write_keys(*store, kKeys / 2, kKeys);
    ASSERT_TRUE(store->flush());
    write_keys(*store, 0, 20);  // the log reaches beyond what the table holds
  }
  keep();
  const std::string manifest = file("MANIFEST-", "");
  const std::size_t size = std::filesystem::file_size(manifest);
  for (std::size_t at = before; at < size; at += 3) {
    change(manifest, [at](Bytes& bytes) { bytes.resize(at); });
    EXPECT_TRUE(noticed(kKeys, at % 2 == 0 ? "boot 1" : "boot 2"));
    ASSERT_FALSE(HasFailure()) << "cut to " << at << " of " << size;
    restore();
  }
  EXPECT_FALSE(noticed());
}

TEST_F(RocksDbCorruption, ADamagedLogIsNoticedWhileTheMachineRuns) {
  write_keys(*open_or_die(options()), 0, kKeys);
  keep();
  const std::string log = file("", ".log");
  const std::size_t size = std::filesystem::file_size(log);
  for (int round = 0; round < 80; ++round) {
    const std::size_t at = random_.below(size);
    change(log, [&](Bytes& bytes) {
      if (round % 2 == 0) bytes[at] ^= static_cast<char>(1 << random_.below(8));
      if (round % 2 == 1) bytes.resize(at);
    });
    EXPECT_TRUE(noticed());
    EXPECT_TRUE(noticed()) << "the second time";
    ASSERT_FALSE(HasFailure()) << "byte " << at << " of " << size << ", round " << round;
    restore();
  }
  std::filesystem::remove(log);
  EXPECT_TRUE(noticed());
}

// B6: RocksDB passes over zeros to the end of their block, and goes on where a record begins there.
TEST_F(RocksDbCorruption, NoStepIsReplayedBehindOnesThatAreZeros) {
  constexpr std::size_t kBlockBytes = 32 << 10;
  constexpr int kBefore = 10;
  for (const bool is_synced : {false, true}) {
    const TempDirectory home;
    RocksDbOptions setup = small_options(home.path());
    setup.memtable_bytes = 16 << 20;  // one log for all
    auto store = open_or_die(setup);
    const std::string log = find_file(home.path(), "", ".log");
    const auto end = [&] { return read_file(log).find_last_not_of('\0') + 1; };
    const auto write_filling = [&](std::size_t bytes) {
      store->put(Space::objects, "filling", Bytes(bytes, 'f'));
      ASSERT_TRUE(store->write_step());
    };
    write_keys(*store, 0, kBefore);
    ASSERT_TRUE(store->sync());
    const std::size_t hole = end();
    write_filling(16'000);
    const std::size_t overhead = end() - hole - 16'000;
    write_keys(*store, kBefore, 2 * kBefore);
    write_filling(kBlockBytes - end() - overhead);
    ASSERT_EQ(end(), kBlockBytes);
    write_keys(*store, 2 * kBefore, kKeys);
    ASSERT_TRUE(!is_synced || store->sync());
    store.reset();
    change(log, [&](Bytes& bytes) { std::fill(&bytes[hole], &bytes[kBlockBytes], '\0'); });

    setup.boot_id = "boot 2";
    auto opened = RocksDbStore::open(setup);
    ASSERT_EQ(opened.has_value(), !is_synced);
    if (is_synced) {
      EXPECT_EQ(opened.error().code, ErrorCode::corruption);
      continue;
    }
    EXPECT_EQ(refused(**opened, kBefore), 0);
    // What is written from here on is not taken to be behind that hole.
    write_keys(**opened, kBefore, kKeys);
    opened->reset();
    EXPECT_EQ(refused(*open_or_die(setup), kKeys), 0);
  }
}

TEST_F(RocksDbCorruption, AfterALossOfPowerTheTailIsCutButNotWhatWasSynced) {
  constexpr int kSynced = kKeys / 2;
  std::size_t synced = 0;
  std::size_t written = 0;
  {
    const auto store = open_or_die(options());
    const std::string log = file("", ".log");
    // Zeros follow (RocksDbLogEnv).
    const auto end = [&] { return read_file(log).find_last_not_of('\0') + 1; };
    write_keys(*store, 0, kSynced);
    ASSERT_TRUE(store->sync());
    synced = end();
    write_keys(*store, kSynced, kKeys);
    written = end();
    keep();
  }
  restore();
  const std::string log = file("", ".log");
  ASSERT_LT(synced, written);
  ASSERT_LT(written, std::filesystem::file_size(log));
  for (int round = 0; round < 120; ++round) {
    const bool in_tail = round % 4 != 0;
    const std::size_t at =
        in_tail ? synced + random_.below(written - synced) : random_.below(synced);
    change(log, [&](Bytes& bytes) {
      if (round % 3 == 0) bytes.resize(at);
      // Later blocks arrived, this one did not.
      if (round % 3 == 1) bytes.replace(at, 1, 1, static_cast<char>(~bytes[at]));
      // The file was as large before, and nothing from here on arrived.
      if (round % 3 == 2) bytes.replace(at, bytes.size() - at, bytes.size() - at, '\0');
    });
    EXPECT_EQ(noticed(kSynced, "boot 2"), !in_tail);
    ASSERT_FALSE(HasFailure()) << "byte " << at << " of " << written << ", round " << round;
    restore();
  }
}

}  // namespace
}  // namespace dynakv
