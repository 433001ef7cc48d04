#include "dynakv/protocol/membership/layout_election.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/feeds.h"
#include "dynakv/domain/layout/layout_steps.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr TimerId kElectionTimer{TimerKind::layout_election, 0};
constexpr TimerId kDeferredChangeTimer{TimerKind::layout_election, 1};
constexpr TimerId kSpreadTimer{TimerKind::layout_election, 2};
/// In a large cluster a layout spreads at once, but the news of that takes rounds of gossip.
constexpr Duration kSpreadPatience = seconds(1);
constexpr Duration kDeferredChangeInterval = milliseconds(100);
/// A deferred change is refused this long before its deadline, so that the client learns why.
constexpr Duration kDeferredChangeMargin = milliseconds(500);
/// Members beyond these share their turns, and later refusals wait no longer.
constexpr std::ptrdiff_t kTurnsMax = 16;
constexpr int kDoublingsMax = 4;
/// A link of 250 kbit/s.
constexpr Duration kSlowestByte = microseconds(32);

void write_ballot(const Ballot& ballot, ByteWriter& out) {
  out.fixed(static_cast<std::uint8_t>(ballot.is_unanimous ? 1 : 0));
  out.fixed(ballot.round);
  out.fixed(ballot.proposer.high);
  out.fixed(ballot.proposer.low);
}

Ballot read_ballot(ByteReader& in) {
  Ballot ballot;
  ballot.is_unanimous = in.fixed<std::uint8_t>() != 0;
  ballot.round = in.fixed<std::uint64_t>();
  ballot.proposer.high = in.fixed<std::uint64_t>();
  ballot.proposer.low = in.fixed<std::uint64_t>();
  return ballot;
}

}  // namespace

MachineInputs LayoutElection::inputs() const {
  return {.timers = {TimerKind::layout_election},
          .waiter = Waiter::layout_election,
          .requests = {kKindOf<LayoutChange>, kKindOf<LayoutProposal>}};
}

void LayoutElection::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void LayoutElection::add_to(Counters& counters) const {
  counters["layouts_chosen"] += chosen_count_;
  counters["layouts_proposed"] += proposed_count_;
}

Status LayoutElection::load() {
  const auto record = store_.get(Space::node_state, kElectionKey);
  if (!record) return fail(record.error());
  if (!record->has_value()) return {};
  ByteReader in(**record);
  said_.base.high = in.fixed<std::uint64_t>();
  said_.base.low = in.fixed<std::uint64_t>();
  said_.promised = read_ballot(in);
  said_.agreed = read_ballot(in);
  said_.layout = Bytes(in.string());
  if (in.finished()) return {};
  return fail(ErrorCode::corruption, "the node's vote record is malformed");
}

void LayoutElection::save() {
  Bytes record;
  ByteWriter out(record);
  out.fixed(said_.base.high);
  out.fixed(said_.base.low);
  write_ballot(said_.promised, out);
  write_ballot(said_.agreed, out);
  out.string(said_.layout);
  store_.put(Space::node_state, kElectionKey, record);
}

Status LayoutElection::start(Now now, Outbox& out) {
  renewal_pause_ = options_.renewal_pause;
  agreed_at_ = now.steady;
  agreement_patience_ = options_.agreement_patience;
  if (view_.has_layout()) {
    if (const Status loaded = guard_.load(view_.layout()); !loaded) return loaded;
  }
  if (const Status loaded = load(); !loaded) return loaded;
  arm(now, out);
  return {};
}

Bytes LayoutElection::agreed_layout() const {
  return encode_layout(decode_next(view_.layout(), said_.layout).value());
}

void LayoutElection::handle_new_layout(Now now, const LayoutNews& news, Outbox& out) {
  guard_.follow(view_.layout(), news.has_new_quorums);
  heard_ = {};
  steps_.note_new_layout(now.steady);
  if (proposal_) {
    if (proposal_->wish.client) {
      spreading_.push_back(*proposal_->wish.client);
      out.set_timer(kSpreadTimer, std::min(now.steady + kSpreadPatience, proposal_->wish.deadline));
    }
    proposal_.reset();
  }
  out.cancel_timer(kElectionTimer);
  renewal_pause_ = options_.renewal_pause;
  agreement_patience_ = options_.agreement_patience;
  arm(now, out);
}

