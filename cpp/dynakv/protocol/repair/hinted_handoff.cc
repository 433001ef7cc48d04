#include "dynakv/protocol/repair/hinted_handoff.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv {
namespace {

constexpr TimerId kHandoffTimer{TimerKind::hinted_handoff, 0};
constexpr TimerId kHintSweepTimer{TimerKind::hinted_handoff, 1};
constexpr Duration kHintSweepPause = milliseconds(2);
/// The window holds HintOptions::window hints for each such part of a round trip.
constexpr Duration kHintWindowTime = milliseconds(2);
constexpr std::int64_t kHintWindowFactorMax = 128;
/// More than one, so that a window fills; few, so that no step reads many objects.
constexpr std::size_t kHintsPerAnswer = 2;
/// The connections to a datacenter come back within about this time of each other.
constexpr Duration kReconnectSpread = seconds(6);
/// Larger objects are not sent over a long link to a full disk. Tombstones, which free space, fit.
constexpr std::size_t kHintBytesToFullMax = 1024;

}  // namespace

std::optional<Hint> HintedHandoff::Delivery::take_answered(RequestId id) {
  std::optional<Hint> hint;
  if (auto sent = in_flight.extract(id)) {
    hint = std::move(sent.mapped());
    is_answered = has_moved = true;
  } else if (auto other = relayed.extract(id)) {
    hint = std::move(other.mapped().hint);
  }
  if (hint) awaited.erase(hint->store_key);
  DYNAKV_CHECK(awaited.size() == in_flight.size() + relayed.size());
  return hint;
}

bool HintedHandoff::Delivery::is_due(Instant now, const Bytes& hint) const {
  const auto refusal = refused.find(hint);
  return !awaited.contains(hint) && (refusal == refused.end() || now >= refusal->second.until);
}

void HintedHandoff::set_timer(Now now, Outbox& out) {
  is_armed_ = true;
  out.set_timer(kHandoffTimer, now.steady + options_.retry_pause);
}

void HintedHandoff::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void HintedHandoff::add_to(Counters& counters) const {
  counters["expired_values_dropped"] += sweeper_.freed_count();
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
  if (view_.is_distant(peer)) away_at_[peer] = now.steady;
  if (!awaits_datacenter(now.steady, peer)) begin(now, peer, deliveries_[peer], out);
  arm(now, out);
}

bool HintedHandoff::awaits_datacenter(Instant now, const NodeId& owner) const {
  const auto away = away_at_.find(owner);
  if (away == away_at_.end() || now - away->second >= kReconnectSpread) return false;
  return std::ranges::any_of(hints_.totals(), [&](const auto& each) {
    return !view_.is_usable(each.first) && view_.share_datacenter(owner, each.first);
  });
}

void HintedHandoff::begin(Now now, const NodeId& owner, Delivery& delivery, Outbox& out) {
  PageTimeout timeout = delivery.timeout;
  if (!timeout.is_extended()) timeout = {options_.retry_pause, options_.patience_max};
  // If some hints were answered, the others were lost: there is no reason to wait longer.
  if (!delivery.in_flight.empty() && !delivery.is_answered) {
    sometimes(Sometimes::hint_owner_given_time);
    timeout.extend();
  }
  for (const auto& [id, hint] : delivery.in_flight) delivery.awaited.erase(hint.store_key);
  delivery = {.is_at_end = false,
              .relayed = std::move(delivery.relayed),
              .awaited = std::move(delivery.awaited),
              .refused = std::move(delivery.refused),
              .timeout = timeout,
              .patient_until = now.steady + timeout.length()};
  fill(now, owner, options_.window, out);
  finish_if_done(owner);
}

bool HintedHandoff::has_room(Instant now, const NodeId& owner, const Delivery& delivery) {
  // New writes share the link's window, and must not starve the backlog.
  if (delivery.in_flight.empty()) return true;
  const std::int64_t factor =
      std::clamp<std::int64_t>(windows_.round_trip(owner).nanoseconds / kHintWindowTime.nanoseconds,
                               1, kHintWindowFactorMax);
  return delivery.in_flight.size() < options_.window * static_cast<std::size_t>(factor) &&
         windows_.has_room(now, owner);
}

void HintedHandoff::fill(Now now, const NodeId& owner, std::size_t count, Outbox& out) {
  Delivery& delivery = deliveries_.at(owner);
  const auto may_send = [&] { return count > 0 && has_room(now.steady, owner, delivery); };
  // Pages grow while their hints are skipped.
  for (std::size_t size = count;
       !delivery.is_at_end && may_send() && delivery.refused_in_a_row < options_.window;
       size = std::min(2 * size, options_.window)) {
    auto page = hints_.page(owner, delivery.next, {size, CongestionWindow::kBytesFirst});
    if (!page) return;
    delivery.next = std::move(page->next);
    delivery.is_at_end = page->is_last;
    for (Hint& hint : page->hints) {
      // A marker is small, the object that it stands for need not be.
      if (!may_send()) {
        delivery.next = std::move(hint.store_key);
        delivery.is_at_end = false;
        return;
      }
      if (!delivery.is_due(now.steady, hint.store_key)) continue;
      if (send(now, owner, std::move(hint), out)) --count;
    }
  }
}

