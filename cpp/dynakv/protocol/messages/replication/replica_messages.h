// The messages between a coordinator and the replicas or fallbacks of one key.
//
// Objects travel encoded (domain/object/object_format.h): a coordinator encodes once and sends the
// same bytes to every replica, and a replica that has nothing to join stores them as they are.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/progress.h"
#include "dynakv/protocol/messages/replication/rivalry.h"

namespace dynakv {

/// Coordinator to replica.
struct ReplicaGet {
  Envelope envelope;
  bool digest_only = false;
};

struct ReplicaGetReply {
  /// hash128 of the object's byte form; zero when the key was never written.
  Hash128 digest;
  /// Empty when only the digest was asked for, or the key was never written.
  Bytes object;
  /// The copy may lack what it once acknowledged: it is joined but does not count (I15).
  bool is_incomplete = false;
  /// See GetReply::forgotten.
  Context forgotten;
};

struct ReplicaPut {
  Envelope envelope;
  Bytes object;
  /// The coordinator's actor for the slot; zero when the sender coordinates nothing (repair).
  ActorId actor{};
  /// The sender's step that this message depends on; its last synced one, if the message is early.
  Progress progress;
  /// encode_premise() of a conditional write; otherwise empty.
  Bytes premise;
};

/// The sender has synced this step (ProgressNotifier). It is not answered.
struct ProgressNotice {
  Progress progress;
};

/// A write for several owners in another datacenter. One of them gets it, and passes it on to the
/// others. So it crosses the distance once. All of them answer the coordinator, as to a ReplicaPut.
struct RelayedPut : ReplicaPut {
  NodeId coordinator;
  /// Who is to get it from the receiver.
  std::vector<NodeId> others;
};

/// Coordinator to a fallback: keep this until `owner` has it (Dynamo §4.6). Answered with a
/// ReplicaPutReply when it is durable.
struct HintPut {
  Envelope envelope;
  NodeId owner;
  Bytes object;
  Progress progress;
  /// The owners that answer are too few for the quorum.
  bool is_needed = false;
};

/// Coordinator to a fallback: what do you hold for these owners? Answered with a ReplicaGetReply;
/// an empty one never shows that the key is absent (B34).
struct HintGet {
  Envelope envelope;
  std::vector<NodeId> owners;
};

/// Sent after the join is durable.
struct ReplicaPutReply {
  /// The highest counter of the coordinator's actor that the replica knows for this key.
  std::uint64_t highest_counter = 0;
  /// The replica's step that stored it. So a coordinator that counts the acknowledgement knows how
  /// far the replica had got.
  Progress progress;
  Rivalry rivalry = Rivalry::none;
};

struct ReplicaError {
  Error error;
  /// Not zero: the object was read before its key's tombstone was reaped under this epoch, and may
  /// be sent again as it is now.
  std::uint64_t reap_epoch = 0;
};

}  // namespace dynakv
