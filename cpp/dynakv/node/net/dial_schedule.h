// When to dial the peers and the contacts to which there is no link.
//
// Threads: one.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/base/timer_queue.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// Pause before the next dial; doubled with each failure, up to the maximum, plus up to a half.
inline constexpr Duration kRedialPauseFirst = milliseconds(50);
inline constexpr Duration kRedialPauseMax = seconds(1);
/// Pause before contacts that did not answer are dialled again; doubled each time, up to
/// kRedialPauseMax.
inline constexpr Duration kContactPause = milliseconds(100);

class DialSchedule {
 public:
  explicit DialSchedule(Random random) : random_(random) {}

  void dial_at_once(const NodeId& peer, Instant now) { redials_.set(peer, now); }
  /// The pause grows with each call, until forget_failures().
  void dial_after_pause(const NodeId& peer, Instant now);
  void cancel(const NodeId& peer) { redials_.cancel(peer); }
  void forget_failures(const NodeId& peer) { failures_.erase(peer); }
  std::optional<NodeId> take_due_peer(Instant now) { return redials_.take_due(now); }

  /// They are due at once, and then again and again.
  void set_contacts(std::vector<std::string> addresses, Instant now);
  void dial_contacts_at_once(Instant now);
  /// All of them, or none.
  std::vector<std::string> take_due_contacts(Instant now);

  Instant next_timer() const;

 private:
  Random random_;
  TimerQueue<NodeId> redials_;
  std::map<NodeId, int> failures_;
  std::vector<std::string> contacts_;
  Instant contact_at_ = Instant::far_future();
  Duration contact_pause_ = kContactPause;
};

}  // namespace dynakv
