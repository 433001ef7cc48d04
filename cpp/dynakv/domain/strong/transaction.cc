#include "dynakv/domain/strong/transaction.h"

#include <string>

#include "dynakv/base/byte_io.h"

namespace dynakv::strong {
namespace {

/// Keeps sums with a wall-clock time in range.
constexpr std::uint64_t kTimeMsMax = std::uint64_t{1} << 60;

void write_flag(bool flag, ByteWriter& out) { out.fixed(static_cast<std::uint8_t>(flag)); }

bool read_flag(ByteReader& in) {
  const auto byte = in.fixed<std::uint8_t>();
  if (byte > 1) in.refuse();
  return byte == 1;
}

std::int64_t read_time(ByteReader& in) {
  const std::uint64_t milliseconds = in.varint();
  if (milliseconds > kTimeMsMax) in.refuse();
  return static_cast<std::int64_t>(milliseconds);
}

}  // namespace

Error transaction_limit_error() {
  return {ErrorCode::value_too_large,
          "a transaction can read " + std::to_string(kTransactionItemsMax) +
              " items or pages, with " + std::to_string(kTransactionRangeRecordsMax) +
              " records in its ranges, and write " + std::to_string(kTransactionItemsMax) +
              " items with 16 MiB; nothing was applied; split the transaction"};
}

Result<Bytes> encode_transaction(const Transaction& transaction) {
  if (transaction.checks.size() + transaction.range_checks.size() > kTransactionItemsMax ||
      transaction.writes.size() > kTransactionItemsMax) {
    return fail(transaction_limit_error());
  }
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(transaction.validated_at);
  out.varint(transaction.checks.size());
  for (const auto& [key, version] : transaction.checks) {
    out.string(key);
    out.varint(version);
  }
  out.varint(transaction.range_checks.size());
  for (const auto& [start, stop, digest] : transaction.range_checks) {
    out.string(start);
    out.string(stop);
    out.fixed(digest);
  }
  out.varint(transaction.writes.size());
  for (const ItemWrite& write : transaction.writes) {
    out.string(write.key);
    write_flag(write.is_delete, out);
    out.string(write.value);
    out.string(write.content_type);
    out.varint(static_cast<std::uint64_t>(write.ttl_ms));
    out.varint(static_cast<std::uint64_t>(write.expires_at_ms));
    if (bytes.size() > kTransactionBytesMax) break;
  }
  out.string(transaction.read);
  write_flag(transaction.range.has_value(), out);
  if (const auto& range = transaction.range) {
    out.string(range->start);
    out.string(range->stop);
    write_flag(range->is_reversed, out);
    out.fixed(range->count_max);
    write_flag(range->omits_values, out);
    write_flag(range->part_cursor.has_value(), out);
    if (range->part_cursor) out.string(*range->part_cursor);
  }
  out.varint(transaction.snapshot);
  write_flag(transaction.ends_snapshot, out);
  write_flag(transaction.part.has_value(), out);
  if (const auto& part = transaction.part) {
    out.string(part->key);
    out.string(part->part);
    out.fixed(part->upload);
    out.varint(part->number);
    write_flag(part->is_last, out);
    out.varint(static_cast<std::uint64_t>(part->expiry_ms));
  }
  if (transaction.recount) write_recount_step(*transaction.recount, out);
  if (bytes.size() > kTransactionBytesMax) return fail(transaction_limit_error());
  return bytes;
}

Result<Transaction> decode_transaction(BytesView bytes) {
  Transaction transaction;
  ByteReader in(bytes);
  transaction.validated_at = in.varint();
  const std::size_t check_count = in.count(2);
  if (check_count > kTransactionItemsMax) return fail(transaction_limit_error());
  for (std::size_t i = 0; i < check_count; ++i) {
    transaction.checks.push_back({Bytes(in.string()), in.varint()});
  }
  const std::size_t range_count = in.count(2);
  if (check_count + range_count > kTransactionItemsMax) return fail(transaction_limit_error());
  for (std::size_t i = 0; i < range_count; ++i) {
    transaction.range_checks.push_back(
        {Bytes(in.string()), Bytes(in.string()), in.fixed<std::uint64_t>()});
  }
  const std::size_t write_count = in.count(2);
  if (write_count > kTransactionItemsMax) return fail(transaction_limit_error());
  for (std::size_t i = 0; i < write_count; ++i) {
    transaction.writes.push_back({Bytes(in.string()), read_flag(in), Bytes(in.string()),
                                  Bytes(in.string()), read_time(in), read_time(in)});
  }
  transaction.read = in.string();
  if (read_flag(in)) {
    transaction.range = {Bytes(in.string()), Bytes(in.string()), read_flag(in),
                         in.fixed<std::uint32_t>(), read_flag(in)};
    if (read_flag(in)) transaction.range->part_cursor = Bytes(in.string());
  }
  transaction.snapshot = in.varint();
  transaction.ends_snapshot = read_flag(in);
  if (read_flag(in)) {
    transaction.part = {Bytes(in.string()), Bytes(in.string()), in.fixed<std::uint64_t>(),
                        in.varint(),        read_flag(in),      read_time(in)};
  }
  if (!in.at_end()) transaction.recount = read_recount_step(in);
  if (!in.finished()) return fail(ErrorCode::invalid_argument, "the transaction is malformed");
  return transaction;
}

Bytes encode_result(const TransactionResult& result) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(result.state);
  out.varint(result.snapshot);
  out.varint(result.items.size());
  for (const auto& [key, object] : result.items) {
    out.string(key);
    out.string(object);
  }
  out.string(result.next);
  out.fixed(result.digest);
  out.string(result.part_cursor);
  return bytes;
}

Result<TransactionResult> decode_result(BytesView bytes) {
  TransactionResult result;
  ByteReader in(bytes);
  result.state = in.varint();
  result.snapshot = in.varint();
  for (std::size_t left = in.count(2); left > 0; --left) {
    result.items.push_back({Bytes(in.string()), Bytes(in.string())});
  }
  result.next = in.string();
  result.digest = in.fixed<std::uint64_t>();
  result.part_cursor = in.string();
  if (!in.finished()) return fail(ErrorCode::protocol, "the result of a transaction is malformed");
  return result;
}

}  // namespace dynakv::strong
