// The messages by which owners compare Merkle trees (AntiEntropy).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/repair/repair_parts.h"

namespace dynakv {

/// The digests of a range's 2^bits equal parts, each the low half of its Hash128.
struct RangeParts {
  TokenRange range;
  std::uint8_t bits = 0;
  std::vector<std::uint64_t> digests;
};

/// Anti-entropy: in which of these do our trees differ? They are over the objects that both nodes
/// own.
struct TreeRequest {
  LayoutStamp layout;
  std::vector<RangeParts> ranges;
};

struct RangeDigest {
  TokenRange range;
  std::uint64_t digest = 0;
};

/// The parts that differ, with the answering node's digests. Where its leaves are larger, a part is
/// a leaf of its own.
struct TreeReply {
  std::vector<RangeDigest> differing;
};

/// Anti-entropy: these are all my objects in these ranges. What differs?
struct LeafRequest {
  LayoutStamp layout;
  std::vector<TokenRange> ranges;
  std::vector<ObjectMark> objects;
  LeafPart part;
};

struct LeafPage {
  /// Under which the records were read (ReapFence).
  std::uint64_t reap_epoch = 0;
  /// Objects that the receiver lacks, or has in another state.
  std::vector<RecoveryRecord> records;
  /// Those of the receiver that the sender lacks, or has in another state.
  std::vector<ObjectMark> wanted;
  /// Ranges with damage at the sender, who cannot tell what it lacks there.
  std::vector<TokenRange> unreadable;
  /// There are more records than fit: ask again. Nothing is `wanted` yet.
  bool is_cut = false;
};

}  // namespace dynakv
