// Every message on the wire, as plain structs in one variant. What they mean is said here; their
// numbers, senders and limits are in protocol/messages/message_table.h, their fields in the order
// of the wire in protocol/messages/message_fields.h.
//
// Objects travel in their byte form (domain/object/object_format.h): a coordinator encodes once and
// sends the same bytes to every replica, and a replica that has nothing to join stores them as they
// are.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/base/short_bytes.h"
#include "dynakv/base/short_list.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/bucket/quorum.h"
#include "dynakv/domain/membership/membership.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/messages/bucket_report.h"
#include "dynakv/protocol/messages/clock_reading.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/explain.h"
#include "dynakv/protocol/messages/item_range_messages.h"
#include "dynakv/protocol/messages/layout_messages.h"
#include "dynakv/protocol/messages/message_table.h"
#include "dynakv/protocol/messages/multi_get_messages.h"
#include "dynakv/protocol/messages/multi_put_messages.h"
#include "dynakv/protocol/messages/progress.h"
#include "dynakv/protocol/messages/repair_messages.h"
#include "dynakv/protocol/messages/scan_messages.h"

namespace dynakv {

enum class Role : std::uint8_t { node = 1, client = 2 };

/// The most that the sender of a Hello of this role may be: whether a node is a member is decided
/// by the layout, not by the connection.
inline Sender sender_of(Role role) {
  return role == Role::client ? Sender::client : Sender::member;
}

/// First message on every connection, in both directions; id 0.
struct Hello {
  Role role = Role::node;
  NodeId sender;
  Bytes name;
  /// Where the sender listens, "host:port"; empty for a client.
  Bytes address;
  /// Of a node: see MemberState.
  Bytes zone;
  std::uint32_t capacity_percent = 100;
  /// Nil before the sender has a layout.
  NodeId cluster;
  LayoutVersion layout{};
  Hash128 layout_digest;
  /// How far the sender has got, and how far it has seen the receiver get in each of its last runs.
  /// A node that hears of a step of its own that it does not remember was rolled back (B6).
  Progress progress;
  std::vector<Progress> progress_seen;
  /// Drawn when the sender's directory was formatted: two directories may claim one id (Rejoin).
  NodeId directory;
  /// How far tombstones were reaped, and the last round that every member took part in (ReapFence).
  std::uint64_t reap_epoch = 0;
  std::uint64_t reap_sealed = 0;
  /// It makes room for a whole refusal, which is never longer than the message that it answers (as
  /// RFC 9000 §8.1 asks of a first packet), and for what is said in hello_padding.h.
  Bytes padding;
};
inline constexpr std::size_t kHelloPaddingBytes = 512;
inline constexpr std::size_t kHelloPaddingBytesMax = 4096;

/// What the member `by` knows of an identity that concerns a refused node. `by` is nil when nothing
/// is known.
struct IdentityClaim {
  NodeId by;
  NodeId cluster;
  /// The id that the name belongs to, its directory, and the greatest incarnation that `by` knows.
  NodeId node;
  NodeId directory;
  std::uint64_t incarnation = 0;
  std::uint32_t member_count = 0;
  /// `by` has no connection to that node and has heard nothing of it for a long time.
  bool is_free = false;
  /// `node` was a member, and has left the cluster.
  bool has_left = false;
};

/// The sender will not talk to the receiver: wrong cluster, a name with another id, wrong version.
struct Refusal {
  Error error;
  IdentityClaim claim;
};

/// What every data request says about itself.
struct RequestHead {
  ShortBytes bucket;
  ShortBytes key;
  LayoutVersion layout{};
  /// Time left of the request's deadline when it was sent; expired work is dropped unexecuted.
  Duration time_left;
  /// Set by the node that forwarded it: a request is forwarded once (B10).
  bool forwarded = false;
  QuorumMode mode = QuorumMode::bucket_default;
  /// The reply carries a decision record.
  bool explain = false;
};

struct GetRequest {
  RequestHead head;
  QuorumSize r = QuorumSize::bucket_default();
  ReadRepair read_repair = ReadRepair::bucket_default;
  /// The reply's object may omit its values. Older nodes send them.
  bool context_only = false;
};

/// Reads one page of a collection. The head names the item keyspace, and the collection as an
/// item_key() without a sort key. Only owners count towards R, whatever its mode.
struct ItemRangeRequest {
  RequestHead head;
  ItemRange range;
  QuorumSize r = QuorumSize::bucket_default();
  ReadRepair read_repair = ReadRepair::bucket_default;
};

/// A node that holds a hint for an owner, or for several.
struct StandIn {
  NodeId node;
  NodeId owner;

