#include "dynakv/protocol/repair/handover.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/space_rule.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr TimerId kHandoverTimer{TimerKind::handover, 0};
/// Of one scan of hints or copies.
constexpr std::size_t kHandoverScanBytes = 256u << 10;
/// Items that the owners hold are erased in larger steps than copies, since they are adjacent.
constexpr std::size_t kHeldItemsPerCopy = 2;
/// Of the objects that are read for one page, or erased in one step.
constexpr std::size_t kHandoverPageBytes = 2u << 20;

}  // namespace

void Handover::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void Handover::add_to(Counters& counters) const {
  counters["handed_over"] += given_count_;
  counters["leftovers"] += leftovers_.may_exist ? 1 : 0;
}

Status Handover::start(Now now, Outbox& out) {
  begin(now, out);
  return {};
}

void Handover::handle_new_layout(Now now, const LayoutNews& news, Outbox& out) {
  items_.forget();
  if (news.has_new_places) begin(now, out);
}

void Handover::begin(Now now, Outbox& out) {
  transfers_.clear();
  leftovers_.may_exist =
      view_.has_member(identity_.id()) && to_number(view_.layout().move.begun_from) != 0;
  if (!leftovers_.may_exist) return;
  const Layout& layout = view_.layout();
  n_min_ = *layout.copy_counts().begin();
  const std::vector<NodeId> idle = idle_members(layout);
  is_idle_ = std::find(idle.begin(), idle.end(), identity_.id()) != idle.end();
  pause_ = options_.retry_pause;
  begin_pass(now, options_.pause, out);
}

void Handover::begin_pass(Now now, Duration pause, Outbox& out) {
  is_unfinished_ = false;
  next_.clear();
  owners_left_.clear();
  slots_.begin(n_min_);
  pages_.clear();
  asks_pages_ = true;
  items_.forget();
  for (const auto& [owner, totals] : hints_.totals()) owners_left_.push_back(owner);
  out.set_timer(kHandoverTimer, now.steady + pause);
}

bool Handover::may_go_on() const {
  if (owners_left_.empty() && !slots_.is_done()) return !slots_.is_waiting();
  if (owners_left_.empty() && asks_pages_) return !pages_.is_waiting();
  return transfers_.empty() || (has_room() && !is_at_end());
}

void Handover::arm(Now now, Outbox& out) const {
  const Duration pause = foreground_.is_busy(now.steady) ? options_.busy_pause : options_.pause;
  out.set_timer(kHandoverTimer, now.steady + (may_go_on() ? pause : options_.patience));
}

void Handover::handle_timer(Now now, TimerId, Outbox& out) {
  if (!leftovers_.may_exist) return;
  for (auto at = transfers_.begin(); at != transfers_.end();) {
    const Transfer& transfer = at->second;
    const auto is_receiving = [&](const NodeId& owner) {
      return view_.may_be_in_transit(now.steady, owner, transfer.sent_at);
    };
    const bool is_late = now.steady - transfer.sent_at >= options_.patience &&
                         std::ranges::none_of(transfer.copies.waiting_nodes(), is_receiving);
    is_unfinished_ = is_unfinished_ || is_late;
    at = is_late ? transfers_.erase(at) : std::next(at);
  }
  if (!owners_left_.empty()) {
    take_in_hints(now);
  } else if (!slots_.is_done()) {
    forget_held();
    if (slots_.found().empty()) slots_.ask(now, ids_, out);
  } else if (asks_pages_) {
    turn_page(now, out);
  } else {
    look(now, out);
  }
  if (!is_at_end() || !transfers_.empty()) return arm(now, out);
  leftovers_.may_exist = is_unfinished_;
  if (!is_unfinished_) return;
  begin_pass(now, pause_, out);
  pause_ = std::min(pause_ * 2, options_.retry_pause_max);
}

