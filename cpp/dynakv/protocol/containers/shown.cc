#include "dynakv/protocol/containers/shown.h"

#include <algorithm>
#include <deque>

#include "dynakv/domain/strong/container_part.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/containers/key_table.h"
#include "dynakv/protocol/containers/list.h"
#include "dynakv/protocol/containers/sorted_set.h"

namespace dynakv::strong {
namespace {

tl::unexpected<Error> malformed_key() {
  return fail(ErrorCode::corruption, "the header of a key is malformed");
}

/// Collects the elements of a part, and owns their bytes.
class PartBuilder {
 public:
  PartBuilder(const ContainerHeader& header, std::uint64_t offset)
      : part_{header.type, header.count, offset} {
    if (header.type != DataType::stream) return;
    ++part_.count;
    last_id_ = header.high;
  }

  void add(BytesView name, BytesView value) {
    const BytesView both = texts_.emplace_back(Bytes(name).append(value));
    part_.elements.emplace_back(both.substr(0, name.size()), both.substr(name.size()));
  }

  /// `name` is within the container.
  void add_record(BytesView name, BytesView stored) {
    if (part_.type == DataType::list) return add(stored, {});
    if (part_.type == DataType::stream) return add(name, stored);
    const auto [field, value] = split_field(name, stored);
    if (part_.type != DataType::sorted_set) return add(field, value);
    add(field, encode_score(SortedSet::score_in(value)));
  }

  Bytes finish(const Value& container) {
    if (!last_id_.empty() && part_.offset + part_.elements.size() + 1 == part_.count) {
      add({}, last_id_);
    }
    return part_object(part_, container);
  }

 private:
  Part part_;
  std::deque<Bytes> texts_;
  /// Empty unless it is a stream.
  Bytes last_id_;
};

Bytes shown_fields(Container& container, const Value& whole) {
  const Payload& header = whole.entries.siblings().front().payload;
  const DataType type = container.type();
  EntryList entries;
  Fields(container).for_each([&](BytesView name, BytesView value) {
    const Element element = KeyTable::element_of(type, value);
    Entry entry{.type = type, .name = name, .value = element.value};
    if (type == DataType::set) entry.kind = EntryKind::member;
    if (element.is_counter) {
      entry.kind = EntryKind::subtotal;
      entry.total = parse_integer(element.value).value_or(0);
    }
    entries.add(entry, header);
    return true;
  });
  const WallTime wall{header.written_at.milliseconds()};
  return shown_object({whole.version, entries.finish(wall, header.expires_at_ms)});
}

Bytes shown_sequence(Container& container, const Value& whole) {
  PartBuilder part(container.header(), 0);
  if (container.type() == DataType::list) {
    List(container).walk(0, container.size(), ListEnd::head, [&part](std::size_t, BytesView each) {
      part.add(each, {});
      return true;
    });
  } else if (container.type() == DataType::stream) {
    container.scan(element_names(container.header()), [&part](BytesView name, BytesView words) {
      part.add(name, words);
      return true;
    });
  } else {
    SortedSet(container).walk(false, [&part](BytesView member, double score) {
      part.add(member, encode_score(score));
      return true;
    });
  }
  return part.finish(whole);
}

}  // namespace

Result<Bytes> show(Records& records, const Value& value) {
  if (!is_container(value)) return shown_object(value);
  auto container = Container::decode(records, plain_bytes(value));
  if (!container) return malformed_key();
  const ContainerHeader& header = container->header();
  if (header.bytes + kRecordOverheadBytes * header.count <= kShownContainerBytesMax) {
    Bytes whole = (header.type <= DataType::map ? shown_fields : shown_sequence)(*container, value);
    if (container->has_gap() && !records.is_exhausted()) return fail(missing_elements_error());
    if (!records.is_exhausted()) return whole;
  }
  return PartBuilder(header, 0).finish(value);
}

NameRange element_names(const ContainerHeader& header) {
  if (header.type == DataType::stream) return {header.low, header.high + '\0'};
  if (header.type != DataType::list) return field_names();
  return {sortable(header.first), sortable(header.first + header.count)};
}

std::optional<NameRange> element_records(const ContainerHeader& header) {
  if (header.id.empty()) return std::nullopt;
  const Bytes prefix = kElementTag + header.id;
  const NameRange names = element_names(header);
  return NameRange{prefix + names.first, prefix + names.last};
}

Bytes part_from_records(const Value& value, std::uint64_t offset,
                        const std::vector<std::pair<Bytes, Bytes>>& records) {
  ByteReader in(plain_bytes(value));
  const ContainerHeader header = read_header(in);
  PartBuilder part(header, offset);
  for (const NameRange names = element_names(header); in.ok() && !in.at_end();) {
    const BytesView name = in.string();
    const BytesView stored = in.string();
    if (name >= names.first && name < names.last) part.add_record(name, stored);
  }
  for (const auto& [name, stored] : records) {
    part.add_record(BytesView(name).substr(1 + header.id.size()), stored);
  }
  return part.finish(value);
}

// cursor := version:varint offset:varint record_name
Result<ShownPart> show_part(Records& records, const Value& value, BytesView cursor) {
  const auto container = Container::decode(records, plain_bytes(value));
  if (!container) return malformed_key();
  std::optional<NameRange> names = element_records(container->header());
  std::uint64_t offset = 0;
  if (!cursor.empty()) {
    ByteReader in(cursor);
    const Stamp version = in.varint();
    offset = in.varint();
    if (!in.ok() || version != value.version || !names) {
      return fail(ErrorCode::condition_failed, "the key has changed between two of its parts");
    }
    names->first = std::clamp(Bytes(in.raw(in.left())), names->first, names->last);
  }
  if (!names || container->size() == 0) return ShownPart{part_from_records(value, 0, {})};
  std::vector<std::pair<Bytes, Bytes>> found;
  PageBudget budget(records.options());
  const Bytes next = records.scan(
      *names, records.options().page_record_count, [&](BytesView name, const Value& each) {
        return budget.take(name.size() + found.emplace_back(name, plain_bytes(each)).second.size());
      });
  ShownPart part{found.empty() ? Bytes() : part_from_records(value, offset, found)};
  offset += found.size();
  if (offset == container->size()) return part;
  if (offset > container->size()) return malformed_key();
  if (next.empty()) return fail(missing_elements_error());
  ByteWriter out(part.next);
  out.varint(value.version);
  out.varint(offset);
  part.next += next;
  return part;
}

}  // namespace dynakv::strong
