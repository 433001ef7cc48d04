// Whether another datacenter is delivering hints to this node. Anti-entropy with other datacenters
// pauses meanwhile, since it would send the same objects over the same link.
#pragma once

#include "dynakv/base/time.h"

namespace dynakv {

class IncomingBacklog {
 public:
  void note_hint(Instant now) {
    if (now >= until_ || now - since_ >= kCycle) since_ = now;
    until_ = now + kGapMax;
  }
  /// Hints may never stop arriving, so the pause does not last for a whole cycle.
  bool pauses_repair(Instant now) const { return now < until_ && now - since_ < kPauseMax; }

 private:
  static constexpr Duration kGapMax = seconds(4);
  static constexpr Duration kPauseMax = seconds(480);
  static constexpr Duration kCycle = seconds(600);

  Instant since_;
  Instant until_;
};

}  // namespace dynakv
