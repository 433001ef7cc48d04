#include "dynakv/protocol/strong/proposer/ask_queue.h"

#include <iterator>
#include <utility>

namespace dynakv::strong {

void AskQueue::add(const NodeId& owner, StrongAsk ask) {
  if (shared_.view.is_up(owner)) asks_[owner].push_back(std::move(ask));
}

StrongAnswer AskQueue::ask_self(const StrongAsk& ask) {
  Voting voting(shared_, shared_.identity.progress().run, shared_.fence.epoch());
  StrongAnswer answer = voting.answer(ask);
  if (ask.kind == AskKind::confirm) return answer;
  // Even without a write: the promise of an earlier step may not be durable either.
  own_answers_.push_back(answer);
  must_sync_ = must_sync_ || voting.needs_sync();
  return answer;
}

void AskQueue::send(Now now, Outbox& out) {
  const Progress progress =
      must_sync_ ? shared_.identity.promise_step() : shared_.identity.progress();
  for (auto& [owner, asks] : std::exchange(asks_, {})) {
    for (auto first = asks.begin(); first != asks.end();) {
      auto last = first;
      std::size_t bytes = 0;
      while (last != asks.end() && bytes < shared_.options.message_bytes &&
             std::cmp_less(last - first, shared_.options.message_ask_count)) {
        bytes += (last++)->record.size();
      }
      StrongRequest request{shared_.view.stamp(), progress};
      if (first == asks.begin() && last == asks.end()) {
        request.asks.swap(asks);
        first = asks.end();
      } else {
        request.asks.assign(std::make_move_iterator(first), std::make_move_iterator(last));
        first = last;
      }
      const Origin message{owner, ids_.next(shared_.identity.progress())};
      if (bytes > kSmallPartBytes || (bytes > 0 && shared_.view.is_distant(owner))) {
        windows_.note_sent(now.steady, message, bytes);
      }
      out.answer(message, std::move(request));
      out.allow_early();
    }
  }
  if (std::exchange(must_sync_, false)) sync_votes(out);
  if (own_answers_.empty()) return;
  // A timer does not fire before the step that set it is durable.
  out.set_timer({TimerKind::proposer, next_timer_}, now.steady);
  waiting_.push_back({next_timer_++, std::exchange(own_answers_, {})});
}

std::vector<StrongAnswer> AskQueue::take_durable(TimerId timer) {
  std::vector<StrongAnswer> durable;
  for (; !waiting_.empty() && waiting_.front().timer <= timer.id; waiting_.pop_front()) {
    std::ranges::move(waiting_.front().answers, std::back_inserter(durable));
  }
  return durable;
}

}  // namespace dynakv::strong
