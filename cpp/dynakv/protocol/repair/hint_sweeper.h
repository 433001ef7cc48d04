// Frees the expired values in the hints that wait for an owner (I49).
//
// A sweep reads all hints, so it begins only when an eighth of their bytes has expired. Its work is
// then proportional to what was written.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/protocol/repair/expiry_rule.h"
#include "dynakv/protocol/storage/hint_table.h"

namespace dynakv {

class HintSweeper {
 public:
  HintSweeper(HintTable& hints, const ExpiryRule& expiry, const HintOptions& options)
      : hints_(hints), expiry_(expiry), options_(options) {}

  /// Sweeps one page, if a sweep is due or has begun. Returns whether it must go on.
  bool advance(Now now);
  std::uint64_t freed_count() const { return freed_count_; }

 private:
  void sweep(Now now, const FreeingRule& rule, const Hint& hint);

  HintTable& hints_;
  const ExpiryRule& expiry_;
  const HintOptions& options_;
  /// The sweep goes on at `next_`, among the hints of the last one.
  std::vector<NodeId> owners_left_;
  Bytes next_;
  std::uint64_t freed_count_ = 0;
};

}  // namespace dynakv
