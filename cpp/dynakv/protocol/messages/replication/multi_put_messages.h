// The messages in which a coordinator's writes of one step travel together (write_batch.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/short_bytes.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/progress.h"
#include "dynakv/protocol/messages/replication/rivalry.h"

namespace dynakv {

/// Most writes in one message.
inline constexpr std::size_t kMultiPutMax = 128;

struct BatchedPut {
  RequestId id{};
  ActorId actor{};
  ShortBytes bucket;
  ShortBytes key;
  Bytes object;
  Bytes premise;
};

/// Means the same as a ReplicaPut for each entry. The message has the ID of the first.
struct ReplicaMultiPut {
  LayoutStamp layout;
  Progress progress;
  std::vector<BatchedPut> puts;
};

struct BatchedAck {
  RequestId id{};
  std::uint64_t highest_counter = 0;
  Rivalry rivalry = Rivalry::none;
};

/// Means the same as a ReplicaPutReply for each entry. A write that has failed, or had to wait for
/// the disk, is answered by itself.
struct ReplicaMultiPutReply {
  Progress progress;
  std::vector<BatchedAck> acks;
};

}  // namespace dynakv
