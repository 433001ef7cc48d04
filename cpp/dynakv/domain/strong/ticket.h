// Identifies a write to a strong bucket across its attempts (receipts.h).
#pragma once

#include <cstdint>

#include "dynakv/base/time.h"

namespace dynakv::strong {

/// The longest time for which a client retries one write.
inline constexpr Duration kRetryTimeMax = seconds(600);

struct Ticket {
  /// Random; zero if the write is never retried.
  std::uint64_t client = 0;
  /// Counts the client's writes.
  std::uint64_t sequence = 0;
  /// The client has finished all its writes to this partition with a lower sequence number.
  std::uint64_t finished_below = 0;
  /// No attempt starts later than this from now.
  std::uint32_t lifetime_ms = 0;
  /// An earlier attempt may have been applied, or may still be in flight.
  bool is_retry = false;
};

}  // namespace dynakv::strong
