// How many bytes of large requests a node works on at a time.
//
// A small request waits for all of them several times, in the syncs of each owner. So while the
// node serves *bystanders*, clients that send little, the window adapts until a turn keeps the node
// busy for kBusyTime. A request that exceeds the window runs alone, and a pause follows it.
//
// Each such value occupies every owner, and nodes do not know of each other's turns. So they share
// the time as stations on an Ethernet do: the pause is random, and a peer's value restarts it.
//
// Invariant 1: without bystanders, the window is kUploadWindowBytes and there is no pause.
// Invariant 2: two turns are at most kPausesPerGap pauses apart, however much the peers send.
//
// Threads: the node's.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "dynakv/base/random.h"
#include "dynakv/base/time.h"

namespace dynakv {

inline constexpr std::size_t kUploadWindowBytes = 10U << 20;

class UploadWindow {
 public:
  static constexpr Duration kBusyTime = milliseconds(24);
  static constexpr std::int64_t kBytesMin = 256 << 10;
  /// Only the rest of a longer turn causes a pause.
  static constexpr Duration kFreeTime = kBusyTime * 3;
  static constexpr Duration kPauseMax = milliseconds(400);
  static constexpr std::int64_t kPausesPerGap = 8;
  /// How long the window stays adapted after the last reply to a bystander.
  static constexpr Duration kMemory = seconds(2);

  explicit UploadWindow(Random random) : random_(random) {}

  void note_bystander(Instant now) { bystanders_until_ = now + kMemory; }
  /// A turn has ended. `busy` is the time that it `took`, less the node's spare time.
  void note_turn(Instant now, std::size_t bytes, Duration took, Duration busy) {
    const auto size = static_cast<std::int64_t>(bytes);
    if (now >= bystanders_until_) {
      bytes_ = kUploadWindowBytes;
      return;
    }
    // The turns of one window together raise it by a quarter, or scale it down to kBusyTime.
    const std::int64_t share = std::min(size, bytes_);
    bytes_ += busy <= kBusyTime ? share / 4
                                : -share * (busy - kBusyTime).milliseconds() / busy.milliseconds();
    bytes_ = std::clamp<std::int64_t>(bytes_, kBytesMin, kUploadWindowBytes);
    const Duration pause = (took - kFreeTime) * std::max<std::int64_t>(size - bytes_, 0) / size;
    // A request that was refused, or has outlasted its lease, makes a short turn.
    longest_pause_ = std::clamp(pause, longest_pause_ * 3 / 4, kPauseMax);
    gap_ends_at_ = now + longest_pause_ * kPausesPerGap;
    begin_pause(now);
  }
  /// `bytes` is the size of the part of a peer's message that has arrived.
  void note_peer_input(Instant now, std::size_t bytes) {
    if (std::cmp_greater(bytes, bytes_)) begin_pause(now);
  }

  std::size_t bytes(Instant now) const {
    return now < bystanders_until_ ? static_cast<std::size_t>(bytes_) : kUploadWindowBytes;
  }
  /// No request that exceeds the window begins before then.
  Instant pause_end() const { return std::min({pause_ends_at_, bystanders_until_, gap_ends_at_}); }

 private:
  void begin_pause(Instant now) {
    const std::int64_t longest = longest_pause_.nanoseconds;
    pause_ends_at_ = now + Duration{random_.between(longest / 8, longest)};
  }

  Random random_;
  std::int64_t bytes_ = kUploadWindowBytes;
  Duration longest_pause_;
  Instant pause_ends_at_;
  Instant gap_ends_at_;
  Instant bystanders_until_;
};

}  // namespace dynakv
