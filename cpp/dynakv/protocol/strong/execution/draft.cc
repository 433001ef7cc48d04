#include "dynakv/protocol/strong/execution/draft.h"

#include <algorithm>
#include <ranges>
#include <span>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/domain/strong/container_header.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/execution/garbage.h"

namespace dynakv::strong {
namespace {

/// A scan reads few records first, because most callers want few.
constexpr std::size_t kFirstStride = 16;
constexpr std::size_t kStrideMax = 128;
/// A scan ends when it has read this much, which may all have expired or been flushed.
constexpr std::size_t kScanBytes = std::size_t{128} << 20;

/// Records that are only counted cost less than those that are decoded.
constexpr std::size_t kCountedPerRecord = 16;
constexpr std::size_t kCountedPerUnit = 4;

/// Of an effect beyond Value::bytes(), about.
constexpr std::size_t kEffectFrameBytes = 16;

bool contains(const NameRange& range, BytesView name) {
  return name >= range.first && (range.last.empty() || name < range.last);
}

/// Merges stored records with the values that override them. Decoding one record at a time lets
/// each reuse the memory of the last.
struct PageReader {
  std::span<ScanResult::Record> stored;
  ValueMap& own;
  bool is_reversed = false;

  bool empty() const { return stored.empty() && own.empty(); }

  Result<std::pair<Bytes, Value>> take() {
    if (!own.empty()) {
      const auto first = is_reversed ? std::prev(own.end()) : own.begin();
      if (!stored.empty() && stored.front().first == first->first) stored = stored.subspan(1);
      if (stored.empty() || (first->first < stored.front().first) != is_reversed) {
        auto node = own.extract(first);
        return std::pair(std::move(node.key()), std::move(node.mapped()));
      }
    }
    auto& [name, encoded] = stored.front();
    stored = stored.subspan(1);
    auto record = decode_record(encoded);
    if (!record) return fail(record.error());
    return std::pair(std::move(name), std::move(record->value));
  }
};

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
  is_head_changed_ = found_bytes - head_.receipts.bytes() > source_.options.obsolete_bytes;
  read_bytes_ = found_bytes + current.value.bytes();
  if (!partition().has_items()) read_.emplace(Bytes(), std::move(current.value));
  source_.lock_timers.drop_obsolete(partition(), head_.lock, now.steady);
  if (head_.lock.token != 0 && lock_time_left_ms() == 0) {
    head_.lock = {};
    is_head_changed_ = !canary(StrongCanary::expiry_is_not_decided);
  }
}

Head& Draft::change_head() {
  is_head_changed_ = true;
  return head_;
}

void Draft::hold_lock(Lock lock, std::int64_t ttl_ms) {
  lock.expires_at_ms = now_.wall.deadline_after(ttl_ms);
  change_head().lock = lock;
  if (now_.wall.uncertainty_ms == 0) return;
  source_.lock_timers.start(partition(), lock, now_.steady + milliseconds(ttl_ms));
}

Stamp Draft::stamp() {
  if (stamp_ == 0) stamp_ = take_stamp();
  return stamp_;
}

Stamp Draft::take_stamp() {
  DYNAKV_CHECK(ballot_of(source_.last_stamp + 1) == ballot());
  return ++source_.last_stamp;
}

void Draft::begin_operation() {
  undo_.clear();
  earlier_ = nullptr;
  stamp_ = 0;
  is_exhausted_ = has_woken_waiter_ = has_disputed_write_ = false;
  start_ = {record_count_++, read_bytes_ + written_bytes_, effect_bytes_, changed_.size()};
  may_suspend_ = was_suspended_;
  slice_end_ = work() + uncounted_work_ + options().slice_work;
}

void Draft::suspend() {
  if (!may_suspend_) return;
  sometimes(StrongSometimes::program_was_suspended);
  was_suspended_ = true;
  slice_end_ = work() + uncounted_work_ + options().slice_work;
  if (clock_ != nullptr) clock_->pause();
  source_.fiber->suspend();
  if (clock_ != nullptr) clock_->resume();
}

std::size_t Draft::held_bytes() const {
  constexpr std::size_t kBytesPerRecord = 64;
  return record_count_ * kBytesPerRecord + read_bytes_ + written_bytes_ +
         (clock_ != nullptr ? clock_->script_bytes() : 0);
}

Stamp Draft::open_snapshot() {
  snapshots().open(partition(), stamp(), now_.steady);
  return stamp();
}

Status Draft::read_as_of(Stamp snapshot) {
  earlier_ = snapshots().use(partition(), snapshot, now_.steady);
  if (earlier_ != nullptr) return {};
  return fail(ErrorCode::stale,
              "the snapshot of the partition has ended, after a failover or too many writes; "
              "read it again");
}

bool Draft::is_exhausted() {
  pace();
  // It stays so, although later writes may shrink the effects: those before them were cut short.
  is_exhausted_ = is_exhausted_ || failure_ ||
                  record_count_ > start_.record_count + kOperationRecordsMax ||
                  read_bytes_ + written_bytes_ > start_.work_bytes + kOperationWorkBytesMax ||
                  effect_bytes_ > start_.effect_bytes + kOperationEffectBytesMax ||
                  changed_.size() > start_.change_count + kOperationChangesMax;
  return is_exhausted_ || (clock_ != nullptr && clock_->is_exhausted());
}

void Draft::roll_back(std::size_t savepoint) {
  DYNAKV_CHECK(savepoint <= undo_.size());
  for (; undo_.size() > savepoint; undo_.pop_back()) {
    pace(1);
    auto& [name, before, keys_before] = undo_.back();
    if (keys_before) {
      head_.keys.count = keys_before->count;
      head_.keys.flushed_at = keys_before->flushed_at;
      continue;
    }
    const auto changed = changed_.find(name);
    DYNAKV_CHECK(changed != changed_.end());
    count_change(name, changed->second, before ? *before : read_.at(name));
    effect_bytes_ -= name.size() + changed->second.bytes();
    if (before) {
      effect_bytes_ += name.size() + before->bytes();
      changed->second = std::move(*before);
    } else {
      changed_.erase(changed);
    }
  }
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
    static const Value kAbsent;
    const auto at = earlier_->find(name);
    const Value& value = at != earlier_->end() ? at->second : load(name);
    return is_flushed(name, value) ? kAbsent : value;
  }
  Value& value = load(name);
  if (!is_flushed(name, value) && !value.is_expired(now_.wall)) return value;
  if (canary(StrongCanary::expiry_is_not_decided)) return value = {};
  sometimes(StrongSometimes::strong_value_expired, !is_flushed(name, value));
  // The operation's outcome may depend on the deletion, so it stays, unless that caused it.
  const bool is_own = stamp_ != 0 && (value.version == stamp_ || head_.keys.flushed_at == stamp_);
  replace(name, {}, is_own ? Undoing::with_operation : Undoing::never);
  return load(name);
}

