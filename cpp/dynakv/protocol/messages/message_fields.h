// The fields of each message in the order of the wire, with their bounds. One function serves every
// archive that walks over a message: the codec in both directions (adapters/wire/wire_codec.h), and
// the count of the memory that a message keeps.
//
// The last release must go on to understand this one. So a new field stands at the end of its
// struct, behind has_version() with the next version of the protocol, and nothing else changes.
//
// Numbers are as wide as their types, byte strings and lists begin with a length
// (adapters/wire/wire_archive.h).
#pragma once

#include <array>
#include <cstddef>
#include <utility>
#include <vector>

#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/messages.h"
#include "dynakv/protocol/messages/wire_version.h"

namespace dynakv {

/// A byte string with a bound on its length.
template <typename String>
struct Bounded {
  String& bytes;
  std::size_t size_max;
};
template <typename String>
Bounded<String> bounded(String& bytes, std::size_t size_max) {
  return {bytes, size_max};
}

/// Up to eight flags in one byte, the first in its lowest bit.
template <std::size_t Count>
struct PackedFlags {
  std::array<bool*, Count> bits;
};
template <typename... Bits>
PackedFlags<sizeof...(Bits)> packed_flags(Bits&... bits) {
  static_assert(sizeof...(Bits) <= 8);
  return {{&bits...}};
}

/// Whether both sides have the fields that this version of the protocol added. Who walks over a
/// message for another reason sees all of them.
template <class Archive>
bool has_version(const Archive& ar, std::uint8_t version) {
  if constexpr (requires { ar.wire_version(); }) {
    return ar.wire_version() >= version;
  } else {
    return true;
  }
}

template <class Archive>
void serialize_time(Archive& ar, std::int64_t& time_ms) {
  if (has_version(ar, kClusterTimeSince)) ar(time_ms);
}

template <class Archive>
void serialize_premise(Archive& ar, Bytes& premise) {
  if (has_version(ar, kPremiseSince)) ar(bounded(premise, kClientMessageBytesMax));
}

/// Whether the message is being written for a side that would misread field stamps and markers.
template <class Archive>
bool is_for_previous_release(const Archive& ar) {
  static_assert(kStampsSince == kShownMarkersSince);
  if constexpr (requires { Archive::is_saving::value; }) {
    return Archive::is_saving::value && !has_version(ar, kStampsSince);
  } else {
    return false;
  }
}

/// An object for a client. Between nodes, equal objects must keep equal bytes.
template <class Archive>
void serialize_shown(Archive& ar, Bytes& object) {
  if (is_for_previous_release(ar)) [[unlikely]] {
    Bytes plain = for_previous_release(object);
    ar(bounded(plain, kMessageBytesMax));
  } else {
    ar(bounded(object, kMessageBytesMax));
  }
}

template <class Archive>
void serialize_label(Archive& ar, Bytes& label) {
  if (is_for_previous_release(ar)) [[unlikely]] {
    Bytes content_type(decode_label(label).content_type);
    ar(bounded(content_type, kContentTypeBytesMax));
  } else {
    ar(bounded(label, kLabelBytesMax));
  }
}

using WireCounter = std::pair<Bytes, std::uint64_t>;

template <class Archive>
void serialize(Archive& ar, NodeId& v) {
  ar(v.high, v.low);
}
template <class Archive>
void serialize(Archive& ar, Hash128& v) {
  ar(v.high, v.low);
}
template <class Archive>
void serialize(Archive& ar, Dot& v) {
  ar(v.actor, v.counter);
}
template <class Archive>
void serialize(Archive& ar, NodeError& v) {
  ar(v.node, v.code);
}
template <class Archive>
void serialize(Archive& ar, PeerStatus& v) {
  ar(v.node, v.connected, bounded(v.name, kNameBytesMax), bounded(v.address, kAddressBytesMax),
     v.state, v.incarnation, v.in_layout, bounded(v.zone, kNameBytesMax), v.capacity_percent,
     v.recovering, v.was_equal, v.equal_ago, v.silent_for, v.disk_full, v.disk.total_bytes,
     v.disk.free_bytes, v.symptom, v.lag);
}
template <class Archive>
void serialize(Archive& ar, WireCounter& v) {
  ar(bounded(v.first, kNameBytesMax), v.second);
}

template <class Archive>
void serialize(Archive& ar, StandIn& v) {
  ar(v.node, v.owner);
}
template <class Archive>
void serialize(Archive& ar, ExplainEvent& v) {
  ar(v.at_us, v.kind, v.node, v.owner, v.copy);
}
template <class Archive>
void serialize(Archive& ar, Explain& v) {
  ar(v.layout, v.coordinator, v.owners, v.fallbacks, v.required, v.strict, v.begun_at.nanoseconds,
     v.request, v.events);
}
template <class Archive>
void serialize(Archive& ar, Progress& v) {
  ar(v.incarnation, v.run, v.step);
}
template <class Archive>
void serialize(Archive& ar, Hello& v) {
  ar(v.role, v.sender, bounded(v.name, kNameBytesMax), bounded(v.address, kAddressBytesMax),
     bounded(v.zone, kNameBytesMax), v.capacity_percent, v.cluster, v.layout, v.layout_digest,
     v.progress, v.progress_seen, v.directory, v.reap_epoch, v.reap_sealed,
     bounded(v.padding, kHelloPaddingBytesMax));
}
template <class Archive>
void serialize(Archive& ar, IdentityClaim& v) {
  ar(v.by, v.cluster, v.node, v.directory, v.incarnation, v.member_count, v.is_free, v.has_left);
}
template <class Archive>
void serialize(Archive& ar, Refusal& v) {
  ar(v.error, v.claim);
}
template <class Archive>
void serialize(Archive& ar, RequestHead& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kKeyBytesMax), v.layout, v.time_left,
     v.forwarded, v.mode, v.explain);
  if (v.forwarded) ar(v.is_delegated);
  ar(v.may_move);
}
template <class Archive>
void serialize(Archive& ar, GetRequest& v) {
  ar(v.head, v.r, v.read_repair, v.context_only, bounded(v.operation, kReadOperationBytesMax),
     v.accepts_one_owner, v.is_direct, v.original_r);
}
template <class Archive>
void serialize(Archive& ar, GetReply& v) {
  serialize_shown(ar, v.object);
  ar(v.answered, v.fallbacks, v.all_answered, v.is_strict, v.forgotten, v.explain, v.is_result);
  serialize_time(ar, v.time_ms);
}
template <class Archive>
void serialize(Archive& ar, SingleGet& v) {
  ar(v.id, bounded(v.key, kKeyBytesMax), bounded(v.operation, kReadOperationBytesMax));
}
template <class Archive>
void serialize(Archive& ar, MultiGet& v) {
  ar(v.terms, v.gets);
}
template <class Archive>
void serialize(Archive& ar, SingleGetReply& v) {
  ar(v.id, v.reply);
}
template <class Archive>
void serialize(Archive& ar, MultiGetReply& v) {
  ar(v.replies);
}
template <class Archive>
void serialize(Archive& ar, ProgressNotice& v) {
  ar(v.progress);
}
template <class Archive>
void serialize(Archive& ar, ClockReading& v) {
  ar(v.steady, v.wall.milliseconds);
}
namespace strong {
template <class Archive>
void serialize(Archive& ar, SequenceRange& v) {
  ar(v.first, v.end);
}
}  // namespace strong
template <class Archive>
void serialize(Archive& ar, StoredAttempt& v) {
  ar(v.dot, v.written_at.packed, v.added_count);
}
template <class Archive>
void serialize(Archive& ar, WriteRequest& v) {
  ar(v.head, v.kind, v.precondition, v.w, v.context, v.context_scope,
     bounded(v.value, kValueBytesHardMax));
  serialize_label(ar, v.content_type);
  ar(v.ttl, v.write_id, v.expires_at_ms, v.has_deadline);
  if (v.has_deadline) ar(v.deadline, v.is_failover, bounded(v.observation, kObservationBytesMax));
  if (v.kind == WriteKind::execute) ar(v.dependence);
  ar(packed_flags(v.is_strong, v.runs_scripts, v.is_numbered), v.order);
  if (v.is_retry()) ar(v.previous);
  if (v.has_deadline && !v.is_strong) ar(v.r);
  if (v.precondition != Precondition::none) ar(v.accepts_one_owner);
  if (!v.is_strong) return;
  strong::Ticket& ticket = v.ticket;
  ar(v.is_read_only, ticket.client, ticket.sequence, ticket.finished_below, ticket.lifetime_ms,
     ticket.is_retry, ticket.finished);
  if (v.kind != WriteKind::program) return;
  ar(v.wait.time, v.wait.waiter, v.wait.rank, v.wait.is_renewal, v.wait.cancels);
}
template <class Archive>
void serialize(Archive& ar, WatchRequest& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), v.key_hash, v.layout, v.cancels);
  if (has_version(ar, kFeedsSince)) ar(v.is_feed);
}
template <class Archive>
void serialize(Archive& ar, FeedRequest& v) {
  ar(v.member, v.time_left, bounded(v.bucket, kBucketNameBytesMax), v.layout, v.journal, v.offset,
     v.bytes_max);
}
template <class Archive>
void serialize(Archive& ar, FeedPage& v) {
  ar(v.layout, v.journal, v.floor, v.end, bounded(v.entries, 3 * kFeedRecordBytesMax),
     packed_flags(v.replaces, v.is_recovering, v.owns_nothing));
}
template <class Archive>
void serialize(Archive& ar, WatchNotice& v) {
  ar(v.is_registered);
}
template <class Archive>
void serialize(Archive& ar, PeerCall& v) {
  ar(bounded(v.payload, kMessageBytesMax));
}
template <class Archive>
void serialize(Archive& ar, PeerAnswer& v) {
  ar(bounded(v.payload, kMessageBytesMax));
}
template <class Archive>
void serialize(Archive& ar, WriteReply& v) {
  if (is_for_previous_release(ar)) [[unlikely]] {
    Context events = v.context.events();
    ar(events);
  } else {
    ar(v.context);
  }
  ar(v.dot, v.acked, v.hinted, v.is_strict, v.has_siblings, v.explain);
  if (v.has_siblings) ar(v.sibling_count, v.sibling_count_max);
  ar(v.results, bounded(v.result, kMessageBytesMax));
  serialize_time(ar, v.time_ms);
}
template <class Archive>
void serialize(Archive& ar, ErrorReply& v) {
  ar(v.error, v.in_doubt, v.required, v.received, v.acked, v.node_errors);
  serialize_shown(ar, v.object);
  ar(v.alive, v.explain, v.is_decided);
  serialize_time(ar, v.time_ms);
  if (has_version(ar, kPremiseSince)) ar(v.losing_dot);
}
template <class Archive>
void serialize(Archive& ar, LayoutStamp& v) {
  ar(v.version, v.reap_epoch);
}
template <class Archive>
void serialize(Archive& ar, Envelope& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kStoredKeyBytesMax), v.layout);
}
template <class Archive>
void serialize(Archive& ar, ReplicaGet& v) {
  ar(v.envelope, v.digest_only);
}
template <class Archive>
void serialize(Archive& ar, ReplicaGetReply& v) {
  ar(v.digest, bounded(v.object, kMessageBytesMax), v.is_incomplete, v.forgotten);
}
template <class Archive>
void serialize(Archive& ar, ReplicaPut& v) {
  ar(v.envelope, bounded(v.object, kMessageBytesMax), v.actor, v.progress);
  serialize_premise(ar, v.premise);
}
template <class Archive>
void serialize(Archive& ar, RelayedPut& v) {
  serialize(ar, static_cast<ReplicaPut&>(v));
  ar(v.coordinator, v.others);
}
template <class Archive>
void serialize(Archive& ar, HintPut& v) {
  ar(v.envelope, v.owner, bounded(v.object, kMessageBytesMax), v.progress, v.is_needed);
}
template <class Archive>
void serialize(Archive& ar, HintGet& v) {
  ar(v.envelope, v.owners);
}
template <class Archive>
void serialize(Archive& ar, ReplicaPutReply& v) {
  ar(v.highest_counter, v.progress);
  if (has_version(ar, kPremiseSince)) ar(v.rivalry);
}
template <class Archive>
void serialize(Archive& ar, ObjectCursor& v) {
  ar(v.slot, bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kStoredKeyBytesMax));
}
template <typename Archive>
void serialize(Archive& ar, SlotRange& v) {
  ar(v.first, v.end);
}
template <typename Archive>
void serialize(Archive& ar, SlotDigest& v) {
  ar(v.slot, v.digest);
}