bool LayoutElection::has_spread() const {
  // A node that is no member stops as soon as another one has the layout.
  if (!view_.has_member(identity_.id())) return true;
  std::size_t holder_count = 0;
  bool is_any_behind = false;
  for (const Member& member : view_.layout().members) {
    const MemberState* state = membership_.find(member.id);
    if (member.id == identity_.id() || (state != nullptr && state->layout >= view_.version())) {
      ++holder_count;
    } else if (view_.is_usable(member.id)) {
      is_any_behind = true;
    }
  }
  return !is_any_behind || holder_count > view_.layout().members.size() / 2;
}

void LayoutElection::end_spreading(Outbox& out) {
  waiting_.insert(waiting_.end(), spreading_.begin(), spreading_.end());
  spreading_.clear();
  out.cancel_timer(kSpreadTimer);
}

bool LayoutElection::is_sure() const {
  const Member* self = view_.layout().find(identity_.id());
  return self != nullptr && self->life >= identity_.votes_since();
}

Status LayoutElection::check_wish(const Layout& next) const {
  for (const Member& member : next.members) {
    if (!has_left(member.id)) continue;
    return fail(ErrorCode::invalid_argument,
                "'" + printable(member.name) +
                    "' has left the cluster; it needs a new store to join again");
  }
  for (const NodeId& dead : missing_members(view_.layout(), next)) {
    if (dead != identity_.id() && !view_.is_usable(dead)) continue;
    return fail(ErrorCode::invalid_argument, "'" + printable(view_.layout().find(dead)->name) +
                                                 "' is not dead: it still responds; let it leave "
                                                 "instead, so that it hands over its data");
  }
  if (enables_feed(view_.layout(), next) && releases_.any_may_lack(kFeedsSince)) {
    return fail(ErrorCode::invalid_argument,
                "a feed needs all members to be upgraded; upgrade and start the others first");
  }
  if (view_.layout().indexes.empty() && !next.indexes.empty() &&
      releases_.any_may_lack(kIndexesSince)) {
    return fail(ErrorCode::invalid_argument,
                "an index needs all members to be upgraded; upgrade and start the others first");
  }
  return check_next(view_.layout(), next, &view_.ring());
}

bool LayoutElection::has_left(const NodeId& id) const {
  const MemberState* state = membership_.find(id);
  return state != nullptr && state->has_left();
}

bool LayoutElection::is_on_the_way() const {
  const Layout& layout = view_.layout();
  return layout.move.stage != MoveStage::settled || !idle_members(layout).empty() ||
         std::any_of(layout.members.begin(), layout.members.end(),
                     [this](const Member& member) { return has_left(member.id); });
}

void LayoutElection::arm(Now now, Outbox& out) {
  votes_since_ = identity_.votes_since();
  left_count_ = membership_.left_count();
  if (proposal_ || !view_.has_member(identity_.id())) return;
  if (!is_sure()) {
    out.set_timer(kElectionTimer, now.steady + renewal_pause_);
  } else if (is_on_the_way()) {
    out.set_timer(kElectionTimer, now.steady + options_.step_pause);
  } else if (has_open_agreement()) {
    out.set_timer(kElectionTimer, std::max(next_turn(), now.steady));
  }
}

std::optional<Layout> LayoutElection::own_wish(Instant now) const {
  const Layout& layout = view_.layout();
  if (!is_sure()) {
    if (!identity_.is_past_checked()) return std::nullopt;
    sometimes(Sometimes::votes_forgotten);
    return with_life(layout, identity_.id(), identity_.incarnation());
  }
  return steps_.step_at(now);
}

Instant LayoutElection::next_turn() const {
  std::int64_t turn = 1;
  for (const Member& member : view_.layout().members) {
    if (member.id == identity_.id() || turn == kTurnsMax) break;
    turn += view_.is_usable(member.id) ? 1 : 0;
  }
  return agreed_at_ + agreement_patience_ * turn;
}

