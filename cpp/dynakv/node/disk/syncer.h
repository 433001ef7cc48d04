// Syncs a node's store: on the loop itself while the disk is quick, else on a thread of its own.
//
// Why: to hand a sync over and to hear of its end costs two waits for a core, and each takes about
// as long as a quick disk needs for the sync. A loop that syncs by itself has no such waits, and
// finds more messages ready afterwards, so that more of them share the next sync. Nothing could go
// out in the meantime anyway: effects wait for the syncs before them. But with a slow disk the loop
// has time to prepare the next batch.
//
// The quickest of the last syncs tells what the disk can do: on a busy machine the others have
// waited for a core.
//
// Threads: one; `sync` may run on another, one call at a time.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <optional>

#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/node/support/helper.h"

namespace dynakv {

/// A disk that syncs in less than this is quick.
inline constexpr Duration kQuickSync = microseconds(500);

class Syncer {
 public:
  /// `notify` is called on any thread when there is a result to take.
  Syncer(std::function<Status()> sync, std::function<Instant()> clock,
         std::function<void()> notify);

  bool is_busy() const { return helper_.is_busy(); }
  /// Returns the result when the sync is over; else it comes later. REQUIRES: not is_busy().
  std::optional<Status> begin();
  /// The result of a sync that went on elsewhere, once; nothing while it is under way.
  std::optional<Status> take_result() { return helper_.take_result(); }
  /// Like take_result(), but waits for the end. REQUIRES: is_busy().
  Status wait() { return helper_.wait(); }

 private:
  Status sync();
  bool is_disk_quick() const;

  const std::function<Status()> sync_;
  const std::function<Instant()> clock_;
  /// How long the last syncs took, in no order.
  std::array<Duration, 16> times_{};
  std::size_t count_ = 0;
  /// Last: its thread uses the others.
  Helper helper_;
};

}  // namespace dynakv