  bool operator==(const StandIn&) const = default;
};

/// When a client read a key, to compare with the clears of its bucket.
struct ReadOrigin {
  std::uint64_t bucket_hash = 0;
  LayoutVersion layout{};
};

struct GetReply {
  /// The joined object in its byte form; empty when the key was never written.
  Bytes object;
  /// The owners whose answers are in the object.
  ShortList<NodeId> answered;
  /// Fallbacks whose hints are in the object; they counted towards R only in sloppy mode.
  std::vector<NodeId> fallbacks;
  /// True when every owner answered, so that nothing that exists can be missing.
  bool all_answered = false;
  /// R was met by owners alone.
  bool is_strict = false;
  /// What reaped tombstones of the key had seen: who read the key before need not miss it.
  Context forgotten;
  ExplainRecord explain;
  /// Not on the wire: the client sets it.
  ReadOrigin origin;
};

/// One of many gets. Its id is the one that it would have alone, and it may be answered alone.
struct SingleGet {
  RequestId id{};
  ShortBytes key;
};

/// Gets of a client that differ only in their keys.
struct MultiGet {
  /// What it says of a key is true of each in `gets`; its own is empty.
  GetRequest terms;
  std::vector<SingleGet> gets;
};

struct SingleGetReply {
  RequestId id{};
  GetReply reply;
};

/// To some of them. The others are answered alone.
struct MultiGetReply {
  std::vector<SingleGetReply> replies;
};

enum class WriteKind : std::uint8_t {
  put = 0,
  remove = 1,
  /// Joins an object as it was stored elsewhere: no event, and the same again changes nothing.
  merge = 2,
  /// Applies a TypedOperation to a key of a `crdt` bucket.
  operate = 3,
};

/// A condition that a quorum read must meet before the write. Not a compare-and-set: two writers
/// can both pass (DESIGN §1); the loser's value stays as a sibling.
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

struct WriteRequest {
  RequestHead head;
  WriteKind kind = WriteKind::put;
  Precondition precondition = Precondition::none;
  QuorumSize w = QuorumSize::bucket_default();
  /// What the writer has seen, and the (bucket, key) for which it has seen it (context_scope()).
  Context context;
  std::uint64_t context_scope = 0;
  /// To merge: encode_object(). To operate: encode_operation().
  Bytes value;
  Bytes content_type;
  /// Lifetime of the value; zero = for ever.
  Duration ttl;
  /// See Payload::write_id.
  std::uint64_t write_id = 0;
  /// By the receiver's clocks (PeerClocks). Set where the effect depends on when the write runs.
  bool has_deadline = false;
  ClockReading deadline;
  /// Wall-clock time at which the value expires; unless zero, it replaces `ttl` on newer nodes.
  std::int64_t expires_at_ms = 0;
  /// An earlier attempt failed at another node, so any owner may coordinate a write to a `crdt`
  /// bucket. Otherwise it is forwarded to the first reachable one. Sent only with a deadline.
  bool is_failover = false;
  /// encode_observation() of the read that `context` is from. Sent only with a deadline.
  Bytes observation;
};

struct WriteReply {
  /// What the writer has seen now: see reply_context().
  Context context;
  /// Nil counter for a delete of siblings, which makes no event.
  Dot dot;
  /// The owners that hold it durably, the coordinator first.
  ShortList<NodeId> acked;
  /// The nodes that hold it durably as a hint, and for which owner.
  std::vector<StandIn> hinted;
  /// W was met by owners alone.
  bool is_strict = false;
  /// The coordinator had values that the request had not seen. They stay beside this one.
  bool has_siblings = false;
  ExplainRecord explain;
  /// With `has_siblings`: the coordinator's siblings after the write, and its limit. Otherwise 0.
  std::uint32_t sibling_count = 0;
  std::uint32_t sibling_count_max = 0;
  /// In a `crdt` bucket: the result of each step, in two's complement.
  std::vector<std::uint64_t> results;
};

struct NodeError {
  NodeId node;
  ErrorCode code = ErrorCode::internal;
};

struct ErrorReply {
  Error error;
  /// True: a write may have been applied, now or later. False: it never will be (I13).
  bool in_doubt = false;
  std::uint16_t required = 0;
  std::uint16_t received = 0;
  std::vector<NodeId> acked;
  std::vector<NodeError> node_errors;
  /// For condition_failed: the object that the condition met.
  Bytes object;
  /// Owners that could be reached when the request was refused or given up.
  std::uint16_t alive = 0;
  ExplainRecord explain;
};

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
};

/// Coordinator to a fallback: what do you hold for these owners? Answered with a ReplicaGetReply;
/// an empty one is no answer that counts (B34).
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
};

struct ReplicaError {
  Error error;
  /// Not zero: the object was read before its key's tombstone was reaped under this epoch, and may
  /// be sent again as it is now.
  std::uint64_t reap_epoch = 0;
};

struct LayoutRequest {
  /// What the asker has. The owners of slots, which are most of a layout, come only with a newer
  /// one.
  LayoutVersion known{};
  /// digest_of() the layout that it has agreed to, and would know if that was chosen.
  Hash128 agreed;
};

struct LayoutReply {
  /// encode_layout(); empty while the node has none, or `is_agreed`.
  Bytes layout;
  /// The layout is the one that the asker has agreed to.
  bool is_agreed = false;
  /// How far tombstones were reaped (ReapFence), for who is about to become a member.
  std::uint64_t reap_epoch = 0;
};

