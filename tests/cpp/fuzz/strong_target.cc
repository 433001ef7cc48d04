#include "tests/cpp/fuzz/strong_target.h"

#include <array>
#include <cstdint>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/strong/head.h"
#include "dynakv/domain/strong/lock_request.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/domain/strong/transaction.h"
#include "tests/cpp/fuzz/single_node.h"

namespace dynakv::fuzz {
namespace {

constexpr std::array kStrongKinds = {WriteKind::put,      WriteKind::remove, WriteKind::operate,
                                     WriteKind::transact, WriteKind::lock,   WriteKind::merge};

/// write := target:u8 kind:u8 payload:string
enum TargetBit : std::uint8_t {
  kInSinglePartition = 1,
  kInCollection = 2,
  kNamesPartition = 4,
  kIsReadOnly = 8,
  kAfterPause = 16,
};

Bytes strong_write(int target, WriteKind kind, BytesView payload) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(static_cast<std::uint8_t>(target));
  out.fixed(
      static_cast<std::uint8_t>(std::ranges::find(kStrongKinds, kind) - kStrongKinds.begin()));
  out.string(payload);
  return bytes;
}

strong::Value sample_strong_value() { return {5, strong::plain_entries("v", "a/b", {}, 0)}; }

}  // namespace

void write_to_strong_buckets(BytesView input) {
  constexpr int kWriteCountMax = 8;
  testing::CoreCluster cluster = single_node({}, nullptr);
  ByteReader in(input);
  for (int count = 0; count < kWriteCountMax && !in.at_end() && in.ok(); ++count) {
    const auto target = in.fixed<std::uint8_t>();
    const Bytes bucket = (target & kInSinglePartition) != 0 ? "single" : "strong";
    const Bytes name = (target & kNamesPartition) != 0 ? "" : "k";
    const bool is_item = (target & kInCollection) != 0;
    const Bytes keyspace = is_item ? item_keyspace_of(bucket) : bucket;
    const WriteKind kind = kStrongKinds.at(in.fixed<std::uint8_t>() % kStrongKinds.size());
    if ((target & kAfterPause) != 0) cluster.advance(seconds(20));
    const Reply reply = cluster.write(0, {.bucket = keyspace,
                                          .key = is_item ? item_key("p", name) : name,
                                          .kind = kind,
                                          .value = Bytes(in.string()),
                                          .is_read_only = (target & kIsReadOnly) != 0});
    const auto error = testing::CoreCluster::error_of(reply);
    DYNAKV_CHECK(error != ErrorCode::corruption && error != ErrorCode::internal);
    const Reply read = cluster.get(0, is_item ? item_key("p", "k") : "k", {}, keyspace);
    DYNAKV_CHECK(holds_alternative<GetReply>(read.outcome));
  }
}

std::vector<Bytes> sample_strong_writes() {
  const auto transact = [](int target, const strong::Transaction& transaction) {
    return strong_write(target | kNamesPartition, WriteKind::transact,
                        strong::encode_transaction(transaction).value());
  };
  const auto lock = [](int target, const strong::LockRequest& request) {
    return strong_write(target | kInCollection | kNamesPartition, WriteKind::lock,
                        strong::encode_lock_request(request));
  };
  TypedOperation increment;
  increment.steps.push_back({StepKind::increment, {}, {}, 1});
  std::vector<Bytes> inputs;
  for (const int target : {int{kInCollection}, int{kInSinglePartition}}) {
    inputs.push_back(
        transact(target, {.checks = {{"k"}}, .writes = {{"k", false, "v", "", 5}, {"l", true}}}) +
        transact(target | kIsReadOnly,
                 {.range = strong::RangeRead{.count_max = 1}, .snapshot = strong::kNewSnapshot}) +
        transact(target | kIsReadOnly | kAfterPause, {.range_checks = {{"a", "z"}}, .read = "k"}));
    inputs.push_back(lock(target, {strong::LockAction::acquire, 1, seconds(5)}) +
                     lock(target, {strong::LockAction::acquire, 2, seconds(5), seconds(1)}) +
                     lock(target, {strong::LockAction::extend, 3, seconds(5)}));
    inputs.push_back(
        strong_write(target, WriteKind::merge, encode_object(sample_strong_value().entries)) +
        strong_write(target, WriteKind::remove, {}) +
        strong_write(target, WriteKind::operate, encode_operation(increment).value()));
  }
  inputs.push_back(transact(kInSinglePartition | kIsReadOnly,
                            {.snapshot = strong::kNewSnapshot, .recount = strong::RecountStep{}}));
  return inputs;
}

void read_strong_record(BytesView input) {
  (void)strong::decode_result(input);
  (void)strong::decode_recount_result(input);
  (void)strong::effect_names(input);
  const auto record = strong::decode_record(input);
  if (!record) return;
  DYNAKV_CHECK(strong::decode_stamp(input) == record->stamp);
  (void)record->value.is_expired(WallTime{1});
  (void)strong::shown_object(record->value);
  const auto head = strong::decode_head(record->head);
  if (!head) return;
  const Bytes encoded = strong::encode_head(*head);
  DYNAKV_CHECK(strong::decode_head(encoded).has_value());
}

std::vector<Bytes> sample_strong_records() {
  strong::Head head{.base = 3, .effects_id = 4, .item_count = 1, .lock = {2, 9, 1000}};
  head.receipts.add({.client = 1, .sequence = 2, .lifetime_ms = 100}, "outcome");
  return {strong::encode_record(7, sample_strong_value(), {}),
          strong::encode_record(7, {}, strong::encode_head(head))};
}

}  // namespace dynakv::fuzz
