#include "dynakv/adapters/rocksdb/space/rocksdb_garbage.h"

#include <gtest/gtest.h>

#include "dynakv/adapters/rocksdb/reads/rocksdb_corrupt_tables.h"

namespace dynakv {
namespace {

constexpr std::uint64_t kMegabyte = 1'000'000;
constexpr RocksDbGarbage::Circumstances kSettled{.is_settled = true};

RocksDbGarbage::Sample sample_of(std::uint64_t live, std::uint64_t written) {
  return {live * kMegabyte, written * kMegabyte};
}

TEST(RocksDbGarbageTest, APassPaysFromFifteenPercentOnAndLaterUnderLoad) {
  RocksDbGarbage garbage;
  garbage.note(sample_of(114, 0), 114 * kMegabyte);
  garbage.note(sample_of(100, 0), 114 * kMegabyte);
  EXPECT_EQ(garbage.bytes(), 14 * kMegabyte);
  EXPECT_FALSE(garbage.is_worth_a_pass(kSettled));
  EXPECT_TRUE(garbage.is_worth_a_pass({.is_settled = true, .is_short_of_space = true}));
  garbage.note(sample_of(100, 1), 115 * kMegabyte);
  EXPECT_TRUE(garbage.is_worth_a_pass(kSettled));
  EXPECT_FALSE(garbage.is_worth_a_pass({}));
  garbage.note(sample_of(100, 36), 150 * kMegabyte);
  EXPECT_TRUE(garbage.is_worth_a_pass({}));
  garbage.note(sample_of(100, 36), 101 * kMegabyte);  // RocksDB has compacted by itself
  EXPECT_EQ(garbage.bytes(), kMegabyte);
}

TEST(RocksDbGarbageTest, AWrongCountOfLiveBytesCausesOnePass) {
  RocksDbGarbage garbage;
  garbage.note(sample_of(100, 0), 200 * kMegabyte);
  ASSERT_TRUE(garbage.is_worth_a_pass(kSettled));
  garbage.note_pass_begun();
  garbage.note_pass_ended();
  garbage.note(sample_of(100, 0), 200 * kMegabyte);
  EXPECT_FALSE(garbage.is_worth_a_pass(kSettled));
}

TEST(RocksDbGarbageTest, DeletesDuringAPassCauseAnother) {
  RocksDbGarbage garbage;
  garbage.note(sample_of(100, 0), 200 * kMegabyte);
  garbage.note_pass_begun();
  garbage.note(sample_of(60, 0), 100 * kMegabyte);
  garbage.note_pass_ended();
  EXPECT_EQ(garbage.bytes(), 40 * kMegabyte);
}

TEST(RocksDbCorruptTablesTest, TheTableIsTakenFromTheMessage) {
  EXPECT_EQ(table_named_in("cannot read 7.sst: mismatch in /a.sst/000012.sst offset 4"),
            "000012.sst");
  EXPECT_EQ(table_named_in("000012.sst"), "000012.sst");
  EXPECT_EQ(table_named_in("bad entry in block"), "");
  EXPECT_EQ(table_named_in("cannot read key.sst"), "");
}

}  // namespace
}  // namespace dynakv
