// A data directory of a newer release is refused as such, and a corrupt one as corrupt.
#include "dynakv/node/disk/store_format.h"

#include <gtest/gtest.h>

#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/base/byte_io.h"
#include "dynakv/base/hash.h"
#include "dynakv/node/disk/stored_copies.h"
#include "dynakv/node/server/node.h"
#include "dynakv/protocol/storage/store_keys.h"

#include "tests/cpp/adapters/rocksdb/rocksdb_testing.h"

namespace dynakv {
namespace {

class StoreFormat : public ::testing::Test {
 protected:
  void SetUp() override {
    options_.name = "n1";
    options_.listen = "127.0.0.1:0";
    options_.data_dir = directory_.path();
    options_.log_level = LogLevel::off;
    auto node = Node::start(options_);
    ASSERT_TRUE(node) << node.error().message;
    BucketProperties alone;
    alone.n = 1;
    alone.r = alone.w = QuorumSize::all();
    ASSERT_TRUE((*node)->bootstrap({(*node)->member()}, alone, {}));
  }

  std::string database() const { return store_directory(options_.data_dir); }

  /// Returns the record that it replaced.
  std::optional<Bytes> replace(BytesView key, const std::optional<Bytes>& record) {
    const auto store = open_or_die(small_options(database()));
    auto before = *store->get(Space::node_state, key);
    record ? store->put(Space::node_state, key, *record) : store->erase(Space::node_state, key);
    EXPECT_TRUE(store->write_step() && store->sync());
    return before;
  }

  void expect_refusal(ErrorCode code) {
    const auto node = Node::start(options_);
    ASSERT_FALSE(node);
    const std::string& message = node.error().message;
    EXPECT_EQ(node.error().code, code) << message;
    EXPECT_EQ(message.find("newer release") != std::string::npos,
              code == ErrorCode::version_mismatch)
        << message;
  }

  TempDirectory directory_;
  NodeOptions options_;
};

TEST_F(StoreFormat, ANewerRecordIsRefusedAndLeftAlone) {
  const Bytes newer = "\x20 of a format to come";
  for (const Bytes& key : {Bytes(kIdentityKey), Bytes(kLayoutKey), member_key({1, 2})}) {
    const auto original = replace(key, newer);
    expect_refusal(ErrorCode::version_mismatch);
    EXPECT_EQ(replace(key, original), newer);
  }
  EXPECT_TRUE(Node::start(options_));
}

TEST_F(StoreFormat, OfflineToolsRefuseANewerRecordToo) {
  replace(kIdentityKey, "\x20");
  const auto copies = StoredCopies::open(options_.data_dir, {});
  ASSERT_FALSE(copies);
  EXPECT_EQ(copies.error().code, ErrorCode::version_mismatch);
}

TEST_F(StoreFormat, AMalformedRecordOfAKnownFormatIsCorrupt) {
  for (const char* record : {"\2 cut short", "\4 cut short"}) {
    replace(kIdentityKey, record);
    expect_refusal(ErrorCode::corruption);
  }
}

TEST_F(StoreFormat, ANewerMarkIsToldFromACorruptOne) {
  const std::string path = database() + "/DYNAKV-MARK";
  Bytes mark = read_file(path);
  mark[7] = '3';
  write_file(path, mark);
  expect_refusal(ErrorCode::corruption);
  mark.resize(mark.size() - sizeof(std::uint32_t));
  ByteWriter(mark).fixed(crc32c(mark));
  write_file(path, mark);
  expect_refusal(ErrorCode::version_mismatch);
  write_file(path, "DKVMARK2 with another length");
  expect_refusal(ErrorCode::version_mismatch);
}

TEST_F(StoreFormat, AnUnknownColumnFamilyIsOfANewerRelease) {
  {
    const RocksDbOptions options = small_options(database());
    rocksdb::DBOptions setup = database_options(options);
    setup.create_missing_column_families = true;
    auto spaces = column_families(options, new_block_cache(1 << 20));
    spaces.emplace_back("indexes", spaces.back().options);
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(rocksdb::DB::Open(setup, database(), spaces, &handles, RocksDbOutPtr(db)).ok());
    for (auto* handle : handles) EXPECT_TRUE(db->DestroyColumnFamilyHandle(handle).ok());
  }
  expect_refusal(ErrorCode::version_mismatch);
}

}  // namespace
}  // namespace dynakv