void LayoutElection::propose_agreed(Now now, Outbox& out) {
  const Layout& present = view_.layout();
  // An operator has called these dead, but for those that leave alive.
  std::vector<NodeId> dead = missing_members(present, decode_next(present, said_.layout).value());
  const std::vector<NodeId> idle = idle_members(present);
  std::erase_if(dead, [&](const NodeId& id) {
    return std::find(idle.begin(), idle.end(), id) != idle.end();
  });
  const Instant deadline = now.steady + agreement_patience_;
  agreement_patience_ = std::min(agreement_patience_ * 2, options_.agreement_patience_max);
  propose(now, {said_.layout, deadline, std::nullopt, std::move(dead)}, out);
}

bool LayoutElection::defer(Now now, const Origin& from, const LayoutChange& change, Outbox& out) {
  if (deferred_ || change.time_left <= kDeferredChangeMargin + kDeferredChangeInterval)
    return false;
  deferred_ = {from, change.layout, now.steady + change.time_left};
  out.set_timer(kDeferredChangeTimer, now.steady + kDeferredChangeInterval);
  return true;
}

void LayoutElection::resume_deferred(Now now, Outbox& out) {
  std::optional<Deferred> waiting = std::exchange(deferred_, std::nullopt);
  // After a pause of this process, the client may have given up.
  if (!waiting || waiting->deadline <= now.steady) return;
  const LayoutChange change{std::move(waiting->layout), waiting->deadline - now.steady};
  handle_message(now, waiting->client, change, out);
}

void LayoutElection::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (timer == kSpreadTimer) return end_spreading(out);
  if (timer == kDeferredChangeTimer) return resume_deferred(now, out);
  if (!proposal_) {
    if (!view_.has_member(identity_.id())) return;
    if (has_open_agreement() && now.steady >= next_turn()) return propose_agreed(now, out);
    if (!is_sure()) renewal_pause_ = std::min(renewal_pause_ * 2, options_.renewal_pause_max);
    const auto wish = own_wish(now.steady);
    if (!wish) return arm(now, out);
    const Instant deadline = now.steady + options_.patience;
    return propose(now, {encode_next(view_.layout(), *wish), deadline, std::nullopt, {}}, out);
  }
  if (now.steady >= proposal_->wish.deadline) return give_up(now, out);
  if (proposal_->is_refused) return begin_ballot(now, proposal_->ballot.is_unanimous, out);
  std::vector<NodeId> silent;
  for (const Member& member : view_.layout().members) {
    const bool is_asked = member.id != identity_.id() && !proposal_->answered.contains(member.id);
    if (is_asked) silent.push_back(member.id);
  }
  out.send(silent, proposal_->asked, question());
  wake_in(now, pause_for_answers(), out);
}

void LayoutElection::handle_message(Now now, const Origin& from, const LayoutChange& change,
                                    Outbox& out) {
  const auto refuse = [&](ErrorCode code, const char* reason) {
    out.answer(from, refused(code, reason));
  };
  if (!view_.has_member(identity_.id())) {
    return refuse(ErrorCode::not_ready,
                  "only members can change the layout; send the request to a member");
  }
  auto next = decode_layout(change.layout);
  if (!next || next->cluster != view_.layout().cluster) {
    return refuse(ErrorCode::invalid_argument, "the layout does not belong to this node's cluster");
  }
  if (next->parent != link_of(view_.layout())) {
    if (view_.layout().has_feeds_or_indexes() &&
        next->parent == link_of(without_feeds_and_indexes(view_.layout()))) {
      return refuse(
          ErrorCode::invalid_argument,
          "this client is too old to administer a cluster with feeds or indexes; upgrade it");
    }
    if (to_number(next->version) <= to_number(view_.version()) + 1) return waiting_.push_back(from);
    return refuse(ErrorCode::stale_layout, "this node has not received the current layout yet");
  }
  if (const Status valid = check_wish(*next); !valid) {
    return out.answer(from, refused(valid.error()));
  }
  if (const Status ready = guard_.check(view_.layout(), *next); !ready) {
    if (!defer(now, from, change, out)) out.answer(from, refused(ready.error()));
    return;
  }
  if (proposal_) {
    return refuse(ErrorCode::overloaded,
                  "this node is already proposing another layout; try again");
  }
  // The client is told before its own deadline.
  const Duration patience = std::min(change.time_left * 9 / 10, options_.patience);
  propose(now,
          {encode_next(view_.layout(), *next), now.steady + patience, from,
           missing_members(view_.layout(), *next)},
          out);
}

