#include "dynakv/adapters/rocksdb/reads/rocksdb_large_records.h"

#include <rocksdb/flush_block_policy.h>

#include <cstdint>
#include <memory>
#include <utility>

#include "dynakv/adapters/rocksdb/rocksdb_status.h"
#include "dynakv/base/byte_io.h"

namespace dynakv {
namespace {

constexpr const char* kGapsProperty = "dynakv.gaps";

/// RocksDB's own policy ends a block after a large record, but not before it.
class OwnBlockPolicy final : public rocksdb::FlushBlockPolicy {
 public:
  explicit OwnBlockPolicy(rocksdb::FlushBlockPolicy* by_size) : by_size_(by_size) {}

  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const bool follows_record = std::exchange(has_begun_, true);
    return by_size_->Update(key, value) || (follows_record && value.size() >= kLargeRecordBytes);
  }

 private:
  std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
  bool has_begun_ = false;
};

class OwnBlockPolicyFactory final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "DynakvOwnBlocks"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& options,
      const rocksdb::BlockBuilder& block) const override {
    return new OwnBlockPolicy(by_size_.NewFlushBlockPolicy(options, block));
  }

 private:
  rocksdb::FlushBlockBySizePolicyFactory by_size_;
};

class GapCollector final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return kGapsProperty; }

  // NOLINTNEXTLINE(bugprone-easily-swappable-parameters): RocksDB's interface
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType, rocksdb::SequenceNumber, std::uint64_t) override {
    const bool is_large = value.size() >= kLargeRecordBytes;
    has_empty_key_ = has_empty_key_ || key.empty();
    if (std::exchange(follows_large_, is_large) || is_large) gaps_ += gap_before(view_of(key));
    previous_.assign(key.data(), key.size());
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    // A backward scan asks each earlier table of a level, so this gap comes first.
    if (follows_large_) gaps_.insert(0, gap_before({}));
    if (!gaps_.empty() && !has_empty_key_) properties->emplace(kGapsProperty, std::move(gaps_));
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  Bytes gap_before(BytesView key) const {
    Bytes gap;
    ByteWriter out(gap);
    out.string(previous_);
    out.string(key);
    return gap;
  }

  Bytes gaps_;
  Bytes previous_;
  bool follows_large_ = false;
  /// It would be taken for an end of the table.
  bool has_empty_key_ = false;
};

class GapCollectorFactory final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return kGapsProperty; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return new GapCollector;
  }
};

}  // namespace

void isolate_large_records(rocksdb::BlockBasedTableOptions& table,
                           rocksdb::ColumnFamilyOptions& family) {
  table.flush_block_policy_factory = std::make_shared<OwnBlockPolicyFactory>();
  family.table_properties_collector_factories.push_back(std::make_shared<GapCollectorFactory>());
}

bool lies_in_gap(const rocksdb::TableProperties& table, RecordScan range) {
  const auto gaps = table.user_collected_properties.find(kGapsProperty);
  if (gaps == table.user_collected_properties.end()) return false;
  for (ByteReader in(gaps->second); in.ok() && !in.at_end();) {
    const BytesView after = in.string();
    const BytesView before = in.string();
    const bool ends_in_gap = before.empty() || (!range.last.empty() && range.last <= before);
    if (in.ok() && after < range.first && ends_in_gap) return true;
  }
  return false;
}

}  // namespace dynakv
