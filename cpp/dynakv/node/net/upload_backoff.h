// Keeps the owners of the same keys from beginning their turns for huge values together.
//
// Each such value occupies every owner. Three at once end no sooner than one after the other, but
// small requests then wait many times as long. Nodes do not know of each other's turns, so they
// share the time as stations on an Ethernet do: after a node has worked on a huge value, its own or
// a peer's, it pauses for a random part of the time that its own last one took.
//
// Invariant 1: it pauses only while peers send huge values too, and while it also serves
// bystanders: clients that send none.
// Invariant 2: pauses keep two turns at most kGapMax apart, however much the peers send.
//
// Threads: the node's.
#pragma once

#include <algorithm>

#include "dynakv/base/random.h"
#include "dynakv/base/time.h"

namespace dynakv {

class UploadBackoff {
 public:
  static constexpr Duration kPauseMax = milliseconds(400);
  static constexpr Duration kGapMax = seconds(2);
  /// A reply to a bystander, or a peer's huge value, counts for so long.
  static constexpr Duration kMemory = seconds(2);

  explicit UploadBackoff(Random random) : random_(random) {}

  void note_bystander(Instant now) { bystanders_until_ = now + kMemory; }
  void note_turn(Instant now) { gap_ends_at_ = now + kGapMax; }
  /// A huge request has been answered, `took` after its turn began.
  void note_own_value(Instant now, Duration took) {
    longest_pause_ = std::min(took, kPauseMax);
    begin_pause(now);
  }
  /// A part of a huge message has arrived from a peer.
  void note_peer_value(Instant now) {
    peers_until_ = now + kMemory;
    begin_pause(now);
  }

  bool is_pausing(Instant now) const {
    return now < std::min({pause_ends_at_, bystanders_until_, peers_until_, gap_ends_at_});
  }

 private:
  void begin_pause(Instant now) {
    const auto longest = longest_pause_.nanoseconds;
    pause_ends_at_ = now + Duration{random_.between(longest / 8, longest)};
  }

  Random random_;
  Duration longest_pause_ = kPauseMax;
  Instant pause_ends_at_;
  Instant bystanders_until_;
  Instant peers_until_;
  Instant gap_ends_at_;
};

}  // namespace dynakv
