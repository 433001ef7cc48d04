// How many bytes may be in flight on a link: enough to fill it, and few enough to keep its queue
// short. The window grows while answers are prompt, and shrinks once they wait in a queue.
#pragma once

#include <algorithm>
#include <cstddef>

#include "dynakv/base/time.h"

namespace dynakv {

class CongestionWindow {
 public:
  static constexpr std::size_t kBytesMin = 32U << 10;
  static constexpr std::size_t kBytesFirst = 256U << 10;
  /// The delay that is tolerated beyond two round trips.
  static constexpr Duration kQueueDelay = milliseconds(200);

  std::size_t bytes() const { return bytes_; }
  /// The shortest delay of an answer, and the last one. Both are zero before the first answer.
  Duration round_trip() const { return round_trip_; }
  Duration delay() const { return delay_; }

  /// `in_flight` includes the answered `size`.
  void note_answer(std::size_t size, Duration delay, std::size_t in_flight) {
    delay_ = std::max(delay, Duration{1});
    if (round_trip_ == Duration{} || delay_ < round_trip_) round_trip_ = delay_;
    if (delay <= round_trip_ * 2 + kQueueDelay) {
      // A window that is not used says nothing about the link.
      if (2 * in_flight >= bytes_) bytes_ += size / 2;
    } else if (bytes_ > kBytesMin) {
      bytes_ -= std::min(size / 4, bytes_ - kBytesMin);
    } else if (in_flight <= kBytesMin + size) {
      // This queue does not explain the delay, so the route may have become longer.
      round_trip_ = delay / 2;
    }
  }
  void note_loss() { bytes_ = kBytesMin; }

 private:
  std::size_t bytes_ = kBytesFirst;
  Duration round_trip_;
  Duration delay_;
};

}  // namespace dynakv
