// Records of strong buckets that need a proposal although no client asks for them: values that have
// expired, and heads with obsolete receipts or effects. The Reaper finds them, and the Proposer
// takes them. A chore that is dropped is found again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/domain/strong/partition_name.h"

namespace dynakv::strong {

struct Chores {
  static constexpr std::size_t kPendingCount = 1024;

  bool is_full() const { return found.size() + running_count >= kPendingCount; }

  std::vector<Location> found;
  std::size_t running_count = 0;
  /// Proposals that chores have caused; the Reaper looks again sooner while this grows.
  std::uint64_t proposal_count = 0;
};

}  // namespace dynakv::strong
