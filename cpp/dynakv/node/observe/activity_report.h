// Answers the questions of clients and other nodes about this node's databases and hot keys.
#pragma once

#include <vector>

#include "dynakv/node/observe/hot_keys.h"
#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {

/// It adds the databases, and omits those and the keys that the client may not read.
StatusReply activity_reply(const NodeCore& core, NodeActivity activity, const ClientProof& proof);

/// The payload of a PeerCall that asks for encode_replicas().
inline constexpr BytesView kReplicasCall = "D";

struct NamedReplicas {
  Bytes node;
  std::vector<DatabaseReplica> replicas;
};
/// name:string (bucket:string stamp:varint key_count:varint is_proposer:varint is_lagging:varint)*
Bytes encode_replicas(const NodeCore& core);
NamedReplicas decode_replicas(BytesView encoded);

}  // namespace dynakv
