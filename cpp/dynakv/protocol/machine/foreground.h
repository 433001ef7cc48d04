// Whether clients use this node now, as owner or coordinator. What it does in the background is
// slow while they do, and as fast as it can otherwise.
#pragma once

#include "dynakv/base/time.h"

namespace dynakv {

class Foreground {
 public:
  void note_request(Instant now) { busy_until_ = now + kMemory; }
  bool is_busy(Instant now) const { return now < busy_until_; }

 private:
  /// Longer than the pauses between requests of a busy client.
  static constexpr Duration kMemory = seconds(1);

  Instant busy_until_;
};

}  // namespace dynakv