bool HintedHandoff::send(Now now, const NodeId& owner, Hint hint, Outbox& out) {
  const KeyRef key(hint.bucket, hint.key);
  Bytes object = std::exchange(hint.object, {});
  const bool is_marker = object.empty();
  // Nobody can bring what nobody has: its only copy was here, and is damaged.
  if (is_marker && !objects_.is_given_up(key)) {
    auto own = objects_.load_encoded(key);
    if (!own) return false;  // damaged here: nothing that could be sent (I20)
    object = std::move(*own);
  }
  if (object.empty() || canary(Canary::hint_erased_when_sent)) {
    hints_.erase_if_unchanged(now, owner, hint);
  }
  if (object.empty()) return false;
  if (object.size() > kHintBytesToFullMax && view_.is_full(owner) && view_.is_distant(owner)) {
    return true;
  }
  const Origin message{owner, ids_.next(identity_.progress())};
  windows_.note_sent(now.steady, message, object.size());
  ReplicaPut put{
      {hint.bucket, hint.key, view_.stamp()}, std::move(object), {}, identity_.progress()};
  Delivery& delivery = deliveries_.at(owner);
  // An owner that does not take its own hints must not hold up those of others.
  const bool is_reliable = !delivery.refused.contains(hint.store_key) &&
                           (delivery.is_answered || !delivery.timeout.is_extended());
  std::vector<NodeId> others;
  if (is_marker && is_reliable) others = add_relayed(now.steady, message, key);
  sometimes(Sometimes::hint_was_relayed, !others.empty());
  if (others.empty()) {
    out.send(owner, message.request, std::move(put));
  } else {
    out.send(owner, message.request, RelayedPut{std::move(put), identity_.id(), std::move(others)});
  }
  delivery.awaited.insert(hint.store_key);
  delivery.in_flight.emplace(message.request, std::move(hint));
  return true;
}

std::vector<NodeId> HintedHandoff::add_relayed(Instant now, const Origin& message,
                                               const KeyRef& key) {
  const NodeId& relay = message.node;
  std::vector<NodeId> others;
  if (!view_.is_distant(relay)) return others;
  for (const NodeId& other : view_.owners(key.slot(), view_.layout().copies_of(key.bucket))) {
    if (other == relay || !view_.is_usable(other) || !view_.share_datacenter(other, relay))
      continue;
    auto marker = hints_.find_marker(other, key);
    if (!marker) continue;
    Delivery& delivery = deliveries_[other];
    if (!delivery.is_due(now, marker->store_key)) continue;
    delivery.awaited.insert(marker->store_key);
    delivery.relayed.emplace(message.request, Relayed{std::move(*marker), relay});
    others.push_back(other);
  }
  return others;
}

void HintedHandoff::expire_relayed(Instant now, Delivery& delivery) const {
  for (auto next = delivery.relayed.begin(); next != delivery.relayed.end();) {
    auto& [id, relayed] = *next++;
    const bool is_overdue = !windows_.is_in_transit(now, {relayed.relay, id}, options_.retry_pause);
    if (std::exchange(relayed.is_overdue, is_overdue) && is_overdue) delivery.take_answered(id);
  }
}

bool HintedHandoff::send_again(Now now, const NodeId& owner, const Hint& hint, Outbox& out) {
  auto page = hints_.page(owner, hint.store_key, {1, options_.window_bytes});
  if (!page || page->hints.empty() || page->hints.front().store_key != hint.store_key) return false;
  send(now, owner, std::move(page->hints.front()), out);
  return true;
}

void HintedHandoff::handle_message(Now now, const Origin& from, const ReplicaPutReply& reply,
                                   Outbox& out) {
  windows_.note_answered(now.steady, from);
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
  fill(now, from.node, kHintsPerAnswer, out);
  finish_if_done(from.node);
}

void HintedHandoff::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                   Outbox& out) {
  windows_.note_answered(now.steady, from);
  const auto at = deliveries_.find(from.node);
  if (at == deliveries_.end()) return;
  Delivery& delivery = at->second;
  const auto hint = delivery.take_answered(from.request);
  if (!hint) return;
  sometimes(Sometimes::hint_refused_by_owner);
  fence_.follow(error.reap_epoch);
  const bool is_sent_again = error.reap_epoch != 0 && send_again(now, from.node, *hint, out);
  if (!is_sent_again) note_refusal(now, delivery, hint->store_key);
  fill(now, from.node, kHintsPerAnswer, out);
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

void HintedHandoff::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (sweeper_.advance(now)) out.set_timer(kHintSweepTimer, now.steady + kHintSweepPause);
  if (timer == kHintSweepTimer) return;
  is_armed_ = false;
  hints_.save_clock(now);
  std::vector<NodeId> owners;
  for (const auto& [owner, totals] : hints_.totals()) owners.push_back(owner);
  for (const NodeId& owner : owners) {
    if (!view_.is_usable(owner) && view_.is_distant(owner)) away_at_[owner] = now.steady;
    if (!view_.is_usable(owner) || awaits_datacenter(now.steady, owner)) continue;
    Delivery& delivery = deliveries_[owner];
    expire_relayed(now.steady, delivery);
    if (std::exchange(delivery.has_moved, false)) {
      delivery.patient_until = now.steady + delivery.timeout.length();
    }
    // An owner that refused everything was left alone since the timer last fired.
    delivery.refused_in_a_row = 0;
    const bool is_over = delivery.is_at_end && delivery.in_flight.empty();
    const bool is_late =
        !delivery.in_flight.empty() && now.steady >= delivery.patient_until &&
        !windows_.is_in_transit(now.steady, {owner, delivery.in_flight.rbegin()->first},
                                options_.retry_pause);
    if (is_late || (is_over && has_due(now, owner, delivery))) {
      begin(now, owner, delivery, out);
    } else {
      fill(now, owner, options_.window, out);
    }
  }
  arm(now, out);
}

void HintedHandoff::finish_if_done(const NodeId& owner) {
  const auto at = deliveries_.find(owner);
  if (at == deliveries_.end() || !at->second.awaited.empty()) return;
  // The timer picks up a hint that changed while it was on its way.
  if (at->second.is_at_end && at->second.refused.empty()) deliveries_.erase(at);
}

}  // namespace dynakv
