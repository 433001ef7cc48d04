#include "dynakv/protocol/repair/reap_rounds.h"

#include <algorithm>
#include <map>
#include <utility>

#include "dynakv/protocol/config/sometimes.h"

namespace dynakv {
namespace {

/// A reap request may be large, so retries at a fixed interval could saturate a slow link.
constexpr int kResendDoublingsMax = 4;

}  // namespace

std::uint64_t ReapRounds::own_place() const {
  const auto& members = view_.layout().members;
  return static_cast<std::uint64_t>(std::ranges::find(members, identity_.id(), &Member::id) -
                                    members.begin());
}

void ReapRounds::begin(Now now, Batch items, bool interrupts, Outbox& out) {
  sometimes(Sometimes::reap_rounds_overlapped, !rounds_.empty());
  const std::uint64_t stride = view_.layout().members.size();
  std::uint64_t number = std::max(fence_.epoch(), rounds_.empty() ? 0 : rounds_.back().number) + 1;
  number += (own_place() + stride - number % stride) % stride;
  if (interrupts) number += stride * options_.round_count_max;
  rounds_.push_back({.number = number,
                     .items = std::move(items),
                     .begun = now.steady,
                     .resend_at = now.steady + options_.retry_pause});
  enter(now, rounds_.back(), ReapStage::ask, out);
  arm(out);
}

void ReapRounds::arm(Outbox& out) const {
  if (rounds_.empty()) return out.cancel_timer(kResendTimer);
  out.set_timer(kResendTimer, std::ranges::min_element(rounds_, {}, &Round::resend_at)->resend_at);
}

void ReapRounds::enter(Now now, Round& round, ReapStage stage, Outbox& out) {
  round.stage = stage;
  round.resend_count = 0;
  round.is_self_asked = false;
  round.asked = ids_.next(identity_.progress());
  for (const Member& member : view_.layout().members) round.awaited.insert(member.id);
  send_stage(round, out);
  // This node answers at the same time as the others: what a step sends leaves at its end.
  out.set_timer(kOwnAnswerTimer, now.steady);
}

void ReapRounds::send_stage(const Round& round, Outbox& out) const {
  std::vector<NodeId> others(round.awaited.begin(), round.awaited.end());
  std::erase(others, identity_.id());
  if (others.empty()) return;
  if (round.stage == ReapStage::drop) return send_drop(round, others, out);
  ReapRequest request{view_.stamp(), round.number, round.stage, {}};
  if (round.stage == ReapStage::ask) request.items = round.items;
  for (ReapItem& item : request.items) {
    // Only a strong item is judged by its context.
    if (view_.strong_properties_of(item.bucket) == nullptr) item.context = {};
  }
  for (std::size_t i = 1; i < request.items.size(); ++i) {
    if (round.items[i].bucket == round.items[i - 1].bucket) request.items[i].bucket.clear();
  }
  out.send(others, round.asked, std::move(request));
}

void ReapRounds::send_drop(const Round& round, const std::vector<NodeId>& members,
                           Outbox& out) const {
  std::map<NodeId, Batch> owned;
  for (const ReapItem& item : round.items) {
    const Slot slot = KeyRef(item.bucket, item.key).slot();
    for (const NodeId& owner : view_.owners(slot, view_.layout().copies_of(item.bucket))) {
      owned[owner].push_back(item);
    }
  }
  for (const NodeId& member : members) {
    out.send(member, round.asked,
             ReapRequest{view_.stamp(), round.number, round.stage, std::move(owned[member])});
  }
}

bool ReapRounds::resend(Now now, Outbox& out) {
  const std::size_t ended = rounds_.remove_if([&](const Round& round) {
    return round.resend_at <= now.steady && now.steady - round.begun >= options_.patience;
  });
  for (Round& round : rounds_) {
    if (round.resend_at > now.steady) continue;
    send_stage(round, out);
    const int doublings = std::min(round.resend_count++, kResendDoublingsMax);
    round.resend_at = now.steady + options_.retry_pause * (std::int64_t{1} << doublings);
  }
  arm(out);
  return ended != 0;
}

std::optional<std::pair<Origin, ReapRequest>> ReapRounds::take_own_request() {
  for (Round& round : rounds_) {
    if (std::exchange(round.is_self_asked, true) || !round.awaited.contains(identity_.id()))
      continue;
    return std::pair(Origin{identity_.id(), round.asked},
                     ReapRequest{view_.stamp(), round.number, round.stage, round.items});
  }
  return std::nullopt;
}

ReapRounds::Outcome ReapRounds::note_answer(Now now, const Origin& from, const ReapReply& reply,
                                            Outbox& out) {
  const auto round = std::ranges::find(rounds_, from.request, &Round::asked);
  if (round == rounds_.end()) return Outcome::open;
  if (!reply.is_agreed) {
    for (auto at = round; at != rounds_.end();) {
      const bool is_ended = at->asked == from.request || at->stage == ReapStage::ask;
      if (is_ended) refused_.push_back(std::move(at->items));
      at = is_ended ? rounds_.erase(at) : std::next(at);
    }
    fence_.follow(reply.epoch);
    arm(out);
    return Outcome::refused;
  }
  // This node takes the epoch of an open round with its own answer, and no earlier: who has it
  // already cannot take part.
  if (reply.epoch > rounds_.back().number) fence_.follow(reply.epoch);
  round->blocked.insert(reply.blocked.begin(), reply.blocked.end());
  round->awaited.erase(from.node);
  if (!round->awaited.empty()) return Outcome::open;
  if (round->stage == ReapStage::ask) {
    Batch agreed;
    for (std::size_t i = 0; i < round->items.size(); ++i) {
      if (round->blocked.contains(static_cast<std::uint16_t>(i))) continue;
      agreed.push_back(std::move(round->items[i]));
    }
    blocked_count_ = round->blocked.size();
    sometimes(Sometimes::tombstone_was_needed, !round->blocked.empty());
    round->items = std::move(agreed);
  }
  if (round->stage != ReapStage::drop && !round->items.empty()) {
    enter(now, *round, round->stage == ReapStage::ask ? ReapStage::seal : ReapStage::drop, out);
    return Outcome::open;
  }
  const Outcome outcome = round->items.empty() ? Outcome::in_vain : Outcome::reaped;
  rounds_.erase(round);
  arm(out);
  return outcome;
}

}  // namespace dynakv