void Draft::put(BytesView name, Object entries) {
  pace();
  Value value{0, std::move(entries)};
  if (!get(name).exists() && !value.exists()) return;
  if (value.exists()) value.version = stamp();
  if (now_.wall.uncertainty_ms != 0 &&
      now_.wall.is_disputed(EntryTable(value.entries).deadline_ms())) {
    has_disputed_write_ = true;
  }
  replace(name, std::move(value), Undoing::with_operation);
}

void Draft::disown(BytesView name) { store(name, {}, Undoing::with_operation); }

void Draft::replace(BytesView name, Value value, Undoing undoing) {
  const BytesView id = container_id(load(name));
  if (!id.empty() && id != container_id(value) && !canary(StrongCanary::elements_are_left_behind)) {
    add_marker(id, load(name).version, undoing);
  }
  store(name, std::move(value), undoing);
}

void Draft::add_marker(BytesView id, Stamp version, Undoing undoing) {
  // An undone marker leaves a gap in the numbers.
  const Bytes marker = marker_name(change_head().keys.garbage_end++);
  store(marker, {version, marker_entries(id, {}, now_.wall)}, undoing);
}

void Draft::store(BytesView name, Value value, Undoing undoing) {
  DYNAKV_CHECK(earlier_ == nullptr);
  const Value& before = load(name);
  if (!value.exists() && is_key(name)) value.last_version = before.version;
  const std::size_t bytes = name.size() + value.bytes();
  ++record_count_;
  written_bytes_ += bytes;
  effect_bytes_ += bytes;
  count_change(name, before, value);
  if (key_observer_ && value.exists() && is_key(name) && key_observer_(name.substr(1)))
    has_woken_waiter_ = true;
  if (!snapshots().empty()) {
    snapshots().note_change(partition(), name, is_flushed(name, before) ? Value() : before);
  }
  const auto [at, is_new] = changed_.try_emplace(Bytes(name));
  if (!is_new) effect_bytes_ -= name.size() + at->second.bytes();
  if (undoing == Undoing::with_operation) {
    undo_.push_back({at->first, is_new ? std::nullopt : std::optional(std::move(at->second))});
  }
  at->second = std::move(value);
}