void Handover::take_in_hints(Now now) {
  const NodeId owner = owners_left_.back();
  const auto page = hints_.page(owner, next_, {options_.window, kHandoverScanBytes});
  if (!page) return;  // the store serves no more
  for (const Hint& hint : page->hints) {
    const KeyRef key(hint.bucket, hint.key);
    const ObjectKind kind = view_.layout().properties_of(hint.bucket).kind;
    const bool is_for_owner =
        view_.ring().owns(owner, key.slot(), view_.layout().copies_of(hint.bucket));
    if (is_for_owner && !is_idle_) continue;
    sometimes(Sometimes::hint_lost_its_owner);
    // A marker stands for a copy that is here already.
    const Result<Context> merged =
        hint.object.empty() ? Context() : objects_.merge_cold(key, kind, hint.object);
    if (merged) hints_.erase_if_unchanged(now, owner, hint);
    if (!merged && merged.error().code == ErrorCode::disk_full) is_unfinished_ = true;
  }
  next_ = page->is_last ? Bytes() : page->next;
  if (page->is_last) owners_left_.pop_back();
}

void Handover::forget_held() {
  std::deque<SlotCopies>& found = slots_.found();
  const std::size_t count_max = options_.erase_count;
  for (std::size_t left = count_max; !found.empty() && left > 0;) {
    left -= std::min(left, forget_some(found.front(), left));
    if (next_.empty()) found.pop_front();
  }
  std::vector<std::uint32_t> next;
  for (const SlotCopies& copies : found) {
    if (next.size() == kSlotsAheadMax) break;
    if (next.empty() || next.back() != copies.slot) next.push_back(copies.slot);
  }
  read_ahead(store_, next, next_, {count_max, kHandoverScanBytes});
}

std::size_t Handover::forget_some(SlotCopies& copies, std::size_t count_max) {
  if (slot_of_place(next_) != copies.slot) next_ = begin_of_slot(copies.slot);
  const ScanStart start{.first = std::exchange(next_, {}), .slot_end = copies.slot + 1u};
  if (!has_copies(trees_, copies)) return 0;
  auto page = scan_round_damage(store_, start, {count_max, kHandoverScanBytes});
  if (!page) return 0;  // the store serves no more
  note_damage(*page);
  const auto slot = static_cast<Slot>(copies.slot);
  // The actor vouches for every event that it ever made in the slot.
  actors_.retire(slot);
  for (const auto& [store_key, object] : page->records) {
    const auto parts = parse_object_key(store_key);
    if (!parts || view_.layout().copies_of(parts->bucket) != copies.n) continue;
    objects_.erase({parts->bucket, parts->key}, object);
    ++given_count_;
  }
  if (!page->is_last && !page->has_damage) {
    next_ = std::move(page->next);
    copies.digest = trees_.sure_digests_of(slot)[copies.n];
  }
  return page->records.size();
}

void Handover::note_damage(const ScannedPage& page) {
  if (!page.has_damage) return;
  const auto slot = static_cast<Slot>(slot_of_place(page.next) - 1);
  objects_.note_damage(slot);
  // What lies behind it is seen when the slot is mended, if it can be.
  is_unfinished_ = is_unfinished_ || identity_.incomplete().contains(slot);
}

bool Handover::find_foreign() {
  const auto is_empty = [this](std::uint32_t slot) {
    return trees_.is_sure(static_cast<Slot>(slot)) &&
           trees_.sure_digests_of(static_cast<Slot>(slot)).empty();
  };
  std::uint32_t slot = slot_of_place(next_);
  while (slot < kSlotCount && (owns(slot, n_min_) || is_empty(slot))) ++slot;
  if (next_.empty() || slot != slot_of_place(next_)) next_ = begin_of_slot(slot);
  if (slot >= kSlotCount) return false;
  // Without trees, most slots that others own are empty too: goes straight to the next copy.
  const auto found = scan_round_damage(store_, {.first = next_}, 1);
  if (!found) return false;
  note_damage(*found);
  if (found->records.empty()) {
    next_ = found->next;
    return false;
  }
  const std::uint32_t at = slot_of_place(found->records.front().first);
  if (at != slot) next_ = begin_of_slot(at);
  return !owns(at, n_min_);
}

