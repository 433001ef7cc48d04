// The kinds of writes and their conditions.
#pragma once

#include <cstdint>

namespace dynakv {

enum class WriteKind : std::uint8_t {
  put = 0,
  remove = 1,
  /// Joins an object as it was stored elsewhere: no event, and the same again changes nothing.
  merge = 2,
  /// Applies a TypedOperation to a key of a `crdt` bucket.
  operate = 3,
  /// Has an Interpreter run an operation on such a key (protocol/operations/partition.h).
  execute = 4,
  /// Runs a strong::Transaction on a collection, or with an empty key on a whole bucket.
  transact = 5,
  /// Applies a strong::LockRequest. A lock is named like a collection.
  lock = 6,
  /// Has an Interpreter run an operation on all keys of a single-partition bucket. It has no key.
  program = 7,
};

inline bool needs_strong_bucket(WriteKind kind) {
  return kind == WriteKind::transact || kind == WriteKind::lock || kind == WriteKind::program;
}

/// Only a bucket with entries takes it, and its effect depends on where and when it runs.
inline bool is_operation(WriteKind kind) {
  return kind == WriteKind::operate || kind == WriteKind::execute;
}

/// How much of its key a write to a `crdt` bucket must see. The values are on the wire.
enum class Dependence : std::uint8_t {
  /// It only adds data, so even a node without a replica may coordinate it.
  none = 0,
  /// An owner's replica, joined with those of R owners as far as they answer.
  quorum = 1,
  /// It decides by what it reads, so it reads and writes a strict majority.
  majority = 2,
};

/// Which owner coordinates a write outside a strong bucket. The values are on the wire.
enum class WriteOrder : std::uint8_t {
  any_owner = 0,
  /// The first owner that is not sick.
  first_healthy = 1,
  /// Two coordinators could lose the write, so it stays with the first owner while that is slow.
  first_owner = 2,
};

/// A condition that a quorum read must meet before the write. The key's first owner checks it
/// again as it applies the write. Outside a strong bucket, two writers can still both pass while a
/// fault gives the key two coordinators.
enum class Precondition : std::uint8_t {
  none = 0,
  /// No condition: the write supersedes whatever a quorum read sees. For siblings, ClientSession
  /// makes that read itself and sends its context instead.
  overwrite = 1,
  /// A quorum read sees no value.
  if_absent = 2,
  /// A quorum read sees nothing that `context` does not cover.
  if_context = 3,
};

}  // namespace dynakv
