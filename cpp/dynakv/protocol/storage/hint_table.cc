#include "dynakv/protocol/storage/hint_table.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/hash.h"
#include "dynakv/domain/object/expired_values.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/storage/space_rule.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

/// What is read at a time to count the hints of earlier runs: one of them may have megabytes.
constexpr ScanLimit kLoadPage(1024, 1u << 20);
/// Hints leave this much of the headroom to the node's own replicas.
constexpr std::uint32_t kHeadroomPercentMin = 25;
constexpr Duration kClockSavePause = seconds(60);

struct Record {
  std::uint64_t version = 0;
  std::uint64_t run = 0;
  ActorId actor{};
  std::uint64_t counter = 0;
  Duration accepted;
  BytesView object;
};

/// Marks the reader bad when it is longer than a Duration can be.
Duration read_duration(ByteReader& in) {
  const auto count = in.fixed<std::uint64_t>();
  if (count > static_cast<std::uint64_t>(Instant::far_future().nanoseconds) / 1'000'000) {
    in.refuse();
    return {};
  }
  return milliseconds(static_cast<std::int64_t>(count));
}

Result<Record> decode_record(BytesView bytes) {
  ByteReader in(bytes);
  Record record;
  record.version = in.fixed<std::uint64_t>();
  record.run = in.fixed<std::uint64_t>();
  record.actor = static_cast<ActorId>(in.fixed<std::uint64_t>());
  record.counter = in.fixed<std::uint64_t>();
  record.accepted = read_duration(in);
  record.object = in.string();
  if (!in.finished()) return fail(ErrorCode::corruption, "a stored hint is malformed");
  return record;
}

Bytes encode_record(const Record& record) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(record.version);
  out.fixed(record.run);
  out.fixed(to_number(record.actor));
  out.fixed(record.counter);
  out.fixed(static_cast<std::uint64_t>(record.accepted.milliseconds()));
  out.string(record.object);
  return bytes;
}

}  // namespace

Result<BytesView> object_of_hint(BytesView stored) {
  const auto record = decode_record(stored);
  if (!record) return fail(record.error());
  return record->object;
}

HintTable::HintTable(Store& store, Random random, const HintOptions& options)
    : store_(store), random_(random), options_(options) {}

Status HintTable::load(Now now, std::uint64_t run, bool past_is_proven) {
  run_ = run;
  trusts_past_ = past_is_proven;
  if (canary(Canary::hints_forgotten_at_restart)) return {};
  const auto clock = store_.get(Space::node_state, kHintClockKey);
  if (!clock) return fail(clock.error());
  if (clock->has_value()) {
    ByteReader in(**clock);
    clock_saved_ = read_duration(in);
    if (!in.finished()) return fail(ErrorCode::corruption, "the stored hint clock is malformed");
  }
  Duration run_before = clock_saved_;
  Bytes first;
  for (;;) {
    auto records = store_.scan(Space::hints, first, {}, kLoadPage);
    if (!records) return fail(records.error());
    for (const auto& [key, value] : *records) {
      const auto record = decode_record(value);
      const auto parts = parse_hint_key(key);
      if (!record || !parts) {
        ++malformed_count_;
        continue;
      }
      HintTotals& totals = totals_[parts->owner];
      totals.ages.add(record->accepted);
      note_expiries(now, record->object);
      run_before = std::max(run_before, record->accepted);
      ++totals.count;
      totals.bytes += key.size() + value.size();
      bytes_ += key.size() + value.size();
    }
    sometimes(Sometimes::hint_survived_restart, !records->empty());
    if (!records->has_more()) break;
    first = records->next();
  }
  clock_.start(now.steady, run_before);
  return {};
}

void HintTable::save_clock(Now now) {
  const Duration reading = clock_.read(now.steady);
  if (totals_.empty() || reading - clock_saved_ < kClockSavePause) return;
  clock_saved_ = reading;
  Bytes value;
  ByteWriter(value).fixed(static_cast<std::uint64_t>(reading.milliseconds()));
  store_.put(Space::node_state, kHintClockKey, value);
}

Duration HintTable::oldest_age(Instant now, const NodeId& owner) const {
  const auto totals = totals_.find(owner);
  return totals == totals_.end() ? Duration{} : totals->second.ages.oldest(clock_.read(now));
}

Status HintTable::check_headroom() {
  if (store_.spare_space().headroom_percent >= kHeadroomPercentMin) return {};
  ++refused_count_;
  return fail(ErrorCode::disk_full,
              "the node's disk is too full for hints; nothing was stored; free space on it");
}

Status HintTable::may_accept(Now now, const NodeId& owner, HintNeed need) {
  const bool too_old =
      oldest_age(now.steady, owner) > options_.age_max && !canary(Canary::hint_age_restarts);
  if (too_old || bytes_ >= options_.bytes_max) {
    if (need == HintNeed::for_quorum && !canary(Canary::needed_hint_is_refused)) {
      sometimes(Sometimes::needed_hint_passed_limit);
      return {};
    }
    if (canary(Canary::full_hints_dropped)) {
      const auto dropped = page(owner, {}, kLoadPage);
      for (const Hint& hint : dropped->hints) erase_if_unchanged(now, owner, hint);
      return {};
    }
    sometimes(Sometimes::hint_refused);
    ++refused_count_;
    return fail(ErrorCode::overloaded,
                too_old ? "the owner has been down for longer than the maximum hint age"
                        : "this node reached its hint storage limit");
  }
  return {};
}