void LayoutElection::propose(Now now, Wish wish, Outbox& out) {
  ++proposed_count_;
  proposal_ = Proposal{.wish = std::move(wish)};
  begin_ballot(now, false, out);
}

void LayoutElection::begin_ballot(Now now, bool is_unanimous, Outbox& out) {
  if (said_.base == view_.digest()) heard_ = std::max(heard_, said_.promised);
  Proposal& proposal = *proposal_;
  // The run is drawn by each start: a directory that went back to a backup repeats no ballot.
  const NodeId proposer{identity_.directory().high, identity_.progress().run};
  proposal.ballot = {is_unanimous || heard_.is_unanimous, heard_.round + 1, proposer};
  proposal.known = has_open_agreement() ? said_.layout : Bytes();
  proposal.known_digest = agreed();
  proposal.layout.clear();
  proposal.agreed = {};
  proposal.has_promises = proposal.is_refused = false;
  ask(now, out);
}

void LayoutElection::ask(Now now, Outbox& out) {
  Proposal& proposal = *proposal_;
  proposal.asked = ids_.next(identity_.progress());
  proposal.answered.clear();
  proposal.sure = 0;
  std::vector<NodeId> others;
  for (const Member& member : view_.layout().members) {
    if (member.id != identity_.id()) others.push_back(member.id);
  }
  proposal.repeats = 0;
  out.send(others, proposal.asked, question());
  wake_in(now, pause_for_answers(), out);
  // This node answers as the others do.
  note_vote(now, identity_.id(), vote(question(), out), out);
}

void LayoutElection::wake_in(Now now, Duration pause, Outbox& out) const {
  out.set_timer(kElectionTimer, std::min(now.steady + pause, proposal_->wish.deadline));
}

// A layout may be large, and a link slow: copies of it must not delay the first one.
Duration LayoutElection::pause_for_answers() {
  const int doublings = std::min(proposal_->repeats++, kDoublingsMax);
  const auto bytes = static_cast<std::int64_t>(question().next.size());
  return options_.retry_pause * (std::int64_t{1} << doublings) + kSlowestByte * bytes;
}

LayoutProposal LayoutElection::question() const {
  return {view_.stamp(), view_.digest(), proposal_->ballot,
          proposal_->has_promises ? proposal_->layout : Bytes{}, proposal_->known_digest};
}

void LayoutElection::handle_message(Now now, const Origin& from, const LayoutProposal& proposal,
                                    Outbox& out) {
  const Hash128 agreed_before = agreed_;
  out.answer(from, vote(proposal, out));
  // A proposer that ends each time, and comes back, must not keep the others from their turns.
  if (agreed_ == agreed_before || !has_open_agreement()) return;
  agreed_at_ = now.steady;
  arm(now, out);
}

LayoutVote LayoutElection::vote(const LayoutProposal& proposal, Outbox& out) {
  if (said_.base != view_.digest()) {
    said_ = {.base = view_.digest()};
    agreed_ = {};
  }
  LayoutVote vote;
  vote.promised = said_.promised;
  // Whose past is not checked yet may have forgotten what it said, and not know it.
  const bool may_vote = proposal.base == view_.digest() && view_.has_member(identity_.id()) &&
                        identity_.is_past_checked();
  const bool is_late = proposal.ballot < said_.promised && !canary(Canary::promises_broken);
  if (!may_vote || is_late) return vote;
  if (!proposal.next.empty()) {
    const auto next = decode_next(view_.layout(), proposal.next);
    // Every member must come to the same verdict, or what one agreed to could block all others.
    if (!next || !check_next(view_.layout(), *next, &view_.ring())) return vote;
    agreed_ = digest_of(*next);
    said_.agreed = proposal.ballot;
    said_.layout = proposal.next;
  }
  said_.promised = proposal.ballot;
  save();
  out.sync();
  vote.is_given = true;
  vote.is_sure = is_sure() || canary(Canary::forgotten_votes_count);
  vote.promised = said_.promised;
  vote.agreed = said_.agreed;
  vote.is_known = agreed_ != Hash128{} && agreed_ == proposal.known;
  if (proposal.next.empty() && !vote.is_known) vote.layout = said_.layout;
  vote.progress = identity_.promise_step();
  return vote;
}

