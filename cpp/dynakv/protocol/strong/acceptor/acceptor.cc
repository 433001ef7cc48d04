#include "dynakv/protocol/strong/acceptor/acceptor.h"

#include <utility>

#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/strong/acceptor/vote_space.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {

void sync_votes(Outbox& out) {
  if (!canary(StrongCanary::votes_are_not_synced)) out.sync();
}

StrongAnswer Voting::answer(const StrongAsk& ask) {
  if (!shared_.voter.may_vote() || ask.slot >= kSlotCount) return {ask.id, AskVerdict::deferred};
  const auto slot = static_cast<Slot>(ask.slot);
  const Promise promise = shared_.promises.of(slot);
  // A proposer that got beyond opening has the ballot, even if this node promised it to a rival.
  const bool is_rival =
      ask.kind == AskKind::open && ask.stamp == promise.ballot && run_ != promise.run;
  if ((ask.stamp < promise.ballot || is_rival) && !canary(StrongCanary::lower_ballot_is_granted)) {
    return {.id = ask.id, .verdict = AskVerdict::refused, .stamp = promise.ballot};
  }
  if (ask.kind == AskKind::confirm) {
    return {.id = ask.id, .stamp = ask.known != 0 ? answer_probe(shared_) : 0};
  }
  const KeyRef head(ask.keyspace, ask.key);
  if (head.slot() != slot || shared_.view.strong_properties_of(head.bucket) == nullptr) {
    return {ask.id, AskVerdict::deferred};
  }
  if (shared_.promises.raise(slot, {ask.stamp, run_})) needs_sync_ = true;
  return ask.kind == AskKind::open ? open(ask, head) : accept(ask, head);
}

StrongAnswer Voting::open(const StrongAsk& ask, const KeyRef& head) {
  auto record = shared_.partitions.load(head);
  if (!record) return {ask.id, AskVerdict::deferred};
  const auto stamp = decode_stamp(*record);
  if (!stamp) return {ask.id, AskVerdict::deferred};
  return {.id = ask.id,
          .is_complete = shared_.voter.is_complete(head.bucket, head.slot()),
          .stamp = is_item_keyspace(head.bucket) ? shared_.partitions.applied(head) : 0,
          .record = *stamp > ask.known ? std::move(*record) : Bytes()};
}

StrongAnswer Voting::accept(const StrongAsk& ask, const KeyRef& head) {
  if (!shared_.fence.admits(head, ask.record, reap_epoch_) &&
      !canary(StrongCanary::old_accepts_are_not_fenced)) {
    sometimes(StrongSometimes::proposal_was_fenced);
    return {ask.id, AskVerdict::fenced};
  }
  PartitionStore& partitions = shared_.partitions;
  if (!has_space_for_vote(shared_, {head, ask.record.size(), ask.only_removes, ask.is_optional})) {
    return {ask.id, AskVerdict::deferred};
  }
  needs_sync_ = true;
  if (!partitions.merge_vote(head, ask.record)) return {ask.id, AskVerdict::deferred};
  const auto stored = partitions.load_stamps(head);
  if (!stored) return {ask.id, AskVerdict::deferred};
  if (ballot_of(stored->stamp) > ask.stamp && !canary(StrongCanary::lower_ballot_is_granted)) {
    return {.id = ask.id, .verdict = AskVerdict::refused, .stamp = ballot_of(stored->stamp)};
  }
  if (partitions.is_whole(head, stored->base)) return {ask.id};
  if (shared_.owed_effects.grant_vote(head, stored->base)) return {ask.id};
  sometimes(StrongSometimes::vote_was_deferred);
  partitions.note_lagging(head);
  return {ask.id, canary(StrongCanary::lagging_acceptor_votes) ? AskVerdict::granted
                                                               : AskVerdict::deferred};
}

void Acceptor::flush(Now now, Outbox& out) {
  if (!shared_.partitions.has_slices() || std::exchange(is_armed_, true)) return;
  out.set_timer({TimerKind::acceptor, 0}, now.steady);
}

void Acceptor::handle_timer(Now, TimerId, Outbox&) {
  is_armed_ = false;
  shared_.partitions.apply_slice();
}

void Acceptor::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  const auto& request = get_as<StrongRequest>(message.body);
  Identity& identity = shared_.identity;
  Voting voting(shared_, request.progress.run, request.layout.reap_epoch);
  std::vector<StrongAnswer> answers;
  std::size_t bytes = 0;
  bool only_confirms = true;
  const auto send = [&] {
    if (answers.empty()) return;
    const Progress progress = voting.needs_sync() ? identity.promise_step() : identity.progress();
    out.answer({from, message.id},
               StrongReply{progress, shared_.fence.epoch(), std::exchange(answers, {})});
    // A confirmation depends on nothing that this step stores.
    if (only_confirms) out.allow_early();
    bytes = 0;
  };
  for (const StrongAsk& ask : request.asks) {
    if (ask.kind == AskKind::decided) {
      const KeyRef head(ask.keyspace, ask.key);
      // After an error, the next proposal applies the effects.
      if (shared_.view.strong_properties_of(head.bucket) != nullptr) {
        (void)shared_.partitions.learn(head, ask.stamp);
      }
      continue;
    }
    only_confirms = only_confirms && ask.kind == AskKind::confirm;
    bytes += answers.emplace_back(voting.answer(ask)).record.size();
    if (answers.back().verdict == AskVerdict::granted) {
      chores_.note_other_proposer(static_cast<Slot>(ask.slot), now.steady);
    }
    if (bytes >= shared_.options.message_bytes) send();
  }
  send();
  if (!voting.needs_sync()) return;
  identity.peers().note(from, request.progress);
  sync_votes(out);
}

}  // namespace dynakv::strong
