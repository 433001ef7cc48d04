// The messages by which owners get back what they lost, find what differs between them, show it to
// an admin, and forget what was deleted (Recovery, AntiEntropy, Handover, Reaper).
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/protocol/messages/envelope.h"

namespace dynakv {

/// A place between objects in the order in which a node walks over its own: by slot, bucket, token
/// of the key, and key. Empty bucket and key: the place before the slot's first object.
struct ObjectCursor {
  /// kSlotCount: behind all objects.
  std::uint16_t slot = 0;
  /// Otherwise, the place behind this object.
  Bytes bucket;
  Bytes key;
};

struct SlotRange {
  std::uint16_t first = 0;
  /// The first slot behind it.
  std::uint16_t end = 0;
};

/// What a node's Merkle trees say of a slot, of the objects that two nodes both own.
struct SlotDigest {
  std::uint16_t slot = 0;
  std::uint64_t digest = 0;
};

/// An owner that lost something asks another owner: which objects do you have in these slots?
struct RecoveryRequest {
  LayoutStamp layout;
  ObjectCursor from;
  /// In order; the cursor is in the first one.
  std::vector<SlotRange> slots;
  /// Only from slots in which you lack nothing yourself.
  bool only_whole = false;
  /// Leave out those of the slots in which you have just this.
  std::vector<SlotDigest> known;
};

struct RecoveryRecord {
  Bytes bucket;
  Bytes key;
  Bytes object;
};

/// What reaped tombstones had seen, for the keys that share one record (ReapFence).
struct ForgottenCell {
  std::uint32_t cell = 0;
  Context context;
};

struct RecoveryPage {
  std::vector<RecoveryRecord> records;
  /// Where the next page begins: behind the last slot when nothing is left.
  ObjectCursor next;
  /// Of the slots of this page, those in which the sender itself lacks something.
  std::vector<SlotRange> incomplete;
  /// Of the slots that end in this page.
  std::vector<ForgottenCell> forgotten;
};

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

/// An object of a range, in few bytes: enough to tell two of one range apart.
struct ObjectMark {
  std::uint32_t key = 0;
  std::uint64_t state = 0;

  auto operator<=>(const ObjectMark&) const = default;
};

/// The objects of a large leaf whose store keys are in [first, last). An empty `first` means the
/// whole leaf, and an empty `last` its end.
struct LeafPart {
  Bytes first;
  Bytes last;
  /// The request has `digest` instead of marks. LeafPage::is_cut says that the part differs.
  bool is_summary = false;
  std::uint64_t digest = 0;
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

/// All objects of a slot that are in buckets with this N.
struct SlotCopies {
  std::uint16_t slot = 0;
  std::uint8_t n = 0;
  Hash128 digest;
};

/// A former owner asks the present ones: do you hold the very same? Then it can forget them.
struct HandoverRequest {
  LayoutStamp layout;
  std::vector<SlotCopies> copies;
};

struct HandoverReply {
  /// The places in the request of those that the sender holds.
  std::vector<std::uint16_t> held;
};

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

/// What Reaper asks of every member, one after the other.
enum class ReapStage : std::uint8_t { ask = 0, seal = 1, drop = 2 };

/// An object that shows nothing any more: a tombstone, or values whose lifetime has ended. Or one
/// that lives on, with a context that is longer than it need be.
struct ReapItem {
  Bytes bucket;
  Bytes key;
  /// digest_of_object().
  Hash128 object;
  /// Of the object.
  Context context;
  bool lives_on = false;
};

/// The first owner of some keys asks every member, itself included, to let their tombstones be
/// forgotten, or their contexts be shortened.
struct ReapRequest {
  LayoutStamp layout;
  std::uint64_t round = 0;
  ReapStage stage = ReapStage::ask;
  /// Nothing for `seal`.
  std::vector<ReapItem> items;
};

struct ReapReply {
  std::uint64_t epoch = 0;
  /// The sender takes part in the round.
  bool is_agreed = false;
  /// Places of items that the sender still needs as they are.
  std::vector<std::uint16_t> blocked;
};

}  // namespace dynakv
