// Whether a node's store can be deleted without losing anything that a client was promised. A node
// that has formed a second cluster after a disk loss rejoins its first one only then.
#pragma once

#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// False if the node may have acknowledged a write, or a change of buckets, users or members, and
/// also if its store cannot be read. `has_sent_write_reply`: since the core started.
bool is_discardable(const NodeCore& core, DurableStore& store, bool has_sent_write_reply);

}  // namespace dynakv
