#include "dynakv/domain/object/object.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/canary.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_value.h"

namespace dynakv {
namespace {

bool dot_less(const Sibling& a, const Sibling& b) { return a.dot < b.dot; }

bool is_expired_value(const Sibling& sibling, WallTime wall) {
  return sibling.payload.is_expired(wall) && !sibling.deleted;
}

bool wins_over(const Sibling& a, const Sibling& b) {
  // An expired copy of a write wins over one that has not expired yet (B20).
  return std::tie(a.payload.written_at, a.dot, a.deleted) >
         std::tie(b.payload.written_at, b.dot, b.deleted);
}

/// Of two entries with one dot, a stub gives way to the full entry.
bool gives_way(const Sibling& own, const Sibling& other) {
  if (canary(DomainCanary::stub_wins_join)) return is_stub(other.payload.value);
  return is_stub(own.payload.value);
}

}  // namespace

std::optional<Object> Object::from_parts(ObjectKind kind, Context context,
                                         std::vector<Sibling> siblings) {
  std::optional<Object> object(kind);
  object->context_ = std::move(context);
  object->siblings_ = std::move(siblings);
  if (!ObjectOutline(*object).is_well_formed()) object.reset();
  return object;
}

void Object::put(const Context& seen, const Dot& dot, Payload payload) {
  DYNAKV_CHECK(dot.counter > 0);
  DYNAKV_CHECK(context_.highest_counter_of(dot.actor) < dot.counter);
  DYNAKV_CHECK(seen.highest_counter_of(dot.actor) < dot.counter);
  Sibling fresh{dot, std::move(payload), false};
  switch (traits_of(kind_).join_rule) {
    case JoinRule::causal:
      return put_sibling(seen, std::move(fresh));
    case JoinRule::latest_timestamp:
      return put_register(std::move(fresh));
    case JoinRule::highest_stamp:
      break;
  }
  DYNAKV_CHECK(kind_ != ObjectKind::strong);  // only its proposer writes such an object
}

void Object::put_register(Sibling&& fresh) {
  Object other(kind_);
  other.context_.add_isolated(fresh.dot);
  other.siblings_.push_back(std::move(fresh));
  join_register(other);
}

void Object::put_sibling(const Context& seen, Sibling&& fresh) {
  const bool keeps_all = canary(DomainCanary::clock_without_dots) && !seen.descends(context_);
  std::erase_if(siblings_, [&](const Sibling& sibling) {
    return (seen.covers(sibling.dot) && !keeps_all) || canary(DomainCanary::put_drops_unseen);
  });
  context_.join(seen);
  context_.advance(fresh.dot);
  siblings_.insert(std::lower_bound(siblings_.begin(), siblings_.end(), fresh, dot_less),
                   std::move(fresh));
  drop_void_siblings();
}

void Object::drop_void_siblings() {
  if (!has_markers(context_) || canary(DomainCanary::join_keeps_void)) return;
  std::erase_if(siblings_,
                [this](const Sibling& each) { return is_void(each.payload.write_id, context_); });
}

StoredAttempt Object::find_attempt(std::uint64_t id) const {
  StoredAttempt found;
  for (const auto& [dot, payload, deleted] : siblings_) {
    if (attempt_of(payload.write_id) == id) found.add(dot, payload.written_at, payload.write_id);
  }
  return found;
}

void Object::void_earlier_attempts(std::uint64_t id, bool adds_marker) {
  DYNAKV_CHECK(is_causal(kind_));
  std::erase_if(siblings_, [id](const Sibling& each) {
    const std::uint64_t its = each.payload.write_id;
    return write_of(its) == write_of(id) && attempt_number(its) < attempt_number(id);
  });
  if (adds_marker) context_.advance(marker_of(id));
}

void Object::remove(const Context& seen) {
  DYNAKV_CHECK(is_causal(kind_));
  std::erase_if(siblings_, [&](const Sibling& sibling) { return seen.covers(sibling.dot); });
  if (!canary(DomainCanary::delete_forgets_context)) context_.join(seen);
  drop_void_siblings();
}

void Object::put_deletion(const Dot& dot, HybridTime at, std::uint64_t write_id) {
  DYNAKV_CHECK(traits_of(kind_).join_rule == JoinRule::latest_timestamp && dot.counter > 0);
  Object other(kind_);
  Payload payload;
  payload.written_at = at;
  payload.write_id = write_id;
  other.context_.add_isolated(dot);
  other.siblings_.push_back({dot, std::move(payload), true});
  join_register(other);
}

void Object::edit(const std::vector<bool>& erased, std::vector<Sibling> added) {
  DYNAKV_CHECK(is_causal(kind_) && erased.size() == siblings_.size());
  std::size_t kept = 0;
  for (std::size_t i = 0; i < erased.size(); ++i) {
    if (erased[i]) continue;
    if (kept != i) siblings_[kept] = std::move(siblings_[i]);
    ++kept;
  }
  siblings_.resize(kept);
  if (added.empty()) return;
  const Dot first = added.front().dot;
  DYNAKV_CHECK(context_.highest_counter_of(first.actor) < first.counter);
  context_.advance(added.back().dot);
  const auto at = std::lower_bound(siblings_.begin(), siblings_.end(), added.front(), dot_less);
  siblings_.insert(at, std::make_move_iterator(added.begin()),
                   std::make_move_iterator(added.end()));
}

void Object::join(const Object& other) {
  DYNAKV_CHECK(kind_ == other.kind_);
  switch (traits_of(kind_).join_rule) {
    case JoinRule::causal:
      return join_siblings(other);
    case JoinRule::latest_timestamp:
      return join_register(other);
    case JoinRule::highest_stamp:
      if (stamp_in(other.context_) > stamp_in(context_)) *this = other;
      return;
  }
}

void Object::join_siblings(const Object& other) {
  std::vector<Sibling> kept;
  kept.reserve(siblings_.size() + other.siblings_.size());
  auto mine = siblings_.begin();
  auto theirs = other.siblings_.begin();
  while (mine != siblings_.end() || theirs != other.siblings_.end()) {
    const bool take_mine =
        theirs == other.siblings_.end() || (mine != siblings_.end() && mine->dot <= theirs->dot);
    if (take_mine && theirs != other.siblings_.end() && mine->dot == theirs->dot) {
      if (kind_ == ObjectKind::crdt && gives_way(*mine, *theirs)) *mine = *theirs;
      kept.push_back(std::move(*mine++));
      ++theirs;
    } else if (take_mine) {
      if (!other.context_.covers(mine->dot) || canary(DomainCanary::join_keeps_covered))
        kept.push_back(std::move(*mine));
      ++mine;
    } else {
      if (!context_.covers(theirs->dot)) kept.push_back(*theirs);
      ++theirs;
    }
  }
  siblings_ = std::move(kept);
  context_.join(other.context_);
  drop_void_siblings();
}

void Object::join_register(const Object& other) {
  if (other.siblings_.empty()) return;
  if (!siblings_.empty() && !wins_over(other.siblings_.front(), siblings_.front())) return;
  siblings_ = other.siblings_;
  context_ = Context{};
  context_.add_isolated(siblings_.front().dot);
}

void Object::shorten_context() {
  DYNAKV_CHECK(is_causal(kind_));
  context_ = Context{};
  for (const Sibling& sibling : siblings_) context_.advance(sibling.dot);
}

std::size_t Object::expire(WallTime wall) {
  switch (traits_of(kind_).join_rule) {
    case JoinRule::causal:
      return traits_of(kind_).has_entries ? expire_entries(wall) : expire_siblings(wall);
    case JoinRule::latest_timestamp:
      return expire_register(wall);
    case JoinRule::highest_stamp:
      break;  // only a proposal expires its value
  }
  return 0;
}

std::size_t Object::expire_entries(WallTime wall) {
  const EntryTable table(*this);
  if (table.is_expired(wall)) return std::exchange(siblings_, {}).size();
  return std::ranges::any_of(table.rows, &EntryRow::is_hidden) ? drop_hidden_entries(*this) : 0;
}

std::size_t Object::expire_siblings(WallTime wall) {
  const std::size_t dropped = std::erase_if(
      siblings_, [wall](const Sibling& sibling) { return is_expired_value(sibling, wall); });
  if (siblings_.empty() && canary(DomainCanary::expiry_forgets_context)) context_ = Context{};
  return dropped;
}

std::size_t Object::expire_register(WallTime wall) {
  if (siblings_.empty() || !is_expired_value(siblings_.front(), wall)) return 0;
  // Without its stamp a register would let an older value win again.
  Sibling& expired = siblings_.front();
  expired.deleted = true;
  expired.payload.value.clear();
  expired.payload.content_type.clear();
  expired.payload.expires_at_ms = 0;
  return 1;
}

std::size_t Object::live_count() const {
  if (traits_of(kind_).has_entries) {
    const auto holds_data = [](const EntryRow& row) { return row.entry.type != DataType::none; };
    return static_cast<std::size_t>(std::ranges::count_if(EntryTable(*this).rows, holds_data));
  }
  return static_cast<std::size_t>(std::count_if(siblings_.begin(), siblings_.end(),
                                                [](const Sibling& s) { return !s.deleted; }));
}

ObjectOutline::ObjectOutline(const Object& object)
    : ObjectOutline(object.kind(), object.context()) {
  for (const auto& [dot, payload, deleted] : object.siblings()) {
    add(dot, deleted, payload.expires_at_ms);
    if (traits_of(kind).has_entries) {
      add_entry(payload.value);
    } else if (dynakv::has_stamps(payload.content_type)) {
      has_stamps = true;
    }
  }
}

void ObjectOutline::add_entry(BytesView encoded) {
  // The members of a set are many, and any bytes are one.
  if (encoded.starts_with(static_cast<char>(EntryKind::member))) {
    has_data = true;
    has_lasting = !has_lifetime;
    return;
  }
  const std::optional<Entry> entry = decode_entry(encoded);
  if (!entry) {
    has_malformed_entry = true;
    return;
  }
  if (entry->kind == EntryKind::head) {
    has_malformed_entry = has_malformed_entry || kind != ObjectKind::strong;
    has_lasting = (has_data && !has_lifetime) || entry->value.starts_with('\1');
    return;
  }
  if (entry->kind == EntryKind::stub) {
    has_stubs = true;
    has_malformed_entry = has_malformed_entry || kind != ObjectKind::crdt;
  }
  has_data = has_data || entry->type != DataType::none;
  add_expiry(entry->deadline_ms);
  // A deadline applies to all entries.
  has_lasting = has_data && !has_lifetime;
  if (entry->kind == EntryKind::mark) ++spare_marks;
  if (entry->kind == EntryKind::subtotal) --spare_marks;
}

bool ObjectOutline::is_well_formed() const {
  const Dot* before = nullptr;
  for (const Dot& dot : dots) {
    if (dot.counter == 0 || !context.covers(dot)) return false;
    if (before != nullptr && !(*before < dot)) return false;
    before = &dot;
  }
  switch (traits_of(kind).join_rule) {
    case JoinRule::causal:
    case JoinRule::highest_stamp:
      return !has_deletion && !has_malformed_entry;
    case JoinRule::latest_timestamp: {
      Context own;
      for (const Dot& dot : dots) own.add_isolated(dot);
      return dots.size() <= 1 && context == own;
    }
  }
  return false;
}

bool ObjectOutline::replaces(const Context& older) const {
  // What the older one has is covered here, and it has none of the siblings that are here.
  return is_causal(kind) && context.descends(older) &&
         std::ranges::none_of(dots, [&](const Dot& dot) { return older.covers(dot); });
}

bool ObjectOutline::includes(const ObjectOutline& other) const {
  const auto is_gone_there = [&](const Dot& dot) {
    return other.context.covers(dot) && !std::ranges::binary_search(other.dots, dot);
  };
  return context.descends(other.context) && std::ranges::none_of(dots, is_gone_there);
}

}  // namespace dynakv
