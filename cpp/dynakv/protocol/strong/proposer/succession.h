// Hands the single-partition buckets of a stopping proposer over to their next owners.
//
// Once its own requests have ended, the node delegates one read of each. The successor must obtain
// a ballot and catch up to answer it, and meanwhile this node still votes and serves pages.
#pragma once

#include <vector>

#include "dynakv/protocol/strong/execution/operation_queue.h"
#include "dynakv/protocol/strong/proposer/delegation.h"

namespace dynakv::strong {

class Succession {
 public:
  Succession(const Shared& shared, const Delegation& delegation)
      : shared_(shared), delegation_(delegation) {}

  /// Notes the buckets for which this node has last proposed.
  void begin(const Chores& chores);
  bool has_begun() const { return has_begun_; }
  bool is_pending() const { return !buckets_.empty(); }
  /// Appends the reads, whose replies go to nobody.
  void hand_over(Instant now, std::vector<Delegated>& reads);

 private:
  const Shared& shared_;
  const Delegation& delegation_;
  std::vector<Bytes> buckets_;
  bool has_begun_ = false;
};

}  // namespace dynakv::strong