void Draft::count_change(BytesView name, const Value& before, const Value& after) {
  if (!is_key(name)) return;
  if (after.exists() && !is_flushed(name, after)) ++head_.keys.count;
  if (before.exists() && !is_flushed(name, before) && head_.keys.count > 0) --head_.keys.count;
}

void Draft::flush_keys() {
  // What this operation has written has the stamp of the flush, and would survive it.
  for (std::size_t i = undo_.size(); i > 0 && !undo_[i - 1].keys_before; --i) {
    const Bytes name = undo_[i - 1].name;
    if (is_key(name)) put(name, Object(ObjectKind::crdt));
  }
  KeyState& keys = head_.keys;
  undo_.push_back({.keys_before = std::make_unique<KeyState>(keys)});
  ++record_count_;
  // Release 0.2.0 could leave keys that are not counted.
  if (keys.count == 0 && head_.item_count == 0) return;
  snapshots().close(partition());
  change_head().keys = {0, stamp(), {}, keys.garbage_first, keys.garbage_end};
}

void Draft::change_key_count(std::int64_t change) {
  undo_.push_back({.keys_before = std::make_unique<KeyState>(head_.keys)});
  std::uint64_t& count = change_head().keys.count;
  const auto amount = static_cast<std::uint64_t>(change);
  count = change >= 0 ? count + amount : count - std::min(count, -amount);
}

void Draft::sweep(std::size_t record_count) {
  if (head_.keys.flushed_at == 0) return;
  const Bytes prefix(1, kKeyTag);
  is_sweeping_ = true;
  Bytes next = scan({std::max(prefix, head_.keys.sweep_from), end_of_prefix(prefix)}, record_count,
                    [this, bytes_max = read_bytes_ + options().stride_bytes](
                        BytesView, const Value&) { return read_bytes_ < bytes_max; });
  is_sweeping_ = false;
  sometimes(StrongSometimes::sweep_took_proposals, !next.empty());
  if (next.empty()) head_.keys.flushed_at = 0;
  change_head().keys.sweep_from = std::move(next);
}

Bytes Draft::new_container_id() {
  Bytes id = sortable(stamp());
  ByteWriter(id).varint(container_count_++);
  return id;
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
      if (--count_max == 0) {
        covered.end() = covered.after(name);
        return;
      }
    }
  };
  if (covered.is_reversed) {
    add(within | std::views::reverse);
  } else {
    add(within);
  }
}

Bytes Draft::scan(NameRange range, std::size_t record_count, const Visitor& visit) {
  DYNAKV_CHECK(record_count > 0);
  const std::size_t written_max = written_bytes_ + options().expired_bytes;
  const std::size_t read_max = read_bytes_ + kScanBytes;
  bool is_at_tombstone = false;
  for (std::size_t stride = kFirstStride;; stride = std::min(stride * 4, kStrideMax)) {
    pace();
    ItemScanner& items = source_.store.items();
    NameRange stored = range;
    if (items.skip_tombstones(partition().head(), stored) && is_at_tombstone) stride = kFirstStride;
    auto records = items.scan(partition().head(), stored, {stride, options().stride_bytes});
    if (!records) failure_ = records.error();
    if (failure_) return {};
    NameRange covered = range;
    const bool ends_early = records->size() < stride && canary(StrongCanary::short_page_ends_scan);
    if (records->has_more() && !ends_early) covered.end() = covered.after(records->back().first);
    for (const auto& [name, encoded] : *records) read_bytes_ += encoded.size();
    if (!records->empty()) is_at_tombstone = !shape_of(records->back().second).has_value;
    ValueMap own;
    overlay(changed_, stride, covered, own);
    if (earlier_ != nullptr) overlay(*earlier_, stride, covered, own);
    for (PageReader page{{records->begin(), records->end()}, own, range.is_reversed};
         !page.empty();) {
      const auto next = page.take();
      if (!next) failure_ = next.error();
      if (failure_) return {};
      const auto& [name, value] = *next;
      if (!contains(covered, name)) continue;
      ++record_count_;
      const bool was_flushed = is_flushed(name, value);
      const bool is_due =
          was_flushed ? is_sweeping_ : earlier_ == nullptr && value.is_expired(now_.wall);
      if (is_due) get(name);
      const bool goes_on = is_due || was_flushed || !value.exists() || visit(name, value);
      if (!goes_on || record_count-- <= 1 || written_bytes_ >= written_max ||
          read_bytes_ >= read_max) {
        return range.after(name);
      }
    }
    if (covered.first == range.first && covered.last == range.last) return {};
    sometimes(StrongSometimes::partition_scan_went_on);
    range.start() = std::move(covered.end());
  }
}

