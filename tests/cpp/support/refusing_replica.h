// A replica that refuses the objects of some keys, as one with a failing disk would.
#pragma once

#include <set>

#include "tests/cpp/support/core_cluster.h"

#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv::testing {

/// From now on the node answers each ReplicaPut of these keys with an error. `keys` must outlive
/// the cluster's last step, and may change meanwhile.
inline void refuse_puts(CoreCluster& cluster, int node, const std::set<Bytes>& keys) {
  cluster.filter = [&cluster, node, &keys](const NodeId& from, const NodeId& to,
                                           const Message& message) {
    const auto* put = get_if<ReplicaPut>(&message.body);
    if (put == nullptr || cluster.index_of(to) != node) return true;
    if (!keys.contains(Bytes(put->envelope.key))) return true;
    cluster.queue.push_back({to, from, {message.id, ReplicaError{{ErrorCode::storage, "no"}}}});
    return false;
  };
}

}  // namespace dynakv::testing