void Handover::turn_page(Now now, Outbox& out) {
  if (pages_.is_waiting() && now.steady - pages_.asked_at() < options_.patience) return;
  for (const ObjectVersion& held : pages_.take_held()) {
    const ObjectKeyParts parts = parse_object_key(held.store_key).value();
    auto stored = store_.get(Space::objects, held.store_key);
    if (!stored && stored.error().code == ErrorCode::corruption) objects_.note_damage(parts.slot);
    const std::optional<Bytes> own = std::move(stored).value_or(std::nullopt);
    if (!own || digest_of_object(*own) != held.digest) continue;
    // The actor vouches for every event that it ever made in the slot.
    actors_.retire(parts.slot);
    objects_.erase({parts.bucket, parts.key}, *own);
    ++given_count_;
  }
  if (slot_of_place(next_) >= kSlotCount) {
    asks_pages_ = false;
    return next_.clear();
  }
  ScanLimit left{options_.erase_count, kHandoverPageBytes};
  for (std::size_t i = 0; i < options_.erase_count && !left.is_reached(); ++i) {
    if (!find_foreign()) {
      if (slot_of_place(next_) >= kSlotCount) break;
      continue;
    }
    const std::uint32_t slot = slot_of_place(next_);
    auto page = scan_round_damage(store_, {.first = next_, .slot_end = slot + 1}, left);
    if (!page) break;
    note_damage(*page);
    for (const auto& record : page->records) {
      left.take(record);
      const auto parts = parse_object_key(record.first);
      if (!parts || owns(slot, view_.layout().copies_of(parts->bucket))) continue;
      // HeldItems proves a whole partition at once.
      if (is_item_keyspace(parts->bucket) && view_.strong_properties_of(parts->bucket) != nullptr) {
        page->next = end_of_bucket(parts->bucket, parts->slot);
        break;
      }
      pages_.add({parts->bucket, parts->key}, record.first, record.second);
    }
    next_ = std::move(page->next);
  }
  pages_.ask(now, ids_, out);
}

void Handover::look(Now now, Outbox& out) {
  for (std::size_t i = 0; i < options_.scan_count && has_room() && !is_at_end(); ++i) {
    if (!find_foreign()) continue;
    const std::uint32_t slot = slot_of_place(next_);
    const bool is_in_held_items = items_.is_within(next_);
    const ScanLimit limit =
        is_in_held_items ? ScanLimit{options_.erase_count * kHeldItemsPerCopy, kHandoverPageBytes}
                         : ScanLimit{options_.window - transfers_.size(), kHandoverScanBytes};
    auto page = scan_round_damage(store_, {.first = next_, .slot_end = slot + 1}, limit);
    if (!page) return;
    note_damage(*page);
    for (const auto& [store_key, object] : page->records) {
      const auto parts = parse_object_key(store_key);
      if (!parts || owns(slot, view_.layout().copies_of(parts->bucket))) continue;
      const KeyRef key(parts->bucket, parts->key);
      if (items_.contains(store_key, object)) {
        objects_.erase(key, object);
        ++given_count_;
      } else if (has_room()) {
        items_.note_single(key, object, ids_, out);
        give(now, key, object, out);
      } else {
        next_ = store_key;
        return;
      }
    }
    next_ = std::move(page->next);
    if (is_in_held_items) return read_ahead(store_, {slot}, next_, limit);
  }
}

void Handover::give(Now now, const KeyRef& key, BytesView object, Outbox& out) {
  const Route route = view_.route_to(key, QuorumMode::strict);
  const QuorumGroups groups = route.write_groups(route.bucket.w, identity_.id());
  const RequestId id = ids_.next(identity_.progress());
  const auto at =
      transfers_.emplace(id, Transfer{Bytes(key.bucket), Bytes(key.key), digest_of_object(object),
                                      Replication(false, groups), now.steady});
  std::vector<NodeId> asked;
  for (const auto& [owner, in] : groups.members()) {
    if (view_.is_usable(owner)) {
      asked.push_back(owner);
    } else {
      at.first->second.copies.add_failed(owner);
    }
  }
  out.send(asked, id, ReplicaGet{route.envelope(key), true});
  advance(now, at.first, out);
}

