// Gathers what a proposer asks in one step, so that all partitions share one message to each owner.
// The node's own answers wait here until its step is durable, like those of any other owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "dynakv/protocol/machine/send_windows.h"
#include "dynakv/protocol/strong/acceptor/acceptor.h"

namespace dynakv::strong {

class AskQueue {
 public:
  /// The timers for own answers have the IDs from this one on.
  static constexpr std::uint64_t kFirstTimer = 16;

  explicit AskQueue(const Shared& shared) : shared_(shared) {}

  void add(const NodeId& owner, StrongAsk ask);
  /// The node stores its promise or vote at once. Unless the ask is to confirm, the answer
  /// counts only when take_durable() returns it.
  StrongAnswer ask_self(const StrongAsk& ask);
  /// Drops the asks of this step, which must not leave under another layout.
  void discard() { asks_.clear(); }
  /// Sends the step's asks. They may leave before the step is synced.
  void send(Now now, Outbox& out);
  /// The own answers that are durable, now that this timer has fired.
  std::vector<StrongAnswer> take_durable(TimerId timer);

  /// Too many proposals are on their way to this owner in another datacenter.
  bool is_congested(Instant now, const NodeId& owner) {
    return shared_.view.is_distant(owner) && !windows_.has_room(now, owner);
  }
  /// A proposal that was sent to the owner by that time is still on its way.
  bool is_in_transit(Instant now, const NodeId& owner, Instant sent_at) const {
    return windows_.oldest_age(now, owner, kTransitTimeout) >= now - sent_at;
  }
  void note_answered(Instant now, const Origin& from) { windows_.note_answered(now, from); }
  void forget(const NodeId& owner) { windows_.forget(owner); }

 private:
  static constexpr Duration kTransitTimeout = milliseconds(200);

  struct Waiting {
    std::uint64_t timer = 0;
    std::vector<StrongAnswer> answers;
  };

  const Shared& shared_;
  /// Of the proposals that are large, or go to another datacenter.
  SendWindows windows_{shared_.view, shared_.options.window_bytes};
  RequestIds ids_{Waiter::proposer};
  std::map<NodeId, std::vector<StrongAsk>> asks_;
  std::vector<StrongAnswer> own_answers_;
  bool must_sync_ = false;
  std::deque<Waiting> waiting_;
  std::uint64_t next_timer_ = kFirstTimer;
};

}  // namespace dynakv::strong
