#include "dynakv/domain/object/observation.h"

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/typed_value.h"

namespace dynakv {
namespace {

constexpr std::size_t kObservedDotBytesMin = 9;

Observation observe_entries(const Object& object, WallTime wall, std::size_t subtotals_max) {
  const EntryTable table(object);
  const DataType shown = table.is_expired(wall) ? DataType::none : table.type();
  Observation seen;
  std::map<Dot, Entry>& marks = seen.subtotals.emplace();
  for (const EntryRow& row : table.rows) {
    if (row.entry.kind == EntryKind::subtotal) marks.emplace(row.entry.run, row.reset_mark());
    const bool is_shown = row.is_live() && shown != DataType::none && row.entry.type == shown;
    if (is_shown) ++seen.entry_count;
  }
  if (marks.size() > subtotals_max) seen.subtotals.reset();
  return seen;
}

}  // namespace

Observation observe_read(const Object& object, WallTime wall, std::size_t subtotals_max) {
  if (object.kind() == ObjectKind::strong) return {};  // its context is its version
  if (traits_of(object.kind()).has_entries) return observe_entries(object, wall, subtotals_max);
  Observation seen;
  for (const Sibling& sibling : object.siblings()) {
    if (is_visible(sibling, wall) && seen.live.size() < kObservedDotsMax) {
      seen.live.push_back(sibling.dot);
    }
  }
  return seen;
}

Observation observe_write(const Dot& dot) {
  Observation seen;
  if (dot.counter != 0) seen.live.push_back(dot);
  return seen;
}

Bytes encode_observation(const Observation& observation) {
  Bytes bytes;
  if (observation.live.empty() && observation.entry_count == 0 && !observation.subtotals)
    return bytes;
  ByteWriter out(bytes);
  out.varint(observation.live.size());
  for (const Dot& dot : observation.live) {
    out.fixed(to_number(dot.actor));
    out.varint(dot.counter);
  }
  out.varint(observation.entry_count);
  out.fixed(static_cast<std::uint8_t>(observation.subtotals ? 1 : 0));
  if (!observation.subtotals) return bytes;
  out.varint(observation.subtotals->size());
  for (const auto& [run, mark] : *observation.subtotals) out.string(encode_entry(mark));
  return bytes;
}

Result<Observation> decode_observation(BytesView bytes) {
  Observation seen;
  if (bytes.empty()) return seen;
  ByteReader in(bytes);
  const std::size_t dot_count = in.count(kObservedDotBytesMin);
  if (dot_count > kObservedDotsMax) in.refuse();
  for (std::size_t i = 0; i < dot_count && in.ok(); ++i) {
    const auto actor = static_cast<ActorId>(in.fixed<std::uint64_t>());
    seen.live.push_back({actor, in.varint()});
  }
  seen.entry_count = in.varint();
  if (in.fixed<std::uint8_t>() != 0) {
    std::map<Dot, Entry>& marks = seen.subtotals.emplace();
    const std::size_t mark_count = in.count(1);
    if (mark_count > kObservedSubtotalsMax) in.refuse();
    for (std::size_t i = 0; i < mark_count && in.ok(); ++i) {
      const Entry mark = decode_entry(in.string()).value_or(Entry{});
      if (mark.kind != EntryKind::mark) in.refuse();
      marks.emplace(mark.run, mark);
    }
  }
  if (in.finished()) return seen;
  return fail(ErrorCode::context_mismatch,
              "the context is malformed; read the key again and use the result's context");
}

Error removed_since_read() {
  return {ErrorCode::condition_failed,
          "a value that was read has been deleted or has expired; read the key and try again"};
}

}  // namespace dynakv
