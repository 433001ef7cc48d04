#include "dynakv/protocol/containers/container.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::strong {
namespace {

/// The largest container that is compacted.
constexpr std::uint64_t kCompactedCountMax = 1024;
constexpr std::uint64_t kCompactedBytesMax = std::uint64_t{512} << 10;

}  // namespace

Error missing_elements_error() {
  return {ErrorCode::corruption,
          "the key has fewer elements than it counts; nothing was changed; to keep those that are "
          "left, run: dynakv bucket recount"};
}

Container::Container(Records& records, DataType type) : records_(&records), header_{.type = type} {
  // In the middle, so that a list can grow at both ends.
  header_.first = std::uint64_t{1} << 63;
}

std::optional<Container> Container::decode(Records& records, BytesView header) {
  Container container(records, DataType::none);
  ByteReader in(header);
  container.header_ = read_header(in);
  while (!in.at_end()) {
    const BytesView name = in.string();
    container.packed_.emplace_hint(container.packed_.end(), name, in.string());
  }
  records.note_work(header.size());
  container.forget_changes();
  return in.ok() ? std::optional(std::move(container)) : std::nullopt;
}

ContainerHeader& Container::change_header() {
  is_changed_ = true;
  return header_;
}

Bytes Container::record_name(BytesView name) const {
  Bytes whole(1, kElementTag);
  return std::move(whole.append(header_.id).append(name));
}

NameRange Container::record_names(const NameRange& range) const {
  return {record_name(range.first),
          range.last.empty() ? end_of_prefix(record_name({})) : record_name(range.last),
          range.is_reversed};
}

std::optional<BytesView> Container::get(BytesView name) {
  records_->note_work(kRecordOverheadBytes + name.size());
  if (records_->is_exhausted()) return std::nullopt;
  if (is_packed()) {
    const auto at = packed_.find(name);
    return at != packed_.end() ? std::optional<BytesView>(at->second) : std::nullopt;
  }
  const Value& value = records_->get(record_name(name));
  return value.exists() ? std::optional(plain_bytes(value)) : std::nullopt;
}

bool Container::put(BytesView name, BytesView value) {
  if (records_->is_exhausted()) return false;
  const std::optional<BytesView> before = get(name);
  change_header().bytes += value.size() + (before ? -before->size() : name.size());
  if (!is_packed()) {
    records_->put(record_name(name), plain_entries(value, {}, records_->wall(), 0));
    return !before;
  }
  packed_.insert_or_assign(Bytes(name), Bytes(value));
  // The operation would fail at finish(), so its memory need not grow any further.
  if (header_.bytes + kRecordOverheadBytes * packed_.size() > kOperationEffectBytesMax ||
      packed_.size() > kOperationChangesMax) {
    records_->note_work(kOperationWorkBytesMax);
  }
  return !before;
}

void Container::uncount(std::uint64_t count) {
  change_header().count -= std::min(count, header_.count);
}

bool Container::erase(BytesView name) {
  const std::optional<BytesView> before = get(name);
  if (!before) return false;
  change_header().bytes -= name.size() + before->size();
  if (is_packed()) {
    packed_.erase(packed_.find(name));
  } else {
    ++header_.erased;
    records_->put(record_name(name), Object(ObjectKind::crdt));
  }
  return true;
}

void Container::scan(const NameRange& range, const Visitor& visit) {
  if (!range.last.empty() && range.first >= range.last) return;
  if (!is_packed()) {
    const std::size_t prefix_bytes = 1 + header_.id.size();
    return scan_all(*records_, record_names(range), [&](BytesView name, const Value& value) {
      return visit(name.substr(prefix_bytes), plain_bytes(value));
    });
  }
  const std::ranges::subrange within(
      packed_.lower_bound(range.first),
      range.last.empty() ? packed_.end() : packed_.lower_bound(range.last));
  const auto walk = [&](auto&& ordered) {
    for (const auto& [name, value] : ordered) {
      records_->note_work(kRecordOverheadBytes + name.size() + value.size());
      if (records_->is_exhausted() || !visit(name, value)) return;
    }
  };
  range.is_reversed ? walk(within | std::views::reverse) : walk(within);
}

std::size_t Container::skip(NameRange& range, std::size_t count) {
  if (count == 0 || range.first >= range.last) return 0;
  std::size_t skipped = 0;
  if (is_packed() || count <= records_->options().block_record_count) {
    Bytes next = range.end();
    scan(range, [&](BytesView name, BytesView) {
      if (++skipped == count) next = range.after(name);
      return skipped < count;
    });
    range.start() = std::move(next);
    return skipped;
  }
  NameRange names = record_names(range);
  skipped = records_->skip(names, count);
  range.start() = names.start().substr(1 + header_.id.size());
  return skipped;
}

bool Container::may_change(std::size_t record_count) {
  if (!is_packed() && record_count > kOperationChangesMax) {
    records_->note_work(kOperationWorkBytesMax);
  }
  return !records_->is_exhausted();
}

Bytes Container::skip_tombstones(const NameRange& range) {
  Bytes bound;
  if (!is_packed()) {
    Bytes live;
    const std::size_t record_count = records_->options().skipped_record_count;
    bound = records_->scan(record_names(range), record_count, [&](BytesView name, const Value&) {
      live = name;
      return false;
    });
    if (!live.empty()) bound = range.is_reversed ? live + '\0' : live;
  }
  if (bound.empty()) return range.is_reversed ? range.last : range.first;
  return bound.substr(1 + header_.id.size());
}

void Container::clear() {
  packed_.clear();
  ContainerHeader& header = change_header();
  header = {.type = header.type, .first = header.first};
}

void Container::copy_from(Container& source) {
  DYNAKV_CHECK(is_packed() && &source != this);
  change_header() = source.header_;
  header_.id.clear();
  header_.bytes = header_.erased = 0;
  packed_.clear();
  source.scan({}, [this](BytesView name, BytesView value) { return put(name, value); });
}

void Container::compact() {
  header_.erased = 0;
  const std::size_t prefix_bytes = 1 + header_.id.size();
  const Bytes next = records_->scan(record_names({}), records_->options().scan_record_count,
                                    [&](BytesView name, const Value& value) {
                                      packed_.emplace_hint(packed_.end(), name.substr(prefix_bytes),
                                                           plain_bytes(value));
                                      return true;
                                    });
  sometimes(StrongSometimes::container_was_compacted, next.empty());
  next.empty() ? header_.id.clear() : packed_.clear();
}

void Container::spread() {
  sometimes(StrongSometimes::container_was_spread);
  header_.id = records_->new_container_id();
  for (const auto& [name, value] : std::exchange(packed_, {})) {
    records_->put(record_name(name), plain_entries(value, {}, records_->wall(), 0));
  }
}

Bytes Container::finish() {
  DYNAKV_CHECK(is_packed() || packed_.empty());
  const RecordOptions& options = records_->options();
  // The scans of lists and streams skip the tombstones at their ends.
  if (!is_packed() && type() != DataType::list && type() != DataType::stream &&
      header_.count <= kCompactedCountMax && header_.bytes <= kCompactedBytesMax &&
      header_.erased > options.erased_per_element * header_.count + options.erased_margin) {
    compact();
  }
  if (is_packed() &&
      (packed_.size() > options.packed_record_count || header_.bytes > options.packed_bytes)) {
    spread();
  }
  Bytes bytes;
  ByteWriter out(bytes);
  write_header(header_, out);
  for (const auto& [name, value] : packed_) {
    out.string(name);
    out.string(value);
  }
  return bytes;
}

}  // namespace dynakv::strong
