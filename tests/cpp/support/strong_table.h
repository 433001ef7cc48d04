// A single-partition bucket on one node, whose keys a test changes by functions of its own. They
// run in the proposer's draft, as Redis commands do.
#pragma once

#include <gtest/gtest.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "dynakv/adapters/system/system_fiber.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/domain/strong/transaction.h"
#include "dynakv/protocol/containers/key_table.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {

class StrongTable final : private Interpreter {
 public:
  using Command = std::function<void(strong::KeyTable&)>;

  explicit StrongTable(const StrongOptions& options = {})
      : cluster(1, {.n = 1, .r = QuorumSize::majority(), .w = QuorumSize::majority()}, buckets(),
                {.strong = options}, this) {}

  /// Returns the error with which the command was undone, if any.
  std::optional<ErrorCode> try_run(Command command) {
    return CoreCluster::error_of(cluster.finish(begin(std::move(command))));
  }
  OperationId begin(Command command) {
    command_ = std::move(command);
    return cluster.begin_write(0, {.bucket = "db", .kind = WriteKind::program, .value = "test"});
  }
  void run(Command command) { EXPECT_EQ(try_run(std::move(command)), std::nullopt); }
  Reply transact(const strong::Transaction& transaction) {
    return cluster.write(0, {.bucket = "db",
                             .kind = WriteKind::transact,
                             .value = strong::encode_transaction(transaction).value(),
                             .is_read_only = transaction.has_reads()});
  }

  /// The records with this tag that hold a value, flushed or not.
  std::size_t live_records(char tag) {
    std::size_t count = 0;
    for (const auto& [key, record] : cluster.node(0).store->written(Space::objects)) {
      const auto parts = parse_object_key(key).value_or(ObjectKeyParts{});
      if (!strong::locate_record(parts.bucket, parts.key).name.starts_with(tag)) continue;
      count += strong::decode_record(record)->value.exists() ? 1U : 0U;
    }
    return count;
  }

 private:
  static BucketMap buckets() {
    BucketProperties bucket{.n = 1,
                            .r = QuorumSize::majority(),
                            .w = QuorumSize::majority(),
                            .kind = ObjectKind::strong,
                            .mode = QuorumMode::strict};
    bucket.is_single_partition = true;
    return {{"db", bucket}};
  }

  Result<OperationResult> run(BytesView, Partition&, const OperationTerms&) const override {
    return fail(ErrorCode::version_mismatch, "only programs are run");
  }
  Result<OperationResult> run_program(BytesView, strong::KeyTable& keys,
                                      const OperationTerms&) const override {
    command_(keys);
    if (const Status done = keys.commit(); !done) return fail(done.error());
    return OperationResult{"done"};
  }
  std::unique_ptr<Fiber> make_fiber() const override { return make_system_fiber(); }

  Command command_;

 public:
  CoreCluster cluster;
};

/// The defaults for one seed in four; otherwise each threshold is a few records or their bytes.
inline StrongOptions drawn_strong_options(Random& random) {
  StrongOptions options;
  if (random.chance(1, 4)) return options;
  RecordOptions& records = options.records;
  for (std::size_t* count :
       {&records.packed_record_count, &records.erased_margin, &records.erased_per_element,
        &records.skipped_record_count, &records.scan_record_count, &records.page_record_count,
        &records.collected_record_count, &records.block_record_count, &records.tombstone_run_count,
        &records.slice_work}) {
    if (random.chance(2, 3)) *count = 1 + random.below(8);
  }
  for (std::size_t* bytes :
       {&records.packed_bytes, &records.stride_bytes, &records.page_bytes, &records.collected_bytes,
        &records.obsolete_bytes, &records.range_cache_bytes}) {
    if (random.chance(2, 3)) *bytes = 1 + random.below(3000);
  }
  return options;
}

}  // namespace dynakv::testing