void Handover::send_copy(const NodeId& to, Transfers::value_type& transfer, Outbox& out) {
  auto& [id, copy] = transfer;
  auto object = objects_.load_encoded(copy.key_ref());
  // A full owner would refuse it, in every pass.
  const bool lacks_space = object && view_.is_full(to) && object->size() > kSmallWriteBytes;
  if (!object || object->empty() || lacks_space) {
    copy.copies.add_failed(to);
    return;
  }
  out.send(
      to, id,
      ReplicaPut{
          {copy.bucket, copy.key, view_.stamp()}, std::move(*object), {}, identity_.progress()});
}

bool Handover::vouches_for(BytesView feed, const SlotCopies& copies) const {
  const auto slot = static_cast<Slot>(copies.slot);
  // A slot without objects has no digest.
  return objects_.journals() != nullptr && objects_.journals()->vouches_for(feed, slot) &&
         trees_.is_sure(slot) && trees_.sure_digests_of(slot)[copies.n] == copies.digest;
}

void Handover::handle_message(Now, const Origin& from, const HandoverRequest& request,
                              Outbox& out) {
  // The asker counts only owners, and both have the same layout.
  HandoverReply reply{find_held(store_, objects_, request.objects)};
  for (std::size_t i = 0; i < request.copies.size(); ++i) {
    const SlotCopies& copies = request.copies[i];
    if (copies.slot >= kSlotCount || i > std::numeric_limits<std::uint16_t>::max()) break;
    const bool is_held =
        request.feed.empty() ? has_copies(trees_, copies) : vouches_for(request.feed, copies);
    if (owns(copies.slot, copies.n) && is_held) {
      reply.held.push_back(static_cast<std::uint16_t>(i));
    }
  }
  out.answer(from, std::move(reply));
}

void Handover::handle_message(Now now, const Origin& from, const HandoverReply& reply,
                              Outbox& out) {
  if (slots_.handle_reply(from, reply) || pages_.handle_reply(from, reply)) arm(now, out);
}

void Handover::handle_message(Now now, const Origin& from, const ReplicaGetReply& reply,
                              Outbox& out) {
  const auto at = transfers_.find(from.request);
  if (at == transfers_.end()) return;
  if (reply.digest == at->second.object) {
    at->second.copies.add_held(from.node);
  } else {
    sometimes(Sometimes::moved_copy_was_needed);
    send_copy(from.node, *at, out);
  }
  advance(now, at, out);
}

void Handover::handle_message(Now now, const Origin& from, const ReplicaPutReply& reply,
                              Outbox& out) {
  const auto at = transfers_.find(from.request);
  if (at == transfers_.end()) return;
  identity_.peers().note(from.node, reply.progress);
  at->second.copies.add_held(from.node);
  advance(now, at, out);
}

void Handover::handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out) {
  const auto at = transfers_.find(from.request);
  if (at == transfers_.end()) {
    if (slots_.handle_error(from) || pages_.handle_reply(from, {})) arm(now, out);
    return;
  }
  if (error.reap_epoch != 0) {
    // This node holds the object, so its key cannot be reaped under an epoch that it goes to now.
    fence_.follow(error.reap_epoch);
    send_copy(from.node, *at, out);
  } else {
    at->second.copies.add_failed(from.node);
  }
  advance(now, at, out);
}

void Handover::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  slots_.handle_peer_down(peer);
  pages_.handle_peer_down(peer);
  for (auto at = transfers_.begin(); at != transfers_.end();) {
    const auto current = at++;
    current->second.copies.add_failed(peer);
    advance(now, current, out);
  }
}

void Handover::advance(Now now, Transfers::iterator at, Outbox& out) {
  const QuorumState state = at->second.copies.state();
  if (state == QuorumState::waiting && !canary(Canary::moved_copies_are_dropped)) return;
  const KeyRef key = at->second.key_ref();
  const auto own = objects_.load_encoded(key);
  const bool is_given = state != QuorumState::failed || canary(Canary::moved_copies_are_dropped);
  if (is_given && own && digest_of_object(*own) == at->second.object) {
    // The actor vouches for every event that it ever made in the slot.
    actors_.retire(key.slot());
    objects_.erase(key);
    ++given_count_;
  } else {
    is_unfinished_ = true;
  }
  transfers_.erase(at);
  arm(now, out);
}

}  // namespace dynakv
