// One request of an optimistic transaction on a collection or a single-partition bucket.
//
// The proposer first validates the checks, which describe what the client has read so far. If they
// hold, it performs either the reads or the writes. Range reads and scans of such partitions are
// transactions without checks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/strong/recount_step.h"
#include "dynakv/domain/strong/stamp.h"

namespace dynakv::strong {

/// Items and ranges that one transaction reads, and items that it writes; each.
inline constexpr std::size_t kTransactionItemsMax = 10'000;
/// Of the keys and values in one request of a transaction.
inline constexpr std::size_t kTransactionBytesMax = std::size_t{16} << 20;
/// Records, tombstones included, that validating a transaction's ranges may examine.
inline constexpr std::size_t kTransactionRangeRecordsMax = 50'000;

struct ItemCheck {
  Bytes key;
  /// Zero: the item must be absent.
  Stamp version = 0;
};

/// The keys in [start, stop); an empty `stop` means no bound.
struct RangeCheck {
  Bytes start;
  Bytes stop;
  /// TransactionResult::digest of the read.
  std::uint64_t digest = 0;
};

struct ItemWrite {
  Bytes key;
  bool is_delete = false;
  Bytes value;
  Bytes content_type;
  /// Both zero: permanent. Otherwise the time replaces the TTL.
  std::int64_t ttl_ms = 0;
  std::int64_t expires_at_ms = 0;
};

struct RangeRead {
  Bytes start;
  Bytes stop;
  bool is_reversed = false;
  std::uint32_t count_max = 0;
  bool omits_values = false;
  /// If set, containers are read in parts (container_part.h), and the one at `start` from this
  /// cursor on, unless it is empty. The range must not be reversed.
  std::optional<Bytes> part_cursor;
};

/// One step in writing a container of any size. Its parts collect in a hidden *upload*, which
/// replaces the key with the last one. Repeating another step has no effect.
struct PartWrite {
  Bytes key;
  /// An encoded Part, whose count and offset are ignored. Empty: discard the upload.
  Bytes part;
  /// Chosen at random by the client.
  std::uint64_t upload = 0;
  /// Of the parts before this one.
  std::uint64_t number = 0;
  bool is_last = false;
  /// With the last part, the key's expiry time or zero. Otherwise the upload's TTL.
  std::int64_t expiry_ms = 0;
};

/// As Transaction::snapshot, begins a snapshot.
inline constexpr Stamp kNewSnapshot = 1;

struct Transaction {
  /// TransactionResult::state of the last read. While it is current, a read skips the checks.
  Stamp validated_at = 0;
  std::vector<ItemCheck> checks;
  std::vector<RangeCheck> range_checks;
  std::vector<ItemWrite> writes;
  /// The key to read, unless it is empty.
  Bytes read;
  std::optional<RangeRead> range;
  /// Unless zero, reads see the partition as it was when this snapshot began.
  Stamp snapshot = 0;
  /// The snapshot ends when the range is exhausted.
  bool ends_snapshot = false;
  /// In place of `writes`.
  std::optional<PartWrite> part;
  /// In place of all but `snapshot`. Its result is a RecountResult.
  std::optional<RecountStep> recount;

  bool has_reads() const {
    return recount ? recount->is_read_only() : !read.empty() || range.has_value();
  }
};

struct FoundItem {
  Bytes key;
  /// shown_object() of its value.
  Bytes object;
};

struct TransactionResult {
  /// Identifies the state that was read; zero if nothing does.
  Stamp state = 0;
  Stamp snapshot = 0;
  /// The live items that were read.
  std::vector<FoundItem> items;
  /// The `start` of the next page, or its `stop` if reversed; empty if the range is exhausted.
  Bytes next;
  /// Of the keys and versions of the range up to `next`.
  std::uint64_t digest = 0;
  /// The RangeRead::part_cursor of the next page.
  Bytes part_cursor;
};

/// Errors: value_too_large.
Result<Bytes> encode_transaction(const Transaction& transaction);
/// Errors: invalid_argument; value_too_large.
Result<Transaction> decode_transaction(BytesView bytes);

Bytes encode_result(const TransactionResult& result);
/// Errors: protocol.
Result<TransactionResult> decode_result(BytesView bytes);

/// The error for a transaction beyond one of the limits above.
Error transaction_limit_error();

}  // namespace dynakv::strong
