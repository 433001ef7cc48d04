// Limits the rate at which a node copies its incomplete slots while clients use it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "dynakv/protocol/machine/foreground.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"

namespace dynakv {

class CopyPacer {
 public:
  /// Zero bytes per second: there is no limit.
  CopyPacer(const Foreground& foreground, std::int64_t rate_max)
      : foreground_(foreground), rate_max_(rate_max) {}

  void note_copied(Instant now, const RecoveryRecord& record) {
    if (rate_max_ == 0 || !foreground_.is_busy(now)) return;
    const std::size_t bytes = record.key.size() + record.object.size();
    next_page_at_ =
        std::max(next_page_at_, now) + seconds(static_cast<std::int64_t>(bytes)) / rate_max_;
  }
  void pause_until(Instant time) { next_page_at_ = std::max(next_page_at_, time); }
  Instant next_page_at() const { return next_page_at_; }

 private:
  const Foreground& foreground_;
  std::int64_t rate_max_;
  Instant next_page_at_;
};

}  // namespace dynakv
