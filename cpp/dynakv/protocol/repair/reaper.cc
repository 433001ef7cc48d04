#include "dynakv/protocol/repair/reaper.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/expired_values.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/storage/space_rule.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

constexpr TimerId kReapTimer{TimerKind::reaping, 0};
constexpr std::size_t kReapAheadBytes = 1u << 20;
/// By how far a new directory goes beyond the epochs that it hears of: its former life may have
/// taken part in later rounds. More are never under way.
constexpr std::uint64_t kNewLifeLeap = 1u << 20;
/// A pass is not delayed by kReapDelayPerObject if it has removed one in this many objects.
constexpr std::int64_t kWorthIt = 16;
/// How often it waits for others' rounds before it begins one all the same: some lead one after the
/// other, in vain.
constexpr int kWaitsMax = 10;
/// This many consecutive refusals are not caused by another leader, so their keys are skipped.
constexpr int kCollisionsMax = 4;
/// For this many of the longest pauses, an expired value is left to a round, which saves a write.
constexpr std::int64_t kPausesForRound = 4;
/// Each round costs every member six messages, so the leaders of a large cluster gather more keys.
constexpr std::int64_t kMembersPerPause = 6;
/// Members beyond these share their turns.
constexpr std::uint64_t kPlacesInTurn = 16;

bool has_hidden_entries(const Object& object) {
  return traits_of(object.kind()).has_entries &&
         std::ranges::any_of(EntryTable(object).rows, &EntryRow::is_hidden);
}

/// While a member is unreachable, tombstones accumulate, and a quorum needs every remaining owner.
/// Requests would then wait for each long step.
std::size_t reap_step_count(const ReapOptions& options, bool can_reap) {
  constexpr std::size_t kDegradedCountMax = 64;
  return can_reap ? options.scan_count : std::min(options.scan_count, kDegradedCountMax);
}

}  // namespace

MachineInputs Reaper::inputs() const {
  return {
      .timers = {TimerKind::reaping}, .waiter = Waiter::reaper, .requests = {kKindOf<ReapRequest>}};
}

void Reaper::add_to(Counters& counters) const {
  counters["contexts_shortened"] += counts_.shortened;
  counters["expired_values_dropped"] += counts_.expired;
  counters["tombstones"] += counts_.tombstones;
  counters["tombstones_reaped"] += counts_.reaped;
  const bool waits_for_member = view_.has_layout() && !reaches_all_members();
  counters["tombstones_blocked"] += slots_.is_empty()  ? 0
                                    : waits_for_member ? counts_.tombstones
                                                       : rounds_.blocked_count();
  counters["reap_pass_ms"] +=
      slots_.is_empty() ? 0 : static_cast<std::uint64_t>(pass_time_.milliseconds());
}

void Reaper::set_timer(Now now, Outbox& out) {
  if (!options_.is_on || !view_.has_layout()) return;
  pause_ = options_.pause;
  arm_in(now, pause_, out);
}

Duration Reaper::pause_among_members() const {
  return options_.pause *
         std::max<std::int64_t>(std::ssize(view_.layout().members) / kMembersPerPause, 1);
}

void Reaper::arm_in(Now now, Duration pause, Outbox& out) {
  is_armed_ = true;
  out.set_timer(kReapTimer, now.steady + pause);
}

void Reaper::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  if (view_.has_layout() && !view_.has_member(hello.sender)) return;
  if (identity_.is_new()) {
    if (hello.reap_epoch > fence_.epoch()) fence_.follow(hello.reap_epoch + kNewLifeLeap);
  } else if (hello.reap_sealed > fence_.epoch() && !accepts_backup_ &&
             // Rounds go on without who is no member, and it holds nothing.
             (!view_.has_layout() || view_.has_member(identity_.id())) &&
             !canary(Canary::old_backup_is_used)) {
    sometimes(Sometimes::backup_older_than_reaping);
    return identity_.note_outdated();
  }
  fence_.follow(hello.reap_epoch);
  // Tombstones may have waited for this member alone.
  pause_ = options_.pause;
  if (is_armed_ && rounds_.is_empty()) arm_in(now, pause_, out);
}

void Reaper::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

bool Reaper::is_in_order() const {
  return identity_.all_copies_count() && !identity_.is_recovering() && !leftovers_.may_exist &&
         view_.layout().move.stage == MoveStage::settled && !is_at_floor(store_);
}

bool Reaper::is_deputy(Slot slot) const {
  if (!(view_.has_sick() || view_.has_full()) || canary(Canary::slow_disk_leads_rounds))
    return false;
  const std::vector<NodeId> owners = view_.owners(slot, 2);
  return owners.size() == 2 && owners[1] == identity_.id() &&
         (view_.is_sick(owners[0]) || view_.is_full(owners[0]));
}

