#include "dynakv/protocol/strong/execution/transaction_runner.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/containers/shown.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/execution/recount.h"
#include "dynakv/protocol/strong/execution/upload.h"

namespace dynakv::strong {
namespace {

tl::unexpected<Error> conflict_on(BytesView what, BytesView key) {
  return fail(ErrorCode::condition_failed,
              Bytes(what) + " '" + printable(key) +
                  "' has changed since the transaction read it; nothing was applied");
}

Error range_records_error() {
  return {ErrorCode::value_too_large,
          "the ranges that a transaction reads can span " +
              std::to_string(kTransactionRangeRecordsMax) +
              " records, including the tombstones of deleted items, which are not collected while "
              "a member is down; nothing was applied; read less, or begin after the deleted items"};
}

Error stored_bytes_error() {
  return {ErrorCode::value_too_large,
          "the stored values that a transaction reads, replaces or deletes can have " +
              std::to_string(kTransactionStoredBytesMax >> 20) +
              " MiB together; nothing was applied; split the transaction"};
}

class TransactionRunner {
 public:
  TransactionRunner(const Transaction& transaction, const TransactionScope& scope, Draft& draft)
      : transaction_(transaction), scope_(scope), draft_(draft) {}

  WriteOutcome read() {
    TransactionResult result;
    result.snapshot = transaction_.snapshot;
    if (result.snapshot == kNewSnapshot) result.snapshot = draft_.open_snapshot();
    if (result.snapshot != 0) {
      if (const Status open = draft_.read_as_of(result.snapshot); !open) return fail(open.error());
    }
    if (!transaction_.read.empty()) {
      const Value& value = draft_.get(name_of(transaction_.read));
      if (value.exists()) result.items.push_back({transaction_.read, shown(value)});
    }
    if (transaction_.range) read_range(*transaction_.range, result);
    draft_.read_present();
    if (failure_) return fail(*failure_);
    if (transaction_.ends_snapshot && result.next.empty()) {
      draft_.snapshots().close(draft_.partition(), result.snapshot);
    }
    // After the reads, which may have deleted what has expired.
    const bool is_validated = state() != 0 && state() == transaction_.validated_at;
    if (const Status valid = is_validated ? Status() : validate(); !valid) {
      return fail(valid.error());
    }
    result.state = state();
    return Applied{.reply = encode_result(result)};
  }

  WriteOutcome commit() {
    for (const ItemWrite& write : transaction_.writes) {
      if (const Status valid = validate(write); !valid) return fail(valid.error());
    }
    if (const Status valid = validate(); !valid) return fail(valid.error());
    if (transaction_.part) return write_part(*transaction_.part);
    const WallTime wall = draft_.now().wall;
    for (const ItemWrite& write : transaction_.writes) {
      const std::int64_t expires_at_ms = write.expires_at_ms != 0 || write.ttl_ms == 0
                                             ? write.expires_at_ms
                                             : wall.deadline_after(write.ttl_ms);
      draft_.put(name_of(write.key),
                 write.is_delete
                     ? Object(ObjectKind::crdt)
                     : plain_entries(write.value, write.content_type, wall, expires_at_ms));
      if (has_read_too_much()) return fail(stored_bytes_error());
    }
    return Applied{draft_.has_operation_written() ? draft_.stamp() : 0};
  }

  Status validate_key(BytesView key) const {
    if (key.empty()) return fail(ErrorCode::invalid_argument, "a key must not be empty");
    if (key.size() <= scope_.key_bytes_max) return {};
    return fail(ErrorCode::key_too_large, "a key has " + std::to_string(key.size()) +
                                              " bytes; it must have 1 to " +
                                              std::to_string(scope_.key_bytes_max) + " bytes");
  }

 private:
  Bytes name_of(BytesView key) const { return Bytes(scope_.prefix).append(key); }
  BytesView key_of(BytesView name) const { return name.substr(scope_.prefix.size()); }
  NameRange names_of(BytesView start, BytesView stop, bool is_reversed) const {
    return {name_of(start), stop.empty() ? end_of_prefix(scope_.prefix) : name_of(stop),
            is_reversed};
  }
  bool has_read_too_much() const { return draft_.read_bytes() > read_bytes_max_; }
  Stamp state() const { return draft_.has_changes() ? 0 : draft_.found_stamp(); }
  /// Independent of the order of the items.
  static std::uint64_t digest_of(BytesView name, const Value& value) {
    return hash64_of_pair(hash64(name), value.version);
  }

  Bytes shown(const Value& value) {
    auto object = show(draft_, value);
    if (!object) failure_ = object.error();
    return std::move(object).value_or(Bytes());
  }

