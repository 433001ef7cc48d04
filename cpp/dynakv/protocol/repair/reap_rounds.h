// The reap rounds that this node leads: their stages, and whose answers each awaits (reaper.h).
//
// A round takes three round trips to all members. Over long links several are open at a time, so
// that the distance does not bound the rate. Each proves its own keys, and needs no other.
//
// A member takes part only in a round with a higher number than any that it knows. Each leader has
// numbers of its own, so of two rounds that begin together, one succeeds.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <set>
#include <vector>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/repair/reap_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class ReapRounds {
 public:
  /// Due when take_own_request() has something, and when resend() has.
  static constexpr TimerId kOwnAnswerTimer{TimerKind::reaping, 1};
  static constexpr TimerId kResendTimer{TimerKind::reaping, 2};

  enum class Outcome : std::uint8_t { open, reaped, in_vain, refused };
  using Batch = std::vector<ReapItem>;

  ReapRounds(const Identity& identity, const ClusterView& view, ReapFence& fence,
             const ReapOptions& options)
      : identity_(identity), view_(view), fence_(fence), options_(options) {}

  bool is_empty() const { return rounds_.empty(); }
  bool is_full() const {
    return rounds_.size() >=
           (canary(Canary::one_reap_round_at_a_time) ? 1 : options_.round_count_max);
  }
  /// `interrupts`: its number also exceeds those of the rounds that another leader may have begun.
  void begin(Now now, Batch items, bool interrupts, Outbox& out);
  /// Asks again who has not answered. Returns whether a round has ended for its age.
  bool resend(Now now, Outbox& out);
  /// This node answers as the others do.
  std::optional<std::pair<Origin, ReapRequest>> take_own_request();
  /// A refusal also ends the later rounds that still ask.
  Outcome note_answer(Now now, const Origin& from, const ReapReply& reply, Outbox& out);
  /// The items of the rounds that a refusal has ended.
  std::vector<Batch> take_refused() { return std::exchange(refused_, {}); }
  /// The items that some member could not confirm in the last round.
  std::size_t blocked_count() const { return blocked_count_; }
  /// Among the members.
  std::uint64_t own_place() const;

 private:
  struct Round {
    std::uint64_t number = 0;
    ReapStage stage = ReapStage::ask;
    Batch items;
    /// Places in `items` of those that somebody cannot confirm.
    std::set<std::uint16_t> blocked;
    RequestId asked{};
    std::set<NodeId> awaited;
    bool is_self_asked = false;
    Instant begun;
    Instant resend_at;
    /// In this stage.
    int resend_count = 0;
  };

  void enter(Now now, Round& round, ReapStage stage, Outbox& out);
  /// To the others whose answers are awaited.
  void send_stage(const Round& round, Outbox& out) const;
  void send_drop(const Round& round, const std::vector<NodeId>& members, Outbox& out) const;
  void arm(Outbox& out) const;

  const Identity& identity_;
  const ClusterView& view_;
  ReapFence& fence_;
  const ReapOptions& options_;
  RequestIds ids_{Waiter::reaper};
  /// In the order of their numbers.
  std::list<Round> rounds_;
  std::vector<Batch> refused_;
  std::size_t blocked_count_ = 0;
};

}  // namespace dynakv
