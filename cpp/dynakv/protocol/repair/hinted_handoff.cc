#include "dynakv/protocol/repair/hinted_handoff.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/hello_messages.h"
#include "dynakv/protocol/messages/replica_messages.h"

namespace dynakv {
namespace {

constexpr TimerId kHandoffTimer{TimerKind::hinted_handoff, 0};

}  // namespace

std::optional<Hint> HintedHandoff::Delivery::take_answered(RequestId id) {
  const auto sent = in_flight.find(id);
  if (sent == in_flight.end()) return std::nullopt;
  std::optional<Hint> hint = std::move(sent->second.hint);
  in_flight_bytes -= sent->second.bytes;
  in_flight.erase(sent);
  is_answered = has_moved = true;
  return hint;
}

void HintedHandoff::set_timer(Now now, Outbox& out) {
  is_armed_ = true;
  out.set_timer(kHandoffTimer, now.steady + options_.retry_pause);
}

void HintedHandoff::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void HintedHandoff::add_to(Counters& counters) const {
  counters["hints_delivered"] += delivered_count_;
  counters["hints_malformed"] += hints_.malformed_count();
  counters["hints_pending"] += hints_.total_count();
  counters["hints_pending_bytes"] += hints_.total_bytes();
  counters["hints_refused"] += hints_.refused_count();
}

void HintedHandoff::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  const NodeId& peer = hello.sender;
  if (!hints_.has_hints_for(peer)) return;
  deliveries_.erase(peer);
  begin(now, peer, deliveries_[peer], out);
  arm(now, out);
}

void HintedHandoff::begin(Now now, const NodeId& owner, Delivery& delivery, Outbox& out) {
  Duration patience = std::max(delivery.patience, options_.retry_pause);
  // If some hints were answered, the others were lost: there is no reason to wait longer.
  if (!delivery.in_flight.empty() && !delivery.is_answered) {
    sometimes(Sometimes::hint_owner_given_time);
    patience = std::min(patience * 2, std::max(patience, options_.patience_max));
  }
  auto refused = std::move(delivery.refused);
  delivery = {};
  delivery.refused = std::move(refused);
  delivery.is_at_end = false;
  delivery.patience = patience;
  delivery.patient_until = now.steady + patience;
  fill(now, owner, delivery, out);
  finish_if_done(owner);
}

void HintedHandoff::fill(Now now, const NodeId& owner, Delivery& delivery, Outbox& out) {
  while (!delivery.is_at_end && has_room(delivery) && delivery.refused_in_a_row < options_.window) {
    auto page = hints_.page(owner, delivery.next,
                            {options_.window - delivery.in_flight.size(),
                             options_.window_bytes - delivery.in_flight_bytes});
    if (!page) return;
    delivery.next = std::move(page->next);
    delivery.is_at_end = page->is_last;
    for (Hint& hint : page->hints) {
      // A marker is small, the object that it stands for need not be.
      if (!has_room(delivery)) {
        delivery.next = std::move(hint.store_key);
        delivery.is_at_end = false;
        return;
      }
      const auto refusal = delivery.refused.find(hint.store_key);
      if (refusal != delivery.refused.end() && now.steady < refusal->second.until) continue;
      send(now, owner, std::move(hint), out);
    }
  }
}

void HintedHandoff::send(Now now, const NodeId& owner, Hint hint, Outbox& out) {
  Bytes object = std::move(hint.object);
  if (object.empty()) {
    // Nobody can bring what nobody has: its only copy was here, and is damaged.
    if (objects_.is_given_up({hint.bucket, hint.key})) {
      return hints_.erase_if_unchanged(now, owner, hint);
    }
    auto own = objects_.load_encoded({hint.bucket, hint.key});
    if (!own) return;  // damaged here: nothing that could be sent (I20)
    if (own->empty()) return hints_.erase_if_unchanged(now, owner, hint);
    object = std::move(*own);
  }
  const RequestId id = ids_.next(identity_.progress());
  ReplicaPut put{
      {hint.bucket, hint.key, view_.stamp()}, std::move(object), {}, identity_.progress()};
  hint.object = {};
  if (canary(Canary::hint_erased_when_sent)) hints_.erase_if_unchanged(now, owner, hint);
  Delivery& delivery = deliveries_[owner];
  const std::size_t bytes = put.object.size();
  delivery.in_flight_bytes += bytes;
  delivery.in_flight.emplace(id, Sent{std::move(hint), bytes});
  out.send(owner, id, std::move(put));
}