template <class Archive>
void serialize(Archive& ar, RecoveryRequest& v) {
  ar(v.layout, v.from, v.slots, v.only_whole, v.known);
}
template <class Archive>
void serialize(Archive& ar, RecoveryRecord& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kStoredKeyBytesMax),
     bounded(v.object, kMessageBytesMax));
}
template <class Archive>
void serialize(Archive& ar, ForgottenCell& v) {
  ar(v.cell, v.context);
}
template <class Archive>
void serialize(Archive& ar, RecoveryPage& v) {
  ar(v.records, v.next, v.incomplete, v.forgotten);
}
template <class Archive>
void serialize(Archive& ar, TokenRange& v) {
  ar(v.number);
}
template <class Archive>
void serialize(Archive& ar, RangeParts& v) {
  ar(v.range, v.bits, v.digests);
}
template <class Archive>
void serialize(Archive& ar, TreeRequest& v) {
  ar(v.layout, v.ranges);
}
template <class Archive>
void serialize(Archive& ar, RangeDigest& v) {
  ar(v.range, v.digest);
}
template <class Archive>
void serialize(Archive& ar, TreeReply& v) {
  ar(v.differing);
}
template <class Archive>
void serialize(Archive& ar, ObjectMark& v) {
  ar(v.key, v.state);
}
template <class Archive>
void serialize(Archive& ar, LeafPart& v) {
  ar(bounded(v.first, kPlaceBytesMax), bounded(v.last, kPlaceBytesMax), v.is_summary, v.digest);
}
template <class Archive>
void serialize(Archive& ar, LeafRequest& v) {
  ar(v.layout, v.ranges, v.objects, v.part);
}
template <class Archive>
void serialize(Archive& ar, LeafPage& v) {
  ar(v.reap_epoch, v.records, v.wanted, v.unreadable, v.is_cut);
}
template <class Archive>
void serialize(Archive& ar, RangeRequest& v) {
  ar(v.range, v.other, v.bits, v.wants_objects, bounded(v.from, kPlaceBytesMax));
}
template <class Archive>
void serialize(Archive& ar, HeldObject& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kStoredKeyBytesMax), v.digest);
}
template <class Archive>
void serialize(Archive& ar, RangeReply& v) {
  ar(v.digests, v.objects, v.is_cut);
}
template <class Archive>
void serialize(Archive& ar, ScanQuestion& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), bounded(v.prefix, kKeyBytesMax),
     bounded(v.from, kPlaceBytesMax), v.count_max, v.precedes_gets);
  if (has_version(ar, kPlainKeysSince)) ar(v.omits_plain);
  if (!has_version(ar, kIndexesSince)) return;
  ar(bounded(v.entries.index, kIndexNameBytesMax));
  if (v.entries.index.empty()) return;
  ar(bounded(v.entries.first, kTermBytesMax), bounded(v.entries.last, kTermBytesMax + 1),
     v.entries.is_reversed);
}
template <class Archive>
void serialize(Archive& ar, ListedName& v) {
  ar(bounded(v.name, kEntryBytesMax));
}
template <class Archive>
void serialize(Archive& ar, ScanRequest& v) {
  ar(v.question, v.time_left, v.r);
}
template <class Archive>
void serialize(Archive& ar, ScanReply& v) {
  ar(v.names, bounded(v.next, kPlaceBytesMax));
  if (has_version(ar, kPlainKeysSince)) ar(v.omitted_count);
}
template <class Archive>
void serialize(Archive& ar, ReplicaScan& v) {
  ar(v.layout, v.question, v.slot_end);
}
template <class Archive>
void serialize(Archive& ar, ReplicaScanPage& v) {
  ar(v.names, bounded(v.next, kPlaceBytesMax), v.incomplete);
  if (has_version(ar, kPlainKeysSince)) ar(v.marks);
}
template <class Archive>
void serialize(Archive& ar, ItemRange& v) {
  ar(bounded(v.start, kSortKeyBoundBytesMax), bounded(v.stop, kSortKeyBoundBytesMax), v.is_reversed,
     v.count_max);
}
template <class Archive>
void serialize(Archive& ar, EncodedItem& v) {
  ar(bounded(v.sort_key, kSortKeyBytesMax), bounded(v.object, kMessageBytesMax));
}
template <class Archive>
void serialize(Archive& ar, ItemRangeRequest& v) {
  ar(v.head, v.range, v.r, v.read_repair);
}
template <class Archive>
void serialize(Archive& ar, ItemRangeReply& v) {
  ar(bounded(v.keyspace, kKeyspaceBytesMax), bounded(v.collection, kKeyBytesMax));
  if (is_for_previous_release(ar)) {
    std::vector<EncodedItem> items;
    items.reserve(v.items.size());
    for (const auto& [key, object] : v.items) items.push_back({key, for_previous_release(object)});
    ar(items);
  } else {
    ar(v.items);
  }
  ar(bounded(v.next, kSortKeyBoundBytesMax), v.answered, v.all_answered, v.explain);
  serialize_time(ar, v.time_ms);
}
template <class Archive>
void serialize(Archive& ar, ReplicaItemRange& v) {
  ar(v.envelope, v.range, v.known);
}
template <class Archive>
void serialize(Archive& ar, ReplicaItemPage& v) {
  ar(v.items, v.is_last, v.is_known, v.is_incomplete, v.reap_epoch);
}
template <class Archive>
void serialize(Archive& ar, AskedKey& v) {
  ar(bounded(v.name, kKeyBytesMax));
}
template <class Archive>
void serialize(Archive& ar, ReplicaMultiGet& v) {
  ar(v.layout, bounded(v.bucket, kKeyspaceBytesMax), v.keys);
}
template <class Archive>
void serialize(Archive& ar, ReplicaMultiGetReply& v) {
  ar(v.digests);
}
template <class Archive>
void serialize(Archive& ar, BatchedPut& v) {
  ar(v.id, v.actor, bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kKeyBytesMax),
     bounded(v.object, kMessageBytesMax));
  serialize_premise(ar, v.premise);
}
template <class Archive>
void serialize(Archive& ar, ReplicaMultiPut& v) {
  ar(v.layout, v.progress, v.puts);
}
template <class Archive>
void serialize(Archive& ar, BatchedAck& v) {
  ar(v.id, v.highest_counter);
  if (has_version(ar, kPremiseSince)) ar(v.rivalry);
}
template <class Archive>
void serialize(Archive& ar, ReplicaMultiPutReply& v) {
  ar(v.progress, v.acks);
}
template <class Archive>
void serialize(Archive& ar, ReapItem& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kStoredKeyBytesMax), v.object, v.context,
     v.lives_on);
  if (has_version(ar, kStubsSince)) ar(v.expired_by_ms);
}
template <class Archive>
void serialize(Archive& ar, ReapRequest& v) {
  ar(v.layout, v.round, v.stage, v.items);
}
template <class Archive>
void serialize(Archive& ar, ReapReply& v) {
  ar(v.epoch, v.is_agreed, v.blocked);
}
template <class Archive>
void serialize(Archive& ar, StrongAsk& v) {
  ar(v.id, v.kind, v.slot, bounded(v.keyspace, kKeyspaceBytesMax), bounded(v.key, kKeyBytesMax),
     v.stamp, v.known, bounded(v.record, kMessageBytesMax), v.is_optional, v.only_removes);
}
template <class Archive>
void serialize(Archive& ar, StrongRequest& v) {
  ar(v.layout, v.progress, v.asks);
}
template <class Archive>
void serialize(Archive& ar, StrongAnswer& v) {
  ar(v.id, v.verdict, v.is_complete, v.stamp, bounded(v.record, kMessageBytesMax));
}
template <class Archive>
void serialize(Archive& ar, StrongReply& v) {
  ar(v.progress, v.reap_epoch, v.answers);
}
template <class Archive>
void serialize(Archive& ar, PartitionPageRequest& v) {
  ar(v.envelope, v.since, bounded(v.from, kPlaceBytesMax), v.follows_epoch, v.until, v.held.base,
     v.held.end);
}
template <class Archive>
void serialize(Archive& ar, SlotBallot& v) {
  ar(v.slot, v.ballot);
}
template <class Archive>
void serialize(Archive& ar, SlotPageRequest& v) {
  ar(v.layout, bounded(v.bucket, kBucketNameBytesMax), v.slots, bounded(v.from, kPlaceBytesMax),
     v.known, v.fences, v.accepts_loss, v.follows_epoch);
}
template <class Archive>
void serialize(Archive& ar, AppliedMark& v) {
  ar(bounded(v.head, kPlaceBytesMax), v.applied);
}
template <class Archive>
void serialize(Archive& ar, StrongPage& v) {
  ar(v.reap_epoch, v.records, v.marks, bounded(v.next, kPlaceBytesMax), v.incomplete);
}
template <class Archive>
void serialize(Archive& ar, SlotCopies& v) {
  ar(v.slot, v.n, v.digest);
}
template <class Archive>
void serialize(Archive& ar, ObjectVersion& v) {
  ar(bounded(v.store_key, kPlaceBytesMax), v.digest, v.kind, v.context, v.written_at.packed);
}
template <class Archive>
void serialize(Archive& ar, HandoverRequest& v) {
  ar(v.layout, v.copies);
  if (has_version(ar, kHeldObjectsSince)) ar(v.objects);
  if (has_version(ar, kFeedsSince)) ar(bounded(v.feed, kBucketNameBytesMax));
}
template <class Archive>
void serialize(Archive& ar, HandoverReply& v) {
  ar(v.held);
}
template <class Archive>
void serialize(Archive& ar, ReplicaError& v) {
  ar(v.error, v.reap_epoch);
}
template <class Archive>
void serialize(Archive& ar, LayoutRequest& v) {
  ar(v.known, v.agreed);
}
template <class Archive>
void serialize(Archive& ar, LayoutReply& v) {
  ar(bounded(v.layout, kMessageBytesMax), v.is_agreed, v.reap_epoch);
  serialize_time(ar, v.time_ms);
}
template <class Archive>
void serialize(Archive& ar, Ballot& v) {
  ar(v.is_unanimous, v.round, v.proposer);
}
template <class Archive>
void serialize(Archive& ar, LayoutChange& v) {
  ar(bounded(v.layout, kLayoutBytesMax), v.time_left);
}
template <class Archive>
void serialize(Archive& ar, LayoutProposal& v) {
  ar(v.layout, v.base, v.ballot, bounded(v.next, kLayoutBytesMax), v.known);
}
template <class Archive>
void serialize(Archive& ar, LayoutVote& v) {
  ar(v.is_given, v.is_sure, v.promised, v.agreed, bounded(v.layout, kLayoutBytesMax), v.is_known,
     v.progress);
}
template <class Archive>
void serialize(Archive& ar, StatusRequest& v) {
  ar(bounded(v.bucket, kKeyspaceBytesMax), bounded(v.key, kKeyBytesMax), v.wants_report, v.skipped,
     v.reclaims_space, v.wants_activity, v.is_probe);
  HealthProbe& probe = v.probe;
  if (v.is_probe) ar(probe.sent_at, probe.suspect, bounded(probe.padding, kProbePaddingBytes));
  if (!v.is_probe) ar(v.wants_objects);
}
template <class Archive>
void serialize(Archive& ar, HealthReport& v) {
  ar(v.sent_at, bounded(v.padding, kProbePaddingBytes), v.clock, v.symptom, v.sync_time,
     v.request_count, v.unresponsive, v.awaits_transfer, v.arrival_rate);
}
template <class Archive>
void serialize(Archive& ar, TransferNotice& v) {
  ar(v.is_backlog);
}
template <class Archive>
void serialize(Archive& ar, WriteNotice& v) {
  ar(v.request, v.stored.dot, v.stored.written_at.packed, v.stored.added_count);
}
template <class Archive>
void serialize(Archive& ar, BackupRequest& v) {
  ar(bounded(v.name, kBackupNameBytesMax));
}
template <class Archive>
void serialize(Archive& ar, BackupReply& v) {
  ar(bounded(v.directory, kPathBytesMax));
}
template <class Archive>
void serialize(Archive& ar, StoredObject& v) {
  serialize_shown(ar, v.encoded);
}
template <class Archive>
void serialize(Archive& ar, KeyHolding& v) {
  ar(v.copy, v.digest, v.hinted, v.is_in_flight, v.objects);
}
template <class Archive>
void serialize(Archive& ar, CountedBucket& v) {
  ar(bounded(v.name, kBucketNameBytesMax), v.counts.keys, v.counts.bytes, v.counts.tombstones,
     v.counts.keys_with_siblings);
}
template <class Archive>
void serialize(Archive& ar, BucketReport& v) {
  ar(v.buckets, v.slots_by_position, v.slots_missing, v.slots_to_erase, v.slots_unerasable);
}
template <class Archive>
void serialize(Archive& ar, DatabaseReplica& v) {
  ar(bounded(v.bucket, kBucketNameBytesMax), v.stamp, v.key_count, v.is_proposer, v.is_lagging);
}
template <class Archive>
void serialize(Archive& ar, JournalState& v) {
  ar(bounded(v.bucket, kBucketNameBytesMax), v.floor, v.end, v.oldest_ms);
}
template <class Archive>
void serialize(Archive& ar, IndexState& v) {
  ar(bounded(v.bucket, kBucketNameBytesMax), bounded(v.name, kIndexNameBytesMax), v.slots_unbuilt,
     v.is_corrupt);
}
template <class Archive>
void serialize(Archive& ar, HotKey& v) {
  ar(bounded(v.bucket, kBucketNameBytesMax), bounded(v.key, kKeyBytesMax), v.per_minute);
}
template <class Archive>
void serialize(Archive& ar, Traffic& v) {
  ar(bounded(v.name, kNameBytesMax), v.requests, v.bytes_received, v.bytes_sent);
}
template <class Archive>
void serialize(Archive& ar, StatusReply& v) {
  ar(v.node, bounded(v.name, kNameBytesMax), v.layout, v.incarnation, v.ready, v.peers, v.counters,
     bounded(v.incomplete_slots, kSlotCount / 8), v.holding, v.has_report);
  if (v.has_report) ar(v.report);
  ar(v.has_activity, v.activity.databases, v.activity.hot_keys, v.symptom, v.activity.large_keys,
     v.activity.users, v.activity.buckets);
  if (has_version(ar, kFeedsSince)) ar(v.activity.journals);
  if (has_version(ar, kIndexesSince)) ar(v.activity.indexes);
}
template <class Archive>
void serialize(Archive& ar, MemberState& v) {
  ar(v.at, bounded(v.name, kNameBytesMax), bounded(v.address, kAddressBytesMax),
     bounded(v.zone, kNameBytesMax), v.capacity_percent, v.ready, v.disk_full, v.layout,
     v.recovering, v.has_leftovers, v.directory);
}
template <class Archive>
void serialize(Archive& ar, MembershipDelta& v) {
  ar(v.states, v.heartbeats);
}
template <class Archive>
void serialize(Archive& ar, GossipHead& v) {
  ar(v.cluster, v.layout, v.layout_digest, v.wall.milliseconds);
}
template <class Archive>
void serialize(Archive& ar, GossipDigest& v) {
  ar(v.head, v.members);
}
template <class Archive>
void serialize(Archive& ar, GossipDelta& v) {
  ar(v.head, v.delta, v.wanted);
}

}  // namespace dynakv
