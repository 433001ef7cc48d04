// Turns ReplicaPut messages into a ReplicaMultiPut, and back.
//
// A batch only saves work for each message. A node that cannot take it as a whole, because it has
// another layout, gets its writes one by one.
#pragma once

#include <cstddef>
#include <vector>

#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/replication/multi_put_messages.h"

namespace dynakv {

/// A larger object gains little from a batch, and would delay the others in it.
inline constexpr std::size_t kBatchedObjectBytes = 4096;

/// Whether `put` can join this ReplicaPut or ReplicaMultiPut, which then has at most that many.
bool fits_batch(const Body& batch, const ReplicaPut& put, std::size_t count_max);
/// A ReplicaPut becomes a ReplicaMultiPut. REQUIRES: fits_batch().
void add_to_batch(Message& batch, RequestId id, ReplicaPut&& put);

/// One of the writes as the message that it would be alone.
Message alone(const ReplicaMultiPut& of, BatchedPut put);
std::vector<Message> split_batch(const ReplicaMultiPut& batch);

}  // namespace dynakv
