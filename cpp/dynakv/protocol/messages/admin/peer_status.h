// The part of a status that describes one peer.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/admin/peer_state.h"
#include "dynakv/protocol/messages/membership/symptom.h"

namespace dynakv {

/// The file system of a node's data. Zero: unknown, or the node has none.
struct DiskSize {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
};

/// What a node knows of another.
struct PeerStatus {
  NodeId node;
  bool connected = false;
  Bytes name;
  Bytes address;
  PeerState state = PeerState::alive;
  std::uint64_t incarnation = 0;
  bool in_layout = false;
  Bytes zone;
  std::uint32_t capacity_percent = 100;
  /// Its copies do not count in R until it has recovered what it lost.
  bool recovering = false;
  /// Anti-entropy found that the two nodes hold the same of what both own, so long ago.
  bool was_equal = false;
  Duration equal_ago;
  /// Of a suspect: since anything was heard of it. Zero: it is none, or nothing ever was.
  Duration silent_for;
  /// By its last report.
  bool disk_full = false;
  /// Of a node that is not a member, when it connected. Clients cannot ask such a node.
  DiskSize disk;
  /// Why this node's requests avoid it, if it is connected.
  Symptom symptom = Symptom::none;
  /// The age of the oldest write that this node still has to deliver to it.
  Duration lag;
};

}  // namespace dynakv