bool Reaper::leads(Instant now, const KeyRef& key) const {
  const bool is_first = is_first_owner(key.slot());
  if (is_first ? deputies_.empty() : !is_deputy(key.slot())) return is_first;
  const std::vector<NodeId> owners = replica_.owners_of(key);
  if (owners.size() < 2) return is_first;
  const auto deputy = deputies_.find(owners[1]);
  return !is_first || deputy == deputies_.end() || deputy->second <= now;
}

bool Reaper::can_lead() const { return is_in_order() && reaches_all_members(); }

bool Reaper::reaches_all_members() const {
  const auto& members = view_.layout().members;
  return std::all_of(members.begin(), members.end(), [&](const Member& m) {
    return m.id == identity_.id() || view_.is_usable(m.id);
  });
}

void Reaper::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (timer == ReapRounds::kOwnAnswerTimer) return answer_own(now, out);
  if (timer != ReapRounds::kResendTimer) return search(now, out);
  if (rounds_.resend(now, out)) end_round(now, false, out);
}

void Reaper::search(Now now, Outbox& out) {
  is_armed_ = !rounds_.is_empty();
  if (rounds_.is_full()) return;
  if (slots_.is_empty()) return pass_begun_at_.reset();
  if (!pass_begun_at_) pass_begun_at_ = now.steady;
  pass_time_ = std::max(pass_time_, now.steady - *pass_begun_at_);
  const bool is_taken = now.steady < busy_until_;
  const bool is_polite = is_taken && ++waits_in_a_row_ <= kWaitsMax;
  if (is_polite || clocks_.awaits_first_time()) return arm_in(now, options_.retry_pause, out);
  ReapRounds::Batch items;
  if (postponed_.empty()) {
    look(now);
    if (found_.size() < options_.key_count && !pass_is_over_) {
      look_ahead(now);
      return arm_in(now, options_.scan_pause, out);
    }
    items = std::exchange(found_, {});
  } else {
    items = std::move(postponed_.back());
    postponed_.pop_back();
  }
  if (items.empty() || !can_lead()) return go_on(now, out);
  waits_in_a_row_ = 0;
  busy_until_ = now.steady;
  rounds_.begin(now, std::move(items), is_taken, out);
  arm_in(now, options_.round_interval, out);
}

void Reaper::go_on(Now now, Outbox& out) {
  if (!found_.empty() || !postponed_.empty() || !pass_is_over_) {
    return arm_in(now, options_.scan_pause, out);
  }
  if (!rounds_.is_empty()) return;
  pass_is_over_ = false;
  pass_time_ = now.steady - std::exchange(pass_begun_at_, std::nullopt).value_or(now.steady);
  const bool did_chores =
      std::exchange(chore_proposal_count_, chores_.proposal_count) != chores_.proposal_count;
  const bool did_expire = std::exchange(expired_before_, counts_.expired) != counts_.expired;
  const bool was_fruitful = std::exchange(pass_was_fruitful_, false) || did_chores || did_expire;
  looks_at_its_own_ = was_fruitful && !did_expire;
  pause_ = std::min(was_fruitful ? pause_among_members() : pause_ * 2, options_.pause_max);
  // Many values that end some day, and tombstones that are needed, are not looked at all the time.
  // Where much went, as after a mass delete, the next look is worth its work at once.
  const std::int64_t gone = counts_.gone() - gone_before_;
  const bool is_worth_it = gone * kWorthIt >= pass_work_;
  const Duration rest = is_worth_it ? Duration{} : kReapDelayPerObject * pass_work_;
  arm_in(now, std::max(pause_, rest), out);
}

std::optional<Slot> Reaper::next_to_walk(Now now, std::uint32_t from) const {
  // An idle reaper looks everywhere, and so forgets the slots whose values have become permanent.
  if (pause_ >= options_.pause_max) return slots_.next(from);
  return slots_.next_due(from, std::max<std::int64_t>(now.wall.milliseconds, 0));
}