void LayoutElection::handle_message(Now now, const Origin& from, const LayoutVote& vote,
                                    Outbox& out) {
  if (proposal_ && proposal_->asked == from.request) note_vote(now, from.node, vote, out);
}

void LayoutElection::note_vote(Now now, const NodeId& from, const LayoutVote& vote, Outbox& out) {
  Proposal& proposal = *proposal_;
  heard_ = std::max(heard_, vote.promised);
  if (!vote.is_given) {
    // One that may not vote yet is asked again.
    if (vote.promised <= proposal.ballot || proposal.is_refused) return;
    sometimes(Sometimes::layout_proposals_collided);
    proposal.is_refused = true;
    ++proposal.refusals;
    return wake_in(now, pause_after_refusal(), out);
  }
  if (!proposal.answered.insert(from).second) return;
  if (from != identity_.id()) identity_.peers().note(from, vote.progress);
  proposal.sure += vote.is_sure ? 1 : 0;
  const Bytes& agreed = vote.is_known ? proposal.known : vote.layout;
  const bool is_newest = proposal.layout.empty() || vote.agreed > proposal.agreed;
  if (!proposal.has_promises && !agreed.empty() && is_newest &&
      !canary(Canary::agreements_ignored)) {
    sometimes(Sometimes::layout_taken_over);
    proposal.layout = agreed;
    proposal.agreed = vote.agreed;
  }
  if (!is_enough()) {
    if (has_heard_all() && !proposal.ballot.is_unanimous) {
      sometimes(Sometimes::layout_needs_all_members);
      begin_ballot(now, true, out);
    }
    return;
  }
  if (proposal.has_promises) {
    ++chosen_count_;
    chosen_ = encode_layout(decode_next(view_.layout(), proposal.layout).value());
    return;
  }
  proposal.has_promises = true;
  if (proposal.layout.empty()) proposal.layout = proposal.wish.layout;
  ask(now, out);
}

bool LayoutElection::is_enough() const {
  if (proposal_->ballot.is_unanimous) return has_heard_all();
  const auto members = static_cast<int>(view_.layout().members.size());
  const int majority = canary(Canary::half_is_majority) ? members / 2 : members / 2 + 1;
  return proposal_->sure >= majority;
}

bool LayoutElection::has_heard_all() const {
  const std::vector<NodeId>& dead = proposal_->wish.dead;
  const std::vector<Member>& members = view_.layout().members;
  return std::all_of(members.begin(), members.end(), [&](const Member& member) {
    return proposal_->answered.contains(member.id) || has_left(member.id) ||
           std::find(dead.begin(), dead.end(), member.id) != dead.end();
  });
}

void LayoutElection::give_up(Now now, Outbox& out) {
  const int majority = static_cast<int>(view_.layout().members.size()) / 2 + 1;
  if (proposal_->wish.client) {
    ErrorReply error = refused(ErrorCode::quorum_timeout,
                               "a majority of the members must accept a new layout, and too few "
                               "answered; the change may still take effect");
    error.in_doubt = true;
    error.required = static_cast<std::uint16_t>(majority);
    error.received = static_cast<std::uint16_t>(proposal_->answered.size());
    out.answer(*proposal_->wish.client, std::move(error));
  }
  proposal_.reset();
  agreed_at_ = now.steady;
  arm(now, out);
}

// Each member waits for another time, so that they do not meet again.
Duration LayoutElection::pause_after_refusal() const {
  const auto& members = view_.layout().members;
  const auto self = std::find_if(members.begin(), members.end(),
                                 [&](const Member& member) { return member.id == identity_.id(); });
  const std::int64_t turn = (self - members.begin()) % kTurnsMax;
  const std::int64_t patience = std::int64_t{1} << std::min(proposal_->refusals, kDoublingsMax);
  return options_.turn * (turn + 1) * patience;
}

}  // namespace dynakv