bool HintedHandoff::send_again(Now now, const NodeId& owner, const Hint& hint, Outbox& out) {
  auto page = hints_.page(owner, hint.store_key, {1, options_.window_bytes});
  if (!page || page->hints.empty() || page->hints.front().store_key != hint.store_key) return false;
  send(now, owner, std::move(page->hints.front()), out);
  return true;
}

void HintedHandoff::handle_message(Now now, const Origin& from, const ReplicaPutReply& reply,
                                   Outbox& out) {
  const auto at = deliveries_.find(from.node);
  if (at == deliveries_.end()) return;
  Delivery& delivery = at->second;
  const auto hint = delivery.take_answered(from.request);
  if (!hint) return;
  // The hint is erased with this step, so the word of it is kept with it.
  identity_.peers().note(from.node, reply.progress);
  hints_.erase_if_unchanged(now, from.node, *hint);
  ++delivered_count_;
  sometimes(Sometimes::hint_delivered);
  sometimes(Sometimes::hint_passed_refused_ones, !delivery.refused.empty());
  delivery.refused.erase(hint->store_key);
  delivery.refused_in_a_row = 0;
  fill(now, from.node, delivery, out);
  finish_if_done(from.node);
}

void HintedHandoff::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                   Outbox& out) {
  const auto at = deliveries_.find(from.node);
  if (at == deliveries_.end()) return;
  Delivery& delivery = at->second;
  const auto hint = delivery.take_answered(from.request);
  if (!hint) return;
  sometimes(Sometimes::hint_refused_by_owner);
  fence_.follow(error.reap_epoch);
  const bool is_sent_again = error.reap_epoch != 0 && send_again(now, from.node, *hint, out);
  if (!is_sent_again) note_refusal(now, delivery, hint->store_key);
  fill(now, from.node, delivery, out);
  finish_if_done(from.node);
}

void HintedHandoff::note_refusal(Now now, Delivery& delivery, const Bytes& hint) {
  if (canary(Canary::refused_hint_stops_all)) {
    delivery.refused_in_a_row = options_.window;
    delivery.next.clear();
    return;
  }
  const auto known = delivery.refused.find(hint);
  // That it is refused again says nothing new of its owner.
  if (known == delivery.refused.end()) ++delivery.refused_in_a_row;
  if (known == delivery.refused.end() && delivery.refused.size() >= options_.refused_count_max) {
    return;
  }
  Refusal& refusal = delivery.refused[hint];
  refusal.pause = std::clamp(refusal.pause * 2, options_.retry_pause,
                             std::max(options_.retry_pause, options_.patience_max));
  refusal.until = now.steady + refusal.pause;
}

bool HintedHandoff::has_due(Now now, const NodeId& owner, const Delivery& delivery) const {
  return delivery.refused.size() < hints_.totals().at(owner).count ||
         std::any_of(delivery.refused.begin(), delivery.refused.end(),
                     [&](const auto& each) { return each.second.until <= now.steady; });
}

void HintedHandoff::handle_timer(Now now, TimerId, Outbox& out) {
  is_armed_ = false;
  hints_.save_clock(now);
  std::vector<NodeId> owners;
  for (const auto& [owner, totals] : hints_.totals()) owners.push_back(owner);
  for (const NodeId& owner : owners) {
    if (!view_.is_usable(owner)) continue;
    Delivery& delivery = deliveries_[owner];
    if (std::exchange(delivery.has_moved, false)) {
      delivery.patient_until = now.steady + delivery.patience;
    }
    // An owner that refused everything was left alone since the timer last fired.
    delivery.refused_in_a_row = 0;
    const bool is_over = delivery.is_at_end && delivery.in_flight.empty();
    const bool is_late = !delivery.in_flight.empty() && now.steady >= delivery.patient_until;
    if (is_late || (is_over && has_due(now, owner, delivery))) {
      begin(now, owner, delivery, out);
    } else {
      fill(now, owner, delivery, out);
    }
  }
  arm(now, out);
}

void HintedHandoff::finish_if_done(const NodeId& owner) {
  const auto at = deliveries_.find(owner);
  if (at == deliveries_.end() || !at->second.in_flight.empty()) return;
  // The timer picks up a hint that changed while it was on its way.
  if (at->second.is_at_end && at->second.refused.empty()) deliveries_.erase(at);
}

}  // namespace dynakv