Result<HintTable::Draft> HintTable::read(const NodeId& owner, const KeyRef& key, ObjectKind kind) {
  Draft draft;
  draft.store_key = hint_key(owner, object_key(key));
  draft.owner = owner;
  draft.object = Object(kind);
  const auto stored = store_.get(Space::hints, draft.store_key);
  if (!stored) return fail(stored.error());
  if (!stored->has_value()) return draft;
  const auto record = decode_record(**stored);
  if (!record) return fail(record.error());
  draft.version = record->version;
  draft.run = record->run;
  draft.actor = record->actor;
  draft.counter = record->counter;
  draft.accepted = record->accepted;
  draft.old_bytes = draft.store_key.size() + (*stored)->size();
  if (!record->object.empty()) {
    auto object = decode_object(record->object);
    if (!object) return fail(object.error());
    draft.object = std::move(*object);
  }
  return draft;
}

void HintTable::note_expiries(Now now, BytesView encoded) {
  if (encoded.empty()) return;
  const auto outline = decode_outline(encoded);
  if (!outline) return;
  needs_new_format_ = needs_new_format_ || outline->needs_new_format();
  if (!outline->has_lifetime) return;
  const Object object = decode_object(encoded).value();
  const std::vector<std::int64_t> times = freeing_times(object, {});
  for (std::size_t i = 0; i < times.size(); ++i) {
    if (times[i] != 0) expiries_.add(now.wall, times[i], object.siblings()[i].payload.value.size());
  }
}

void HintTable::write(Now now, const Draft& draft, BytesView object) {
  note_expiries(now, object);
  const Bytes value = encode_record(
      {draft.version + 1, draft.run, draft.actor, draft.counter, draft.accepted, object});
  const std::uint64_t size = draft.store_key.size() + value.size();
  HintTotals& totals = totals_[draft.owner];
  if (draft.old_bytes == 0) {
    ++totals.count;
    totals.ages.add(draft.accepted);
  }
  totals.bytes += size - draft.old_bytes;
  bytes_ += size - draft.old_bytes;
  store_.put(Space::hints, draft.store_key, value);
}

Result<HintTable::Draft> HintTable::open(Now now, const NodeId& owner, const KeyRef& key,
                                         ObjectKind kind, HintNeed need) {
  if (const Status accepted = may_accept(now, owner, need); !accepted)
    return fail(accepted.error());
  auto draft = read(owner, key, kind);
  if (draft && draft->old_bytes == 0) draft->accepted = clock_.read(now.steady);
  return draft;
}

Dot HintTable::next_dot(Draft& draft, const Context& seen) {
  const bool is_vouched_for = draft.run == run_ || (trusts_past_ && draft.run != 0);
  const bool is_known = to_number(draft.actor) != 0 && is_vouched_for &&
                        seen.highest_counter_of(draft.actor) <= draft.counter &&
                        draft.object.context().highest_counter_of(draft.actor) <= draft.counter;
  if (!is_known && !(canary(Canary::hint_actor_outlives_loss) && to_number(draft.actor) != 0)) {
    sometimes(Sometimes::hint_actor_retired, to_number(draft.actor) != 0);
    draft.actor = static_cast<ActorId>(random_.next() | 1);
    if (canary(Canary::hint_actor_outlives_record)) {
      draft.actor = static_cast<ActorId>(hash64(draft.store_key) | 1);
    }
    draft.counter = 0;
    draft.run = run_;
  }
  return {draft.actor, ++draft.counter};
}

void HintTable::save(Now now, const Draft& draft) {
  write(now, draft, encode_object(draft.object));
}

bool HintTable::shrink(Now now, const NodeId& owner, const KeyRef& key, const Object& object) {
  auto draft = read(owner, key, object.kind());
  const Bytes encoded = encode_object(object);
  if (!draft || !check_space(store_, false, encoded.size())) return false;
  --draft->version;  // write() raises it
  write(now, *draft, encoded);
  return true;
}

Status HintTable::keep(Now now, const NodeId& owner, const KeyRef& key, const Object& object,
                       HintNeed need) {
  auto draft = open(now, owner, key, object.kind(), need);
  if (!draft) return fail(draft.error());
  const Object before = draft->object;
  sometimes(Sometimes::hint_joined, draft->old_bytes > 0);
  join_as(object.kind(), draft->object, object);
  // Keeping the same again changes nothing, and must not keep a delivery from ending.
  if (draft->old_bytes != 0 && draft->object == before) return {};
  const Bytes encoded = encode_object(draft->object);
  const bool is_tight =
      is_full(store_) || store_.spare_space().headroom_percent < kHeadroomPercentMin;
  const bool is_adding = is_tight && adds_data(key, object.kind(), before, object);
  if (Status space = check_space(store_, is_adding, encoded.size()); !space) {
    ++refused_count_;
    return space;
  }
  if (Status space = is_adding ? check_headroom() : Status(); !space) return space;
  write(now, *draft, encoded);
  return {};
}

