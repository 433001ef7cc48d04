#include "dynakv/protocol/strong/draft.h"

#include <algorithm>
#include <ranges>

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {
namespace {

/// A scan reads few records first, because most callers want few.
constexpr std::size_t kFirstStride = 16;
constexpr std::size_t kStrideMax = 512;
constexpr std::size_t kStrideBytes = std::size_t{512} << 10;
/// A scan ends when the deletions of expired values have reached this size.
constexpr std::size_t kExpiredBytes = std::size_t{1} << 20;
/// Each round decodes the head, so a read replaces one that has this much that is obsolete.
constexpr std::size_t kObsoleteBytes = std::size_t{16} << 10;

/// Ends the range after this name, in its direction.
void end_after(BytesView name, NameRange& range) {
  if (range.is_reversed) {
    range.first = name;
  } else {
    range.last = Bytes(name) + '\0';
  }
}

bool contains(const NameRange& range, BytesView name) {
  return name >= range.first && (range.last.empty() || name < range.last);
}

}  // namespace

void follow_clock(HeadRecord& record, Stamp ballot, Now now) {
  record.head.receipts.advance(static_cast<std::uint64_t>((now.steady - Instant{}).milliseconds()),
                               ballot_of(record.stamp) == ballot);
}

Draft::Draft(const Source& source, HeadRecord current, Now now)
    : source_(source),
      now_(now),
      found_stamp_(current.stamp),
      had_transient_state_(current.head.effects_id != 0 || !current.head.receipts.empty()) {
  const std::size_t found_bytes = current.head.effects.size() + current.head.receipts.bytes();
  follow_clock(current, ballot(), now);
  head_ = std::move(current.head);
  head_.base = head_.last_effects();
  head_.effects_id = 0;
  head_.effects.clear();
  is_head_changed_ = found_bytes - head_.receipts.bytes() > kObsoleteBytes;
  read_bytes_ = found_bytes + current.value.bytes();
  if (!partition().has_items()) read_.emplace(Bytes(), std::move(current.value));
  if (head_.lock.token != 0 && head_.lock.expires_at_ms <= now.wall.milliseconds) {
    head_.lock = {};
    is_head_changed_ = !canary(StrongCanary::expiry_is_not_decided);
  }
}

Head& Draft::change_head() {
  is_head_changed_ = true;
  return head_;
}

Stamp Draft::stamp() {
  if (stamp_ == 0) stamp_ = ++source_.last_stamp;
  return stamp_;
}

void Draft::begin_operation() {
  undo_.clear();
  earlier_ = nullptr;
  stamp_ = 0;
  ++record_count_;
}

void Draft::roll_back() {
  for (auto& [name, before] : undo_ | std::views::reverse) {
    if (before) {
      changed_[name] = std::move(*before);
    } else {
      changed_.erase(name);
    }
  }
  undo_.clear();
}

Value& Draft::load(BytesView name) {
  if (const auto at = changed_.find(name); at != changed_.end()) return at->second;
  const auto [at, is_new] = read_.try_emplace(Bytes(name));
  if (!is_new) return at->second;
  ++record_count_;
  const Bytes key = partition().key + at->first;
  const auto encoded = source_.store.load({partition().keyspace, key});
  auto record = encoded ? decode_record(*encoded) : Result<Record>(fail(encoded.error()));
  if (record) {
    read_bytes_ += encoded->size();
    at->second = std::move(record->value);
  } else {
    failure_ = record.error();
  }
  return at->second;
}

const Value& Draft::get(BytesView name) {
  if (earlier_ != nullptr) {
    const auto at = earlier_->find(name);
    return at != earlier_->end() ? at->second : load(name);
  }
  Value& value = load(name);
  if (!value.is_expired(now_.wall)) return value;
  if (canary(StrongCanary::expiry_is_not_decided)) return value = {};
  // Not undone with the operation, whose outcome may depend on it.
  store(name, {});
  return load(name);
}

void Draft::put(BytesView name, Object entries) {
  Value value{0, std::move(entries)};
  if (!get(name).exists() && !value.exists()) return;
  const auto changed = changed_.find(name);
  undo_.emplace_back(name,
                     changed != changed_.end() ? std::optional(changed->second) : std::nullopt);
  if (value.exists()) value.version = stamp();
  store(name, std::move(value));
}

void Draft::store(BytesView name, Value value) {
  ++record_count_;
  written_bytes_ += name.size() + value.bytes();
  if (!snapshots().empty()) snapshots().note_change(partition(), name, load(name));
  changed_.insert_or_assign(Bytes(name), std::move(value));
}

void Draft::overlay(const ValueMap& values, std::size_t count_max, NameRange& covered,
                    ValueMap& page) {
  if (!covered.last.empty() && covered.first >= covered.last) return;
  const std::ranges::subrange within(
      values.lower_bound(covered.first),
      covered.last.empty() ? values.end() : values.lower_bound(covered.last));
  const auto add = [&](auto&& ordered) {
    for (const auto& [name, value] : ordered) {
      read_bytes_ += value.bytes();
      page.insert_or_assign(name, value);
      if (--count_max == 0) return end_after(name, covered);
    }
  };
  if (covered.is_reversed) {
    add(within | std::views::reverse);
  } else {
    add(within);
  }
}

Bytes Draft::scan(NameRange range, std::size_t record_count, const Visitor& visit) {
  const std::size_t written_max = written_bytes_ + kExpiredBytes;
  for (std::size_t stride = kFirstStride;; stride = std::min(stride * 4, kStrideMax)) {
    const ScanLimit limit(stride, kStrideBytes);
    auto records = source_.store.scan(partition().head(), range, limit);
    if (!records) failure_ = records.error();
    if (failure_) return {};
    NameRange covered = range;
    if (limit.is_reached_by(*records)) end_after(records->back().first, covered);
    ValueMap page;
    for (auto& [name, encoded] : *records) {
      read_bytes_ += encoded.size();
      auto record = decode_record(encoded);
      if (!record) failure_ = record.error();
      if (failure_) return {};
      page.emplace(std::move(name), std::move(record->value));
    }
    overlay(changed_, stride, covered, page);
    if (earlier_ != nullptr) overlay(*earlier_, stride, covered, page);
    while (!page.empty()) {
      const auto next = page.extract(range.is_reversed ? std::prev(page.end()) : page.begin());
      const Bytes& name = next.key();
      if (!contains(covered, name)) continue;
      ++record_count_;
      const bool has_expired = earlier_ == nullptr && next.mapped().is_expired(now_.wall);
      if (has_expired) get(name);
      const bool goes_on = has_expired || !next.mapped().exists() || visit(name, next.mapped());
      if (!goes_on || record_count-- <= 1 || written_bytes_ >= written_max) {
        return range.is_reversed ? name : name + '\0';
      }
    }
    if (covered.first == range.first && covered.last == range.last) return {};
    if (range.is_reversed) {
      range.last = std::move(covered.first);
    } else {
      range.first = std::move(covered.last);
    }
  }
}

void Draft::tidy() {
  if (!head_.receipts.empty()) return;
  is_head_changed_ = is_head_changed_ || had_transient_state_;
  if (head_.base == 0 || head_.item_count != 0 || !changed_.empty()) return;
  // Tombstones are reaped only when no owner has anything older, so every replica is whole now.
  const auto records = source_.store.scan(partition().head(), {}, 1);
  if (records && records->empty()) change_head().base = 0;
}

Bytes Draft::finish() {
  const Stamp proposal = ++source_.last_stamp;
  if (!partition().has_items()) return encode_record(proposal, load({}), encode_head(head_));
  ByteWriter effects(head_.effects);
  for (const auto& [name, value] : changed_) {
    const bool existed = read_.at(name).exists();
    if (!existed && !value.exists()) continue;
    if (!existed) ++head_.item_count;
    if (!value.exists() && head_.item_count > 0) --head_.item_count;
    effects.string(name);
    effects.string(encode_record(proposal, value, {}));
    head_.effects_id = proposal;
  }
  return encode_record(proposal, {}, encode_head(head_));
}

}  // namespace dynakv::strong