void Reaper::look(Now now) {
  if (pass_is_over_) return;
  if (next_slot_ == 0 && !walk_) {
    pass_work_ = 0;
    pass_tombstones_ = 0;
    gone_before_ = counts_.gone();
    std::erase_if(deputies_, [now](const auto& deputy) { return deputy.second <= now.steady; });
  }
  const bool can_reap = can_lead();
  // A node with a slow disk loses every collision, although the rounds of its deputy succeed.
  const bool is_refused =
      collisions_in_a_row_ >= kCollisionsMax && now.steady >= rounds_work_until_;
  // A full owner may refuse the repair that would make its copy equal, as a round requires.
  if (can_reap && !is_refused && !view_.has_full() && !is_full(store_)) {
    blocked_since_.reset();
  } else if (!blocked_since_) {
    blocked_since_ = now.steady;
  }
  std::size_t looked_at = 0;
  while (looked_at < reap_step_count(options_, can_reap) && may_find_more()) {
    const auto slot = walk_ ? slots_.next(next_slot_) : next_to_walk(now, next_slot_);
    if (!slot) {
      next_slot_ = 0;
      if (!looks_at_its_own_ || slots_.is_empty()) counts_.tombstones = pass_tombstones_;
      pass_is_over_ = true;
      break;
    }
    next_slot_ = to_number(*slot);
    if (!walk_ && !is_in_pass(*slot)) {
      ++next_slot_;
      ++looked_at;
      continue;
    }
    if (!walk_) {
      walk_.emplace(ReapWalk::Dependencies{store_, objects_, slots_, options_}, *slot, now.wall,
                    can_reap);
    }
    looked_at += walk_->advance(now.wall, [&](const auto&... found) { examine(now, found...); });
    if (!walk_->is_over()) continue;
    pass_work_ += walk_->recurring_count();
    walk_.reset();
    ++next_slot_;
  }
}

void Reaper::look_ahead(Now now) const {
  const std::size_t count = reap_step_count(options_, can_lead());
  std::vector<std::uint32_t> next;
  auto slot = next_to_walk(now, next_slot_);
  for (std::size_t i = 0; slot && next.size() < kSlotsAheadMax && i < count; ++i) {
    if (is_in_pass(*slot) && !slots_.candidates().covers(*slot, now.wall.milliseconds)) {
      next.push_back(to_number(*slot));
    }
    slot = next_to_walk(now, to_number(*slot) + 1u);
  }
  if (next.empty()) return;
  read_ahead(store_, next, walk_ ? walk_->cursor() : Bytes(), {count, kReapAheadBytes});
}

bool Reaper::has_chores_of(Now now, const KeyRef& key) const {
  const Slot slot = key.slot();
  if (!chores_.is_last_proposer(slot))
    return is_first_owner(slot) && chores_.is_idle(slot, now.steady);
  return std::ranges::count(replica_.owners_of(key), identity_.id()) != 0;
}

void Reaper::examine(Now now, const KeyRef& key, const Object& object, BytesView encoded) {
  if (object.kind() == ObjectKind::strong && !object.siblings().empty()) {
    if (has_chores_of(now, key) && shows_nothing(as_kind(ObjectKind::crdt, object), now)) {
      chores_.found.push_back(strong::locate_record(key.bucket, key.key));
    }
    return;
  }
  if (drop_expired(now, key, object)) return;
  const bool is_gone = shows_nothing(object, now);
  pass_tombstones_ += is_gone ? 1 : 0;
  const bool is_wanted = is_gone || slots_.has_long_context(object) || has_hidden_entries(object);
  if (!is_wanted || !leads(now.steady, key) || !traits_of(object.kind()).is_reaped) return;
  if (needs_confirmed_stubs(now, object)) {
    found_.push_back({Bytes(key.bucket), Bytes(key.key), {}, {}, false, now.wall.milliseconds});
    return;
  }
  found_.push_back(
      {Bytes(key.bucket), Bytes(key.key), digest_of_object(encoded), object.context(), !is_gone});
}

bool Reaper::needs_confirmed_stubs(Now now, const Object& object) const {
  const auto can_be_freed = [](std::int64_t time) { return time != 0; };
  return (view_.has_full() || is_full(store_)) && expiry_.allows_stubs() &&
         !canary(Canary::unequal_copies_stay) && has_expired_whole(object, now.wall) &&
         std::ranges::any_of(freeing_times(object, {.is_confirmed = true}), can_be_freed);
}

bool Reaper::drop_expired(Now now, const KeyRef& key, const Object& object) {
  const KindTraits traits = traits_of(object.kind());
  if (traits.has_entries && !(blocked_since_ && expiry_.allows_stubs() &&
                              expiry_.needs_stubs_after(now.steady - *blocked_since_))) {
    return false;
  }
  std::optional<FreeingRule> rule = expiry_.own_rule(now);
  const std::vector<std::int64_t> times = freeing_times(object, *rule);
  const auto is_due = [&rule](std::int64_t time) { return is_due_by(time, rule->expired_by); };
  if (std::ranges::none_of(times, is_due)) return false;
  const bool awaits_round =
      !blocked_since_ && traits.is_reaped && std::ranges::all_of(times, is_due);
  rule = expiry_.agreed_rule(now);
  if (!rule) return false;
  // No round succeeds if another owner has already dropped the value.
  if (awaits_round) {
    rule->expired_by.milliseconds -= (options_.pause_max * kPausesForRound).milliseconds();
  }
  if (std::ranges::none_of(times, is_due)) return false;
  return replica_.free_values(key, object, *rule);
}

