// Decides when a client stops waiting for an attempt that has no answer.
#pragma once

#include "dynakv/protocol/client/replica_selector.h"
#include "dynakv/protocol/client/retry_policy.h"

namespace dynakv {

struct OverdueAttempts {
  /// REQUIRES: an attempt is in flight.
  bool is_given_up(Now now, const PendingOperation& pending) const;

  const ClusterView& view;
  const NodeHealth& health;
  const ClientPacer& pacer;
  const ReplicaSelector& selector;
  const RetryPolicy& retries;
  /// ClientOptions::silent_after.
  Duration timeout;
};

}  // namespace dynakv
