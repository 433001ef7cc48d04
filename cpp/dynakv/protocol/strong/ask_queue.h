// Gathers what a proposer asks in one step, so that all partitions share one message to each owner.
// The node's own answers wait here until its step is durable, like those of any other owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "dynakv/protocol/strong/acceptor.h"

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

 private:
  struct Waiting {
    std::uint64_t timer = 0;
    std::vector<StrongAnswer> answers;
  };

  const Shared& shared_;
  RequestIds ids_{Waiter::proposer};
  std::map<NodeId, std::vector<StrongAsk>> asks_;
  std::vector<StrongAnswer> own_answers_;
  bool must_sync_ = false;
  std::deque<Waiting> waiting_;
  std::uint64_t next_timer_ = kFirstTimer;
};

}  // namespace dynakv::strong