void Reaper::answer_own(Now now, Outbox& out) {
  auto own = rounds_.take_own_request();
  if (!own) return;
  out.set_timer(ReapRounds::kOwnAnswerTimer, now.steady);
  // While all drop these, the next round's are looked for.
  if (own->second.stage == ReapStage::drop) look(now);
  handle_message(now, own->first, std::move(own->second), out);
}

void Reaper::handle_message(Now now, const Origin& from, ReapRequest request, Outbox& out) {
  for (std::size_t i = 1; i < request.items.size(); ++i) {
    if (request.items[i].bucket.empty()) request.items[i].bucket = request.items[i - 1].bucket;
  }
  if (request.stage == ReapStage::ask) {
    questions_.push_back({from, std::move(request)});
    return;
  }
  ReapReply reply{fence_.epoch(), fence_.confirmed(from.node, request.round) != nullptr, {}};
  if (request.stage == ReapStage::seal && identity_.is_recovering()) reply.is_agreed = false;
  reply.is_agreed = reply.is_agreed || canary(Canary::reaped_without_seal);
  if (request.stage == ReapStage::seal) {
    if (reply.is_agreed) fence_.seal(request.round);
    out.sync();
  } else {
    // Not synced: a tombstone that a loss of power brings back is reaped once more.
    if (reply.is_agreed) replica_.drop(now, request.items);
    rounds_work_until_ = now.steady + options_.patience * 2;
    // Who leads one round after another is let go on.
    busy_until_ = from.node == identity_.id() ? now.steady : now.steady + options_.turn;
  }
  if (from.node == identity_.id()) return handle_message(now, from, reply, out);
  out.answer(from, std::move(reply));
}

std::optional<Reaper::Question> Reaper::take_question() {
  if (questions_.empty()) return std::nullopt;
  Question question = std::move(questions_.front());
  questions_.pop_front();
  return question;
}

void Reaper::answer(Now now, const Question& question, const KeySet& in_flight, Outbox& out) {
  const auto& [from, request] = question;
  ReapReply reply;
  // An answer may have been lost on its way.
  const KeySet* before = fence_.confirmed(from.node, request.round);
  const bool may_join = before != nullptr || request.round > fence_.epoch();
  if (options_.is_on && may_join && is_in_order()) {
    KeySet keys;
    pass_work_ += std::ssize(request.items);
    for (std::size_t i = 0; i < request.items.size(); ++i) {
      const ReapItem& item = request.items[i];
      const KeyRef key(item.bucket, item.key);
      const std::uint64_t scope = context_scope(key);
      if (from.node != identity_.id() && is_first_owner(key.slot())) {
        deputies_[from.node] = now.steady + options_.patience * 2;
      }
      const bool may_go = before == nullptr || before->contains(scope);
      if (may_go && replica_.has_only(now, key, item, in_flight)) {
        keys.insert(scope);
      } else {
        reply.blocked.push_back(static_cast<std::uint16_t>(i));
      }
    }
    if (before == nullptr) fence_.confirm(from.node, request.round, std::move(keys));
    out.sync();
    reply.is_agreed = true;
    if (from.node != identity_.id()) busy_until_ = now.steady + options_.patience;
  }
  reply.epoch = fence_.epoch();
  if (from.node == identity_.id()) return handle_message(now, from, reply, out);
  out.answer(from, std::move(reply));
}

void Reaper::handle_message(Now now, const Origin& from, const ReapReply& reply, Outbox& out) {
  const ReapRounds::Outcome outcome = rounds_.note_answer(now, from, reply, out);
  if (outcome == ReapRounds::Outcome::refused) return give_way(now, out);
  if (outcome != ReapRounds::Outcome::open)
    end_round(now, outcome == ReapRounds::Outcome::reaped, out);
}

void Reaper::give_way(Now now, Outbox& out) {
  sometimes(Sometimes::reap_rounds_collided);
  for (auto& items : rounds_.take_refused()) postponed_.push_back(std::move(items));
  if (collisions_in_a_row_ >= kCollisionsMax) {
    postponed_.clear();
    found_.clear();
    // The pass cannot end, so it goes round all slots, in which expired values are still dropped.
    looks_at_its_own_ = false;
    pass_is_over_ = false;
  }
  // Each member waits for another time, so that they do not meet again.
  const auto place = static_cast<std::int64_t>(rounds_.own_place() % kPlacesInTurn);
  const std::int64_t patience = std::int64_t{1} << std::min(collisions_in_a_row_++, kCollisionsMax);
  arm_in(now, options_.turn * (place + 1) * patience, out);
}

void Reaper::end_round(Now now, bool was_fruitful, Outbox& out) {
  collisions_in_a_row_ = 0;
  pass_was_fruitful_ = pass_was_fruitful_ || was_fruitful;
  // While others are open, rounds keep their interval.
  rounds_.is_empty() ? go_on(now, out) : arm_in(now, options_.round_interval, out);
}

}  // namespace dynakv
