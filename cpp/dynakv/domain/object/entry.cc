#include "dynakv/domain/object/entry.h"

#include <algorithm>
#include <charconv>
#include <limits>

#include "dynakv/base/byte_io.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kTagHasField = 0x80;
/// No sum of the totals in an object can overflow if each is within this bound.
constexpr Total kTotalMax = Total{1} << 100;
constexpr Total kTwoToThe64 = Total{1} << 64;

void write_run_entry(const Entry& entry, ByteWriter& out) {
  out.fixed(to_number(entry.run.actor));
  out.varint(entry.run.counter);
  if (entry.kind == EntryKind::mark) out.varint(entry.seen);
  out.fixed(static_cast<std::uint64_t>(entry.total));
  out.fixed(static_cast<std::uint64_t>(entry.total >> 64));
}

void read_run_entry(ByteReader& in, Entry& entry) {
  entry.run.actor = static_cast<ActorId>(in.fixed<std::uint64_t>());
  entry.run.counter = in.varint();
  if (entry.kind == EntryKind::mark) entry.seen = in.varint();
  const auto low = in.fixed<std::uint64_t>();
  const auto high = static_cast<std::int64_t>(in.fixed<std::uint64_t>());
  entry.total = Total{high} * kTwoToThe64 + low;
  if (entry.run.counter == 0 || entry.total > kTotalMax || entry.total < -kTotalMax) in.refuse();
}

}  // namespace

Bytes encode_entry(const Entry& entry) {
  constexpr std::size_t kFixedBytesMax = 48;
  Bytes bytes;
  bytes.reserve(kFixedBytesMax + entry.name.size() + entry.value.size());
  ByteWriter out(bytes);
  const bool has_field = entry.type == DataType::map;
  const auto tag = static_cast<std::uint8_t>(entry.kind);
  out.fixed(static_cast<std::uint8_t>(has_field ? tag | kTagHasField : tag));
  if (has_field) out.string(entry.name);
  switch (entry.kind) {
    case EntryKind::value:
    case EntryKind::head:
      out.raw(entry.value);
      break;
    case EntryKind::stub:
      break;
    case EntryKind::member:
      out.raw(entry.name);
      break;
    case EntryKind::subtotal:
    case EntryKind::mark:
      write_run_entry(entry, out);
      break;
    case EntryKind::deadline:
      out.fixed(static_cast<std::uint64_t>(entry.deadline_ms));
      break;
  }
  return bytes;
}

std::optional<Entry> decode_entry(BytesView bytes) {
  ByteReader in(bytes);
  const auto tag = in.fixed<std::uint8_t>();
  const bool has_field = (tag & kTagHasField) != 0;
  Entry entry{.kind = static_cast<EntryKind>(tag & (kTagHasField - 1))};
  if (entry.kind == EntryKind::value || entry.kind == EntryKind::subtotal) {
    entry.type = has_field ? DataType::map : DataType::scalar;
    if (has_field) entry.name = in.string();
  } else if (has_field || entry.kind > EntryKind::stub) {
    return std::nullopt;
  }
  switch (entry.kind) {
    case EntryKind::value:
    case EntryKind::head:
      entry.value = in.raw(in.left());
      break;
    case EntryKind::member:
      entry.type = DataType::set;
      entry.name = in.raw(in.left());
      break;
    case EntryKind::subtotal:
    case EntryKind::mark:
      read_run_entry(in, entry);
      break;
    case EntryKind::deadline:
      entry.deadline_ms = static_cast<std::int64_t>(in.fixed<std::uint64_t>());
      if (entry.deadline_ms < 0) in.refuse();
      break;
    case EntryKind::stub:
      break;
  }
  if (!in.finished()) return std::nullopt;
  return entry;
}

std::string to_string(const Entry& entry) {
  const std::string field = entry.type == DataType::map ? Bytes(entry.name) + ": " : "";
  switch (entry.kind) {
    case EntryKind::value:
      return field + Bytes(entry.value);
    case EntryKind::member:
      return "member " + Bytes(entry.name);
    case EntryKind::subtotal:
      return field + "subtotal " + std::to_string(saturated(entry.total));
    case EntryKind::mark:
      return "reset of " + std::to_string(saturated(entry.total));
    case EntryKind::head:
      return "head of the partition";
    case EntryKind::stub:
      return "stub of expired data";
    case EntryKind::deadline:
      break;
  }
  return entry.deadline_ms == 0 ? "never expires"
                                : "expires at " + std::to_string(entry.deadline_ms);
}

std::optional<std::int64_t> parse_integer(BytesView text) {
  constexpr std::size_t kDigitsMax = 20;
  if (text.empty() || text.size() > kDigitsMax) return std::nullopt;
  std::int64_t number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parsed.ec != std::errc{} || std::to_string(number) != text) return std::nullopt;
  return number;
}

std::int64_t saturated(Total total) {
  using Limits = std::numeric_limits<std::int64_t>;
  return static_cast<std::int64_t>(std::clamp<Total>(total, Limits::min(), Limits::max()));
}

}  // namespace dynakv
