// The messages among the owners of strong partitions (docs/internals/strong-buckets.md).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/domain/strong/stamp.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/progress.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"

namespace dynakv {

enum class AskKind : std::uint8_t {
  /// Promise the ballot for the slot, and report the partition's head.
  open = 0,
  /// Store this head as a vote.
  accept = 1,
  /// Has a higher ballot been promised for the slot?
  confirm = 2,
  /// The effects with this ID are decided. There is no answer.
  decided = 3,
};

struct StrongAsk {
  RequestId id{};
  AskKind kind = AskKind::open;
  std::uint16_t slot = 0;
  /// The partition, except to confirm.
  ShortBytes keyspace;
  ShortBytes key;
  /// The ballot, or the ID of decided effects.
  strong::Stamp stamp = 0;
  /// To open: the stamp of the proposer's own head. An answer omits a head that is not newer.
  /// To confirm: unless zero, the ask is a probe (protocol/strong/acceptor/vote_space.h).
  strong::Stamp known = 0;
  /// To accept.
  Bytes record;
  /// The owners that have disk space form a quorum, and the head is no removal. A full owner defers
  /// it.
  bool is_optional = false;
  /// It brings no new data, or blocks its partition. A full owner stores it unless it is large.
  bool only_removes = false;
};

/// All that one step of a proposer asks of one owner.
struct StrongRequest {
  LayoutStamp layout;
  Progress progress;
  std::vector<StrongAsk> asks;
};

enum class AskVerdict : std::uint8_t {
  granted = 0,
  /// The owner knows of a ballot that is at least as high.
  refused = 1,
  /// The owner cannot vote yet, or must catch up first.
  deferred = 2,
  /// The request predates a reap round, and must be sent again under the reply's epoch.
  fenced = 3,
};

struct StrongAnswer {
  RequestId id{};
  AskVerdict verdict = AskVerdict::granted;
  /// The owner has lost nothing of the slot.
  bool is_complete = false;
  /// Of a refusal: the owner's ballot. Of an open: the last effects that it has applied. Of a
  /// probe: answer_probe().
  strong::Stamp stamp = 0;
  Bytes record;
};

struct StrongReply {
  Progress progress;
  std::uint64_t reap_epoch = 0;
  std::vector<StrongAnswer> answers;
};

/// The effects after `base`, up to `end`.
struct EffectsRun {
  strong::Stamp base = 0;
  strong::Stamp end = 0;

  bool contains(strong::Stamp stamp) const { return stamp > base && stamp <= end; }
};

/// Asks for the records of one partition that changed after `since`, beginning with the head.
struct PartitionPageRequest {
  /// Its key is the head's. Without a bucket, it asks only for the marks of all large partitions.
  Envelope envelope;
  strong::Stamp since = 0;
  /// StrongPage::next of the previous page.
  Bytes from;
  /// The previous page was fenced: the source must first follow the envelope's reap epoch.
  bool follows_epoch = false;
  /// Unless zero, the copy proves no more than this, so it needs only the records that changed by
  /// then.
  strong::Stamp until = 0;
  /// The requester has these from its votes.
  EffectsRun held;
};

struct SlotBallot {
  std::uint16_t slot = 0;
  strong::Stamp ballot = 0;
};

/// Asks for the records of one strong bucket in some slots.
struct SlotPageRequest {
  LayoutStamp layout;
  /// As the layout lists it; empty for all buckets that have the default properties.
  Bytes bucket;
  std::vector<SlotRange> slots;
  /// A store key.
  Bytes from;
  /// Slots in which the source has these digests need only their marks.
  std::vector<SlotDigest> known;
  /// The source first promises these ballots, which ends those in which the requester has voted.
  std::vector<SlotBallot> fences;
  /// Incomplete slots are to be sent too.
  bool accepts_loss = false;
  bool follows_epoch = false;
};

/// The source holds all effects of a partition up to `applied`.
struct AppliedMark {
  /// The store key of the head.
  Bytes head;
  strong::Stamp applied = 0;
};

struct StrongPage {
  std::uint64_t reap_epoch = 0;
  std::vector<RecoveryRecord> records;
  /// For each partition with items that the page covers, in whole or in part.
  std::vector<AppliedMark> marks;
  /// The store key at which the next page begins; empty after the last.
  Bytes next;
  /// Of the requested slots, those in which the source has lost something.
  std::vector<SlotRange> incomplete;
};

}  // namespace dynakv
