// The messages by which an admin compares Merkle trees (TreeInspector).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/domain/object/merkle_tree.h"

namespace dynakv {

/// An asker that compares nodes itself, such as an admin: what do you hold in this range?
struct RangeRequest {
  TokenRange range;
  /// Only what this node owns too counts.
  NodeId other;
  /// Asks for the digests of the range's 2^bits equal parts, or of fewer where leaves are larger.
  std::uint8_t bits = 0;
  /// Asks for the objects instead. The range is a slot or a part of one.
  bool wants_objects = false;
  /// The store key at which the objects begin; empty for all. Halving cannot split a collection.
  Bytes from;
};

struct HeldObject {
  Bytes bucket;
  Bytes key;
  /// The low half of digest_of_object().
  std::uint64_t digest = 0;
};

struct RangeReply {
  /// Of equal parts, in order.
  std::vector<std::uint64_t> digests;
  std::vector<HeldObject> objects;
  /// There are more objects than one answer may take: ask for both halves of the range.
  bool is_cut = false;
};

}  // namespace dynakv