struct StatusRequest {
  /// Asks also what the node has of this key; without a key, whether it has any of the bucket.
  Bytes bucket;
  Bytes key;
  /// Asks for a BucketReport instead: of that bucket, or of all if it is empty.
  bool wants_report = false;
  /// Owners that count no slot in the report.
  std::vector<NodeId> skipped;
};

/// Asks a node for a backup of its store (node/disk/backups.h).
struct BackupRequest {
  Bytes name;
};
inline constexpr std::size_t kBackupNameBytesMax = 100;

struct BackupReply {
  /// On the node's machine.
  Bytes directory;
};

enum class PeerState : std::uint8_t {
  alive = 0,
  /// Nothing was heard from it for too long; requests go elsewhere.
  suspect = 1,
  /// Suspect for a long time, and not connected.
  dead = 2,
  /// Removed from the cluster for ever.
  left = 3,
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
};

enum class CopyState : std::uint8_t {
  none = 0,
  /// Shows nothing, and keeps older values away.
  tombstone = 1,
  value = 2,
  /// It answers with an error.
  damaged = 3,
};

/// What a node has of a key: all that could bring a deleted value back (Reaper).
struct KeyHolding {
  CopyState copy = CopyState::none;
  /// Of the copy: the low half of digest_of_object().
  std::uint64_t digest = 0;
  /// Owners for which it keeps a hint.
  std::vector<NodeId> hinted;
  bool is_in_flight = false;
};

struct StatusReply {
  NodeId node;
  Bytes name;
  LayoutVersion layout{};
  std::uint64_t incarnation = 0;
  bool ready = false;
  std::vector<PeerStatus> peers;
  /// Names and values of the node's counters, in the order of their names.
  std::vector<std::pair<Bytes, std::uint64_t>> counters;
  /// Slots that it is read for, where its copies do not count in R until it has recovered what it
  /// lacks: bits_of(). Empty: none.
  Bytes incomplete_slots;
  /// Of the key that was asked for. Of a bucket: a value, or none.
  KeyHolding holding;
  /// False if none was requested, and from older nodes.
  bool has_report = false;
  BucketReport report;
};

/// What both messages of gossip begin with; nil and zero before the sender has a layout.
struct GossipHead {
  NodeId cluster;
  LayoutVersion layout{};
  Hash128 layout_digest;
  /// The sender's calendar, so that clocks that differ are noticed.
  WallTime wall;
};

/// What the sender knows, so that the receiver can tell what either side lacks. About 22 bytes for
/// each member: 22 KB at 1,000, 90 KB at the most.
struct GossipDigest {
  GossipHead head;
  std::vector<MemberVersion> members;
};

/// The answer: what the other side lacks, and what this side wants from it in turn. The answer to
/// that has no `wanted` and ends the exchange.
struct GossipDelta {
  GossipHead head;
  MembershipDelta delta;
  std::vector<MemberVersion> wanted;
};

namespace detail {
template <typename First, typename... Rest>
struct VariantOfRest {
  using type = std::variant<Rest...>;
};
}  // namespace detail

#define DYNAKV_MESSAGE_TYPE(type, number, who, too_large) , type
using AnyMessage = detail::VariantOfRest<void DYNAKV_MESSAGES(DYNAKV_MESSAGE_TYPE)>::type;
#undef DYNAKV_MESSAGE_TYPE

/// Any message: a variant of all rows of the table. Its copies, moves and end are compiled once
/// (messages.cc): in each file that sends one, they would be most of the file.
struct Body : AnyMessage {
  using AnyMessage::AnyMessage;
  Body();
  Body(const Body&);
  Body(Body&&) noexcept;
  Body& operator=(const Body&);
  Body& operator=(Body&&) noexcept;
  ~Body();
};

/// A row of the table.
template <typename M>
concept MessageType = std::is_same_v<M, std::decay_t<M>> && requires(AnyMessage any) {
  any.template emplace<M>();
};

inline const MessageRow& row_of(const Body& body) { return kMessageRows[body.index()]; }

/// Null when the message means the same under every layout.
const LayoutStamp* stamp_of(const Body& body);

/// The head of a GetRequest or WriteRequest; null for other messages.
RequestHead* data_head_of(Body& body);

/// A reply carries the id of its request.
struct Message {
  RequestId id{};
  Body body;
};

/// One of the gets as the request that it would be alone.
Message alone(const MultiGet& of, SingleGet get);

/// Binds a context to the key it was read from: actors count for a whole slot, so a context of
/// another key would cover events it never saw.
inline std::uint64_t context_scope(const KeyRef& key) {
  return hash64_of_pair(key.bucket_hash, key.key_hash);
}
inline std::uint64_t context_scope(BytesView bucket, BytesView key) {
  return context_scope(KeyRef(bucket, key));
}

}  // namespace dynakv
