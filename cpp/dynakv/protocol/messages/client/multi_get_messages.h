// The messages by which a coordinator asks other owners for many keys at once
// (MultiGetCoordinator).
#pragma once

#include <cstddef>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/short_bytes.h"
#include "dynakv/protocol/messages/envelope.h"

namespace dynakv {

/// Most gets in one message. They bring objects that are in the coordinator's memory, so an answer
/// has 512 KiB at the most.
inline constexpr std::size_t kMultiGetMax = 128;

struct AskedKey {
  ShortBytes name;
};

/// Coordinator to an owner: what are the digests of your copies of these keys?
struct ReplicaMultiGet {
  LayoutStamp layout;
  Bytes bucket;
  std::vector<AskedKey> keys;
};

struct ReplicaMultiGetReply {
  /// In the order of the keys. Zero: the sender has no copy in memory that counts, and is to be
  /// asked for this key alone.
  std::vector<Hash128> digests;
};

}  // namespace dynakv