std::ptrdiff_t Draft::growth_in(const NameRange& range) {
  std::ptrdiff_t growth = 0;
  for (auto at = changed_.lower_bound(range.first); at != changed_.end() && at->first < range.last;
       ++at, ++record_count_) {
    growth += (at->second.exists() ? 1 : 0) - (read_.at(at->first).exists() ? 1 : 0);
  }
  return growth;
}

std::size_t Draft::skip(NameRange& range, std::size_t count) {
  DYNAKV_CHECK(earlier_ == nullptr && range.first.starts_with(kElementTag) && !range.last.empty());
  std::size_t left = count;
  std::size_t stretch_max = count;
  while (left > 0 && !range.empty() && !is_exhausted()) {
    const std::size_t asked = std::min(left, stretch_max);
    auto stretch = source_.store.items().count(partition().head(), range, asked);
    if (!stretch) failure_ = stretch.error();
    if (failure_) break;
    record_count_ += 1 + stretch->examined_count / kCountedPerRecord;
    uncounted_work_ += stretch->examined_count / kCountedPerUnit;
    NameRange part = range;
    part.end() = std::move(stretch->end);
    const std::size_t live_count = stretch->live_count + static_cast<std::size_t>(growth_in(part));
    if (live_count <= left) {
      left -= live_count;
      range.start() = std::move(part.end());
    } else if (std::min(asked, stretch->live_count) > options().block_record_count) {
      // The draft's own records have made it too long.
      stretch_max = std::min(asked, stretch->live_count) / 2;
    } else {
      range.start() = part.end();
      scan_all(*this, part, [&](BytesView name, const Value&) {
        if (--left == 0) range.start() = range.after(name);
        return left > 0;
      });
    }
  }
  return count - left;
}

void Draft::tidy() {
  if (!head_.receipts.empty()) return;
  is_head_changed_ = is_head_changed_ || had_transient_state_;
  if (head_.base == 0 || head_.item_count != 0 || !changed_.empty() || head_.keys.has_garbage()) {
    return;
  }
  // Tombstones are reaped only when no owner has anything older, so every replica is whole now.
  const auto records = source_.store.items().scan(partition().head(), {}, 1);
  if (records && (records->empty() || canary(StrongCanary::tidying_skips_tombstones))) {
    change_head().base = 0;
  }
}

std::pair<Stamp, Bytes> Draft::finish() {
  DYNAKV_CHECK(!failure_ && earlier_ == nullptr);
  const Stamp proposal = take_stamp();
  if (!partition().has_items()) {
    return {proposal, encode_record(proposal, load({}), encode_head(head_))};
  }
  head_.effects.reserve(effect_bytes_ + kEffectFrameBytes * changed_.size());
  ByteWriter effects(head_.effects);
  for (const auto& [name, value] : changed_) {
    pace(1);
    const Value& stored = read_.at(name);
    if (!stored.exists() && !value.exists() && stored.last_version == value.last_version) continue;
    if (value.exists()) ++head_.item_count;
    if (stored.exists() && head_.item_count > 0) --head_.item_count;
    effects.string(name);
    effects.string(encode_record(proposal, value, {}));
    head_.effects_id = proposal;
  }
  const Bytes head = encode_head(head_);
  pace(head.size() / kUnitBytes);
  return {proposal, encode_record(proposal, {}, head)};
}

void Draft::release() {
  for (; !undo_.empty(); undo_.pop_back()) {
    if (undo_.size() % kCountedPerUnit == 0) pace(1);
  }
  for (ValueMap* values : {&read_, &changed_}) {
    for (; !values->empty(); values->erase(values->begin())) {
      if (values->size() % kCountedPerUnit == 0) pace(1);
    }
  }
}

}  // namespace dynakv::strong