bool HintTable::keep_marker(Now now, const NodeId& owner, const KeyRef& key, ObjectKind kind) {
  if (!may_accept(now, owner, HintNeed::optional)) return false;
  auto draft = read(owner, key, kind);
  if (!draft) return false;
  if (draft->old_bytes == 0) draft->accepted = clock_.read(now.steady);
  write(now, *draft, draft->object.is_absent() ? Bytes() : encode_object(draft->object));
  return true;
}

bool HintTable::has_hint(const NodeId& owner, const KeyRef& key) const {
  if (!has_hints_for(owner)) return false;
  const auto record = store_.get(Space::hints, hint_key(owner, object_key(key)));
  return !record || record->has_value();
}

Result<Object> HintTable::find(const std::vector<NodeId>& owners, const KeyRef& key,
                               ObjectKind kind) {
  Object found(kind);
  for (const NodeId& owner : owners) {
    if (!has_hints_for(owner)) continue;
    const auto draft = read(owner, key, kind);
    if (!draft) return fail(draft.error());
    join_as(kind, found, draft->object);
  }
  return found;
}

Result<HintPage> HintTable::page(const NodeId& owner, BytesView first, ScanLimit limit) {
  auto scanned =
      scan_round_damage(store_, {Space::hints, hint_key(owner, {}), Bytes(first)}, limit);
  if (!scanned) return fail(scanned.error());
  HintPage page{{}, std::move(scanned->next), scanned->is_last};
  page.hints.reserve(scanned->records.size());
  for (auto& [store_key, value] : scanned->records) {
    const auto record = decode_record(value);
    const auto parts = parse_hint_key(store_key);
    if (!record || !parts) continue;
    page.hints.push_back({store_key, record->version, Bytes(parts->bucket), Bytes(parts->key),
                          Bytes(record->object)});
  }
  return page;
}

std::optional<Hint> HintTable::find_marker(const NodeId& owner, const KeyRef& key) {
  if (!has_hints_for(owner)) return std::nullopt;
  Bytes store_key = hint_key(owner, object_key(key));
  const auto stored = store_.get(Space::hints, store_key);
  if (!stored || !stored->has_value()) return std::nullopt;
  const auto record = decode_record(**stored);
  if (!record || !record->object.empty()) return std::nullopt;
  return Hint{std::move(store_key), record->version, Bytes(key.bucket), Bytes(key.key), {}};
}

void HintTable::erase_if_unchanged(Now now, const NodeId& owner, const Hint& hint) {
  const auto stored = store_.get(Space::hints, hint.store_key);
  const auto totals = totals_.find(owner);
  if (!stored || !stored->has_value() || totals == totals_.end()) return;
  auto record = decode_record(**stored);
  if (!record) return;
  totals->second.ages.remove(record->accepted);
  const bool has_changed = record->version != hint.version;
  sometimes(Sometimes::hint_changed_on_its_way, has_changed);
  if (has_changed && !canary(Canary::hint_erased_though_changed)) {
    record->accepted = clock_.read(now.steady);
    totals->second.ages.add(record->accepted);
    return store_.put(Space::hints, hint.store_key, encode_record(*record));
  }
  const std::uint64_t size = hint.store_key.size() + (*stored)->size();
  store_.erase(Space::hints, hint.store_key);
  bytes_ -= size;
  totals->second.bytes -= size;
  if (--totals->second.count == 0) totals_.erase(totals);
}

SlotSet HintTable::slots_of(BytesView bucket) {
  SlotSet slots;
  if (totals_.empty()) return slots;
  ScanLimit budget = kLoadPage;
  for (Bytes first; !budget.is_reached();) {
    const auto records = store_.scan(Space::hints, first, {}, budget);
    if (!records) break;
    for (const auto& record : *records) {
      budget.take(record);
      const auto parts = parse_hint_key(record.first);
      if (parts && parts->bucket == bucket) slots.set(to_number(KeyRef(bucket, parts->key).slot()));
    }
    if (!records->has_more()) return slots;
    first = records->next();
  }
  return slots.set();
}

void HintTable::note_erased(const ScanLimit::Record& stored) {
  const auto parts = parse_hint_key(stored.first);
  const auto record = decode_record(stored.second);
  const auto totals = parts && record ? totals_.find(parts->owner) : totals_.end();
  if (totals == totals_.end()) return;
  const std::uint64_t size = stored.first.size() + stored.second.size();
  totals->second.ages.remove(record->accepted);
  bytes_ -= size;
  totals->second.bytes -= size;
  if (--totals->second.count == 0) totals_.erase(totals);
}

std::uint64_t HintTable::total_count() const {
  std::uint64_t count = 0;
  for (const auto& [owner, totals] : totals_) count += totals.count;
  return count;
}

}  // namespace dynakv
