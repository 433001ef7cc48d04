#include "dynakv/protocol/storage/clearing_store.h"

#include <algorithm>
#include <limits>

#include "dynakv/protocol/config/canary.h"

namespace dynakv {
namespace {

constexpr ScanLimit kErasePage{1024, 1u << 20};
constexpr ScanLimit kNoLimit{std::numeric_limits<std::size_t>::max()};

}  // namespace

Status ClearingStore::load() {
  const auto records =
      store_.scan(Space::node_state, kClearingPrefix, end_of_prefix(kClearingPrefix), kNoLimit);
  if (!records) return fail(records.error());
  for (const auto& record : *records) {
    if (Status added = add_pending_clear(record, clears_); !added) return added;
  }
  return {};
}

void ClearingStore::clear(BytesView bucket, LayoutVersion version, const SlotSet& slots) {
  if (slots.none() && !clears_.contains(bucket)) return;
  PendingClear& clear = clears_[Bytes(bucket)];
  clear.version = version;
  clear.hidden |= slots;
  clear.resume_at.clear();
  clear.scheduled = clear.hidden;
  clear.is_unsaved = has_unsaved_ = true;
}

bool ClearingStore::has_scheduled() const {
  return std::ranges::any_of(clears_, [](const auto& each) { return each.second.scheduled.any(); });
}

void ClearingStore::retry_damaged() {
  for (auto& [bucket, clear] : clears_) clear.scheduled = clear.hidden;
}

void ClearingStore::erase_some(ScanLimit limit) {
  std::size_t slot_count = 0;
  for (auto& clear : clears_) {
    const SlotSet& scheduled = clear.second.scheduled;
    for (std::uint32_t slot = next_slot(scheduled, 0); slot < kSlotCount;
         slot = next_slot(scheduled, slot + 1)) {
      if (limit.is_reached() || slot_count++ == kSlotsPerStep) return;
      erase_slot(clear, static_cast<Slot>(slot), limit);
    }
  }
}

void ClearingStore::erase_slot(PendingClears::value_type& clear, Slot slot, ScanLimit& budget) {
  auto& [bucket, state] = clear;
  const Bytes prefix = prefix_of_bucket(bucket, slot);
  bool is_erased = false;
  if (is_item_keyspace(bucket)) {
    // A collection may be too large for one step.
    const auto has_more = erase_items(clear, slot, budget);
    if (has_more && *has_more) return;
    is_erased = has_more.has_value();
  } else {
    is_erased = erase_range(Space::objects, prefix, budget).has_value();
  }
  for (const NodeId& owner : callbacks_.hint_owners()) {
    if (canary(Canary::hints_outlive_clear)) break;
    is_erased = erase_range(Space::hints, hint_key(owner, prefix), budget).has_value() && is_erased;
  }
  if (is_erased && state.damaged[to_number(slot)]) {
    // A marker that is left is harmless: the next clear has another version.
    (void)erase_range(Space::node_state, kept_prefix(bucket, slot), budget);
  }
  state.hidden[to_number(slot)] = !is_erased;
  state.damaged[to_number(slot)] = !is_erased;
  state.scheduled.reset(to_number(slot));
  state.is_unsaved = has_unsaved_ = true;
}

Status ClearingStore::erase_range(Space space, const Bytes& prefix, ScanLimit& budget) {
  const Bytes end = end_of_prefix(prefix);
  for (Bytes next = prefix;;) {
    const auto has_more = erase_page(space, next, end, budget);
    if (!has_more) return fail(has_more.error());
    if (!*has_more) return {};
  }
}

Result<bool> ClearingStore::erase_items(PendingClears::value_type& clear, Slot slot,
                                        ScanLimit& budget) {
  const Bytes prefix = prefix_of_bucket(clear.first, slot);
  Bytes& next = clear.second.resume_at.try_emplace(slot, prefix).first->second;
  for (;;) {
    auto has_more = erase_page(Space::objects, next, end_of_prefix(prefix), budget);
    if (!has_more || !*has_more) {
      clear.second.resume_at.erase(slot);
      return has_more;
    }
    if (budget.is_reached()) return true;
  }
}

Result<bool> ClearingStore::erase_page(Space space, Bytes& next, BytesView end, ScanLimit& budget) {
  const auto records = store_.scan(space, next, end, kErasePage);
  if (!records) return fail(records.error());
  for (const auto& record : *records) {
    if (space != Space::node_state) {
      const auto is_old = is_cleared(clears_, store_, space, record.first);
      if (!is_old) return fail(is_old.error());
      if (!*is_old) continue;
      callbacks_.erased(space, record);
    }
    erase(space, record.first);
    if (!budget.is_reached()) budget.take(record);
  }
  if (!records->has_more()) return false;
  next = records->next();
  return true;
}

void ClearingStore::save() {
  has_unsaved_ = false;
  for (auto& [bucket, clear] : clears_) {
    if (!std::exchange(clear.is_unsaved, false)) continue;
    const Bytes key = Bytes(kClearingPrefix) + bucket;
    ++change_count_;
    if (clear.hidden.any()) {
      store_.put(Space::node_state, key, encode_pending_clear(clear));
    } else {
      store_.erase(Space::node_state, key);
    }
  }
  std::erase_if(clears_, [](const auto& each) { return each.second.hidden.none(); });
}

Result<std::optional<Bytes>> ClearingStore::get(Space space, BytesView key) {
  if (clears_.empty()) return store_.get(space, key);
  const auto is_hidden = is_cleared(clears_, store_, space, key);
  if (!is_hidden) return fail(is_hidden.error());
  if (*is_hidden) return std::optional<Bytes>();
  return store_.get(space, key);
}

void ClearingStore::put(Space space, BytesView key, BytesView value) {
  if (!clears_.empty() && !canary(Canary::clear_erases_new_writes)) prepare_put(space, key);
  ++change_count_;
  store_.put(space, key, value);
}

void ClearingStore::prepare_put(Space space, BytesView key) {
  const auto parts = parse_stored_key(space, key);
  if (!parts) return;
  const auto clear = clears_.find(parts->bucket);
  const std::size_t slot = to_number(parts->slot);
  if (clear == clears_.end() || !clear->second.hidden[slot]) return;
  if (!clear->second.damaged[slot]) {
    ScanLimit budget = kErasePage;
    erase_slot(*clear, parts->slot, budget);
    if (!clear->second.hidden[slot]) return;
    clear->second.damaged.set(slot);
    clear->second.is_unsaved = has_unsaved_ = true;
  }
  // The new record takes the place of a hidden one, which no erasure will find any more.
  if (is_cleared(clears_, store_, space, key).value_or(false)) {
    const auto old = store_.get(space, key).value_or(std::nullopt);
    if (old) callbacks_.erased(space, {Bytes(key), *old});
  }
  store_.put(Space::node_state, kept_key(*parts, space, key), kept_value(clear->second.version));
}

Bytes ClearingStore::skip_hidden(Space space, const Bytes& key) const {
  const auto parts = parse_stored_key(space, key);
  if (!parts || clears_.find(parts->bucket)->second.damaged[to_number(parts->slot)]) {
    return key + '\0';
  }
  const std::size_t owner_bytes = space == Space::hints ? sizeof(NodeId) : 0;
  return key.substr(0, owner_bytes) + end_of_bucket(parts->bucket, parts->slot);
}

Result<ScanResult> ClearingStore::scan(Space space, BytesView first, BytesView last,
                                       ScanLimit limit) {
  if (clears_.empty() || space == Space::node_state) return store_.scan(space, first, last, limit);
  ScanResult found(limit);
  Bytes next(first);
  // Few records are read at a time near hidden ones, which are skipped slot by slot.
  std::size_t stride = 8;
  while (!found.has_more() && (last.empty() || next < last)) {
    auto records = store_.scan(space, next, last, found.left().at_most(stride));
    if (!records) return records;
    stride = std::min<std::size_t>(stride * 2, 1024);
    for (auto& record : *records) {
      const auto is_hidden = is_cleared(clears_, store_, space, record.first);
      if (!is_hidden) return fail(is_hidden.error());
      next = *is_hidden ? skip_hidden(space, record.first) : record.first + '\0';
      if (*is_hidden) {
        stride = 1;
      } else {
        found.add(std::move(record.first), std::move(record.second));
      }
    }
    if (!records->has_more()) break;
  }
  return found;
}

Result<ScanResult> ClearingStore::scan_backward(BytesView first, BytesView last, ScanLimit limit) {
  if (clears_.empty()) return store_.scan_backward(first, last, limit);
  ScanResult found(limit);
  for (Bytes end(last); !found.has_more() && first < end;) {
    auto records = store_.scan_backward(first, end, found.left());
    if (!records) return records;
    for (auto& record : *records) {
      const auto is_hidden = is_cleared(clears_, store_, Space::objects, record.first);
      if (!is_hidden) return fail(is_hidden.error());
      end = *is_hidden ? skip_hidden_backward(record.first) : record.first;
      if (!*is_hidden) found.add(std::move(record.first), std::move(record.second));
    }
    if (!records->has_more()) break;
  }
  return found;
}

Bytes ClearingStore::skip_hidden_backward(const Bytes& key) const {
  const auto parts = parse_object_key(key);
  if (!parts || clears_.find(parts->bucket)->second.damaged[to_number(parts->slot)]) return key;
  return prefix_of_bucket(parts->bucket, parts->slot);
}

}  // namespace dynakv