  WriteOutcome write_part(const PartWrite& write) {
    if (scope_.prefix != BytesView(&kKeyTag, 1) || !transaction_.writes.empty()) {
      return fail(ErrorCode::invalid_argument,
                  "only a key of a single-partition bucket can be written in parts, and alone");
    }
    if (const Status valid = validate_key(write.key); !valid) return fail(valid.error());
    const Status added = upload_part(write, scope_.value_bytes_max, draft_);
    if (!added) return fail(added.error());
    return Applied{write.is_last ? draft_.stamp() : 0};
  }

  /// Returns whether the container has ended.
  bool read_part(BytesView key, const Value& value, BytesView cursor, TransactionResult& result) {
    auto part = show_part(draft_, value, cursor);
    if (!part) {
      failure_ = part.error();
      return false;
    }
    if (!part->object.empty()) result.items.push_back({Bytes(key), std::move(part->object)});
    if (part->next.empty()) return true;
    result.next = key;
    result.part_cursor = std::move(part->next);
    return false;
  }

  void read_range(const RangeRead& range, TransactionResult& result) {
    std::size_t bytes = 0;
    std::uint32_t count = 0;
    const RecordOptions& options = draft_.options();
    const std::size_t record_count_max = draft_.record_count() + options.page_record_count;
    const Bytes next = draft_.scan(
        names_of(range.start, range.stop, range.is_reversed), options.page_record_count,
        [&](BytesView name, const Value& value) {
          result.digest += digest_of(name, value);
          const BytesView key = key_of(name);
          if (range.part_cursor && !range.is_reversed && is_container(value)) {
            const BytesView cursor = key == range.start ? *range.part_cursor : BytesView();
            if (!read_part(key, value, cursor, result)) return false;
          } else {
            result.items.push_back({Bytes(key), range.omits_values ? Bytes() : shown(value)});
          }
          const std::size_t shown_bytes =
              result.items.empty() ? 0 : result.items.back().object.size();
          bytes += name.size() + std::max(value.bytes(), shown_bytes);
          return ++count < range.count_max && bytes < options.page_bytes && !failure_ &&
                 draft_.record_count() < record_count_max;
        });
    if (!next.empty() && result.part_cursor.empty()) result.next = key_of(next);
  }

  Status validate(const ItemWrite& write) const {
    if (Status valid = validate_key(write.key); !valid) return valid;
    if (write.content_type.size() > kContentTypeBytesMax) {
      return fail(ErrorCode::invalid_argument, "a content type must have at most 255 bytes");
    }
    if (write.value.size() <= scope_.value_bytes_max) return {};
    return fail(ErrorCode::value_too_large,
                "the value of '" + printable(write.key) + "' has " +
                    std::to_string(write.value.size()) + " bytes; at most " +
                    std::to_string(scope_.value_bytes_max) + " are allowed; nothing was applied");
  }

  Status validate() {
    for (const auto& [key, version] : transaction_.checks) {
      if (Status valid = validate_key(key); !valid) return valid;
      if (draft_.get(name_of(key)).version != version) return conflict_on("the item", key);
      if (has_read_too_much()) return fail(stored_bytes_error());
    }
    const std::size_t count_max = draft_.record_count() + kTransactionRangeRecordsMax + 1;
    for (const RangeCheck& check : transaction_.range_checks) {
      std::uint64_t digest = 0;
      const auto add = [&](BytesView name, const Value& value) {
        digest += digest_of(name, value);
        return !has_read_too_much();
      };
      const std::size_t left = count_max - std::min(count_max, draft_.record_count());
      const std::size_t written = draft_.written_bytes();
      const bool is_whole =
          left != 0 && draft_.scan(names_of(check.start, check.stop, false), left, add).empty();
      // An item has expired. The read of the range had deleted those that expired earlier.
      if (draft_.written_bytes() != written) return conflict_on("the range from", check.start);
      if (has_read_too_much()) return fail(stored_bytes_error());
      if (!is_whole) return fail(range_records_error());
      if (digest != check.digest) return conflict_on("the range from", check.start);
    }
    return {};
  }

  const Transaction& transaction_;
  const TransactionScope& scope_;
  Draft& draft_;
  std::optional<Error> failure_;
  const std::size_t read_bytes_max_ = draft_.read_bytes() + kTransactionStoredBytesMax;
};

}  // namespace

WriteOutcome run_transaction(const Transaction& transaction, const TransactionScope& scope,
                             Draft& draft) {
  if (transaction.recount) {
    if (scope.prefix == BytesView(&kKeyTag, 1)) return run_recount(transaction, draft);
    return fail(ErrorCode::invalid_argument, "only a single-partition bucket can be recounted");
  }
  TransactionRunner runner(transaction, scope, draft);
  if (!transaction.has_reads()) return runner.commit();
  if (!transaction.writes.empty() || transaction.part) {
    return fail(ErrorCode::invalid_argument, "a request cannot both read and write");
  }
  const Status valid = transaction.read.empty() ? Status() : runner.validate_key(transaction.read);
  return valid ? runner.read() : fail(valid.error());
}

}  // namespace dynakv::strong
