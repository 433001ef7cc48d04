// The protocol's options, with their units, defaults and reasons. Fixed bounds are elsewhere.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/membership/failure_detector.h"
#include "dynakv/domain/object/field_stamps.h"

namespace dynakv {

/// Longest key, bytes. Dynamo's keys are 128-bit digests; ours are the user's own (DESIGN §4).
inline constexpr std::size_t kKeyBytesMax = 4096;
/// A single-partition bucket stores its keys behind a prefix (domain/strong/partition_name.h).
inline constexpr std::size_t kStoredKeyBytesMax = kKeyBytesMax + 16;
/// Largest value that any configuration allows, bytes.
inline constexpr std::size_t kValueBytesHardMax = 16u << 20;
/// Of the operation in a get, which includes its key.
inline constexpr std::size_t kReadOperationBytesMax = 2 * kKeyBytesMax;

inline constexpr std::size_t kFrameHeaderBytes = 24;
/// Largest body of one frame. Larger messages travel in parts.
inline constexpr std::size_t kFrameBodyBytesMax = 2u << 20;
/// Body of a part but the last. What passes a large message waits for no more than this.
inline constexpr std::size_t kPartBytes = 256u << 10;
/// The same between datacenters, where even a small message can take long.
inline constexpr std::size_t kSmallPartBytes = 16u << 10;
/// Largest message of a client, bytes: the largest value with its key and context.
inline constexpr std::size_t kClientMessageBytesMax = kValueBytesHardMax + (1u << 20);
/// Largest message of a node, bytes. Joins may make an object larger than any limit for puts (B42):
/// this is what six sides of a partition may write.
inline constexpr std::size_t kMessageBytesMax = 8 * kClientMessageBytesMax;
/// Largest body before the other side's Hello was accepted (I26); with its header 16 KiB.
inline constexpr std::size_t kFirstFrameBodyBytesMax = (16u << 10) - kFrameHeaderBytes;
/// Longest text of an error; longer ones are cut.
inline constexpr std::size_t kErrorTextBytesMax = 1024;
/// "host:port".
inline constexpr std::size_t kAddressBytesMax = 300;
/// Of a file on a node's machine; what Linux allows.
inline constexpr std::size_t kPathBytesMax = 4096;

/// What a node accepts from clients (Admission).
struct AdmissionOptions {
  /// Largest value a client may put, bytes. Enough for the result of a task in a job queue.
  std::size_t value_bytes_max = 8u << 20;
  /// Requests that one node coordinates or forwards at a time; beyond it, `overloaded`. It bounds
  /// the memory of requests that wait for other nodes.
  std::size_t in_flight_max = 16384;
  /// How long they may take on average while the node is saturated. When they take longer, it takes
  /// on fewer (LoadLimit). Shorter than hint_timeout, beyond which an overloaded cluster would make
  /// hints as well.
  Duration request_time_max = milliseconds(300);
  /// It always takes on so many: what they wait for may be an owner that is silent.
  std::size_t in_flight_min = 256;
  /// Bytes that one node holds for all that is in flight: what has come of unfinished messages,
  /// the values of requests under way, and what waits to be sent to anybody. Beyond it, clients'
  /// requests are `overloaded`; what nodes send each other passes, because it ends requests. The
  /// default fits several nodes on a laptop.
  std::size_t in_flight_bytes_max = std::size_t{512} << 20;
  /// Longest time a request may ask for; a longer one is cut to this. It bounds how much state can
  /// pile up.
  Duration timeout_max = seconds(60);
};

/// How requests are coordinated (GetCoordinator, WriteCoordinator).
struct CoordinatorOptions {
  /// A put is refused when it would leave several siblings with more bytes than this together: one
  /// message must be able to carry an object, even the join of six such objects (I23). With
  /// more, a node that joins three of them needs over 1 GiB of memory.
  std::size_t object_bytes_max = 20u << 20;
  /// A put that would leave more siblings than this is refused (I8): blind writers are unbounded.
  std::size_t sibling_count_max = 100;
  /// Requests that have had their reply and still wait for late owners. Beyond this, the oldest is
  /// settled at once: a read repairs the owners it knows to be behind, a write leaves hints.
  std::size_t settling_max = 4096;
  /// How long an owner may take to acknowledge before a fallback stands in for it (Dynamo §4.6).
  /// Well above a slow sync, well below what a user waits for.
  Duration hint_timeout = milliseconds(500);
  /// A read that repairs nothing asks only as many owners as it needs, and the others after this.
  /// Well above a read of a disk.
  Duration hedge_after = milliseconds(20);
  /// Writes of one step to the same owners that share a message, up to kMultiPutMax.
  std::size_t batch_size_max = 128;
};

/// The memory of recent objects (ObjectTable).
struct ObjectTableOptions {
  /// Bytes, so that read-join-write does not read the disk (PERFORMANCE §2.2).
  std::size_t cache_bytes = 64u << 20;
  /// Objects larger than this are not kept in that memory.
  std::size_t cache_item_bytes_max = 4096;
  /// An object larger than this that has no room there leaves its version (VersionMap). That of a
  /// smaller one would save little.
  std::size_t small_bytes_max = 512;
  /// Of those versions, and at most half of `cache_bytes`.
  std::size_t version_bytes = 32u << 20;
};

/// How a restarted node's past is checked (PastCheck).
struct PastCheckOptions {
  /// How long it waits to hear from every member about its past before it writes under new actors
  /// (DESIGN §4, Identity). A member answers within a round trip when it is there.
  Duration timeout = seconds(2);
};

/// Hints that a node keeps for others (HintTable), and how they come home (HintedHandoff).
struct HintOptions {
  /// Bytes. Beyond this it accepts only hints that a quorum needs, while its disk has headroom
  /// (B25, I23), and leaves the rest to anti-entropy.
  std::size_t bytes_max = std::size_t{1} << 30;
  /// Age of an owner's oldest hint beyond which the same holds for that owner. Counted from the
  /// first hint, so that a flapping owner does not restart it (B25).
  Duration age_max = seconds(3 * 3600);
  /// Hints on their way to one owner at a time, and more on a long link. Each acknowledgement lets
  /// the next one go, so the owner sets the pace.
  std::size_t window = 32;
  /// The largest of the SendWindows, which hints share with writes to other datacenters. As for a
  /// client's window, a link of 1 Gbit/s and 60 ms stays busy.
  std::size_t window_bytes = 8u << 20;
  /// Pause before a hint is tried again that its owner refused, or did not answer.
  Duration retry_pause = seconds(1);
  /// An owner that answers for no hint for retry_pause is given twice the time, again and again up
  /// to this: longer than any disk takes for a window of them. The pause of a refused hint grows
  /// likewise.
  Duration patience_max = seconds(30);
  /// Refused hints of one owner that each have a pause of their own. A pass over the hints reads
  /// them too, which may be large; more than this are tried again with each pass.
  std::size_t refused_count_max = 256;
  /// Hints that one step searches for expired values (HintSweeper).
  std::size_t sweep_count = 128;
};

/// How an amnesic node gets its data back (Recovery).
struct RecoveryOptions {
  /// Bytes of objects in one page; one larger object travels alone.
  std::size_t page_bytes = 512u << 10;
  /// The same while clients use the node that sends it: they wait until the page is made.
  std::size_t busy_page_bytes = 64u << 10;
  /// Records that are looked at for one page, so that a page never holds up a step for long.
  std::size_t scan_count = 256;
  /// Records that one step merges: others' requests go between.
  std::size_t merge_count = 64;
  /// Peers that it pulls from at a time, one page each; one while clients use the node.
  std::size_t source_count = 4;
  /// Bytes of objects that it pulls in a second, at most, while clients use the node; 0: as fast as
  /// it can. The default leaves them most of a disk.
  std::int64_t rate_max = 24'000'000;
  /// Pause before a page is asked for again that was refused or whose peer was away.
  Duration retry_pause = seconds(1);
  /// How long a page may take before it is asked for again. A peer that takes longer is given twice
  /// the time, up to patience_max: on a slow link, copies of a page must not delay the next one.
  Duration page_timeout = seconds(2);
  Duration patience_max = seconds(30);
};

/// How owners find and mend what differs between them, without any reads (AntiEntropy).
struct AntiEntropyOptions {
  /// Off: the node neither compares nor answers. For tests and lessons about reads that repair.
  bool is_on = true;
  /// Time between two comparisons that a node begins, each with another owner. One that finds
  /// nothing costs 1 KB.
  Duration interval = seconds(1);
  /// How long a difference must stand before it is acted upon: a write or a hint on its way looks
  /// like one. Above the time in which a coordinator settles a write.
  Duration confirm_after = seconds(2);
  /// Time until the next comparison after one in which a full disk has refused objects.
  Duration full_disk_interval = seconds(10);
  /// Leaves that one comparison repairs at most; the next one goes on.
  std::size_t leaf_count_max = 4096;
  /// Objects of leaves that are compared by one message, about.
  std::size_t object_count = 512;
  /// Bytes of objects that are sent at a time in either direction; one larger object goes alone.
  std::size_t page_bytes = 512u << 10;
  /// How long the other owner may take for an answer before the comparison is given up. One that
  /// takes longer is given twice the time at the next one, up to patience_max.
  Duration patience = seconds(2);
  Duration patience_max = seconds(30);
  /// Trees that were not saved are read from the objects: so many at a time, with a pause between,
  /// so that requests are hardly slower meanwhile. 1,000,000 objects take half a minute.
  std::size_t scan_count = 128;
  Duration scan_pause = milliseconds(3);
  /// A slot of which something cannot be read here, and in which another owner differs, is fetched
  /// whole so often: the damage may be in an object that nobody else has.
  Duration fetch_pause = seconds(600);
};

/// How Merkle trees and the census are kept across restarts (SummaryKeeper).
struct SummaryOptions {
  /// Off for a store in memory.
  bool is_on = true;
  /// A store below both sizes is read again at each start instead, within about five seconds.
  std::uint64_t object_count_min = 200'000;
  std::uint64_t object_bytes_min = 128u << 20;
  /// A journal may grow to this size however small its summaries are.
  std::size_t journal_bytes_min = 4u << 20;
};

inline constexpr std::size_t kReapKeyCountMax = 4096;

/// How tombstones are found and forgotten (Reaper).
struct ReapOptions {
  /// Off: the node keeps its tombstones, and so does every other one.
  bool is_on = true;
  /// Pause before tombstones are looked for; after a look at all that reaped none it doubles, up to
  /// pause_max.
  Duration pause = seconds(1);
  Duration pause_max = seconds(30);
  /// Entries of an object's context, beyond one for each sibling, that are left alone. Restarts and
  /// sessions add more, which a round can take away.
  std::size_t spare_entries_max = 8;
  /// Tombstones in one round. Each member looks each of them up in one step.
  std::size_t key_count = 1024;
  /// A leader's open rounds, and the time between their starts: 20,000 keys a second up to a round
  /// trip of 250 ms.
  std::size_t round_count_max = 16;
  Duration round_interval = milliseconds(50);
  /// Objects that are looked at in one step, and the pause between such steps.
  std::size_t scan_count = 1024;
  Duration scan_pause = milliseconds(2);
  /// A slot with this many objects gets a list of candidates, which replaces its scans until the
  /// next sweep. All lists together have at most `candidate_bytes`.
  std::size_t listed_object_count = 8;
  std::size_t candidate_bytes = 32u << 20;
  Duration sweep_interval = seconds(600);
  /// Members that wished to reap at the same time try again after one, two, three... of these;
  /// twice as many when they meet again.
  Duration turn = milliseconds(50);
  /// The first interval between retries to members that have not answered. A round that is older
  /// than `patience` ends instead of its next retry.
  Duration retry_pause = milliseconds(200);
  Duration patience = seconds(5);
};

/// How keys are listed (ScanCoordinator) and collections are read (RangeCoordinator).
struct ScanOptions {
  /// Pages that one node makes at a time; beyond it, `overloaded`.
  std::size_t in_flight_max = 256;
  /// Longest time that a request may ask for.
  Duration timeout_max = seconds(60);
  /// How long owners that have not answered are waited for when there is a page without them.
  Duration patience = milliseconds(500);
  /// Keys of one page, and bytes of the objects that are looked at for them.
  std::size_t record_count = 256;
  std::size_t page_bytes = 512u << 10;
  /// Places of the disk that are looked at for one page: a small bucket has none in most slots. So
  /// a page never holds up a step for long.
  std::size_t step_count = 256;
  /// A page asks more owners than this only for a bucket that has too few keys to fill it.
  std::size_t owner_count = 16;
  /// Objects that an owner examines for one page of a collection, tombstones included.
  std::size_t range_record_count = 1024;
};

/// How the records of cleared buckets are erased (BucketEraser).
struct ErasureOptions {
  /// Records of one step. A step always erases whole slots.
  std::size_t record_count = 512;
  Duration interval = milliseconds(3);
};

/// How indexes are built and erased (IndexBuilder).
struct IndexOptions {
  /// Objects of one step on an idle node.
  std::size_t object_count = 256;
  Duration interval = milliseconds(3);
};

/// How a node gives away what it does not own any more (Handover).
struct HandoverOptions {
  /// Copies on their way to the owners at a time.
  std::size_t window = 64;
  /// Places where copies lie that are looked at in one step, and the pause between such steps.
  std::size_t scan_count = 64;
  Duration pause = milliseconds(3);
  /// Copies that the owners are asked for in one page, and that are erased in one step; and the
  /// pause between steps while clients use the node. Requests wait for such a step and its sync, so
  /// few larger ones disturb them less than many small ones.
  std::size_t erase_count = 512;
  Duration busy_pause = milliseconds(8);
  /// How long the owners may take for one copy.
  Duration patience = seconds(5);
  /// Pause before it looks again for what too few owners took; it doubles up to its bound.
  Duration retry_pause = seconds(1);
  Duration retry_pause_max = seconds(30);
};

/// How nodes hear of each other, and suspect each other (Gossip).
struct GossipOptions {
  /// Time between two rounds, less up to an eighth so that nodes do not stay in step. With 1,000
  /// members a node sends three digests of 22 KB a second.
  Duration interval = seconds(1);
  /// Peers that each round goes to. Three reach everyone in about log4(members) rounds.
  std::size_t fanout = 3;
  FailureDetectorOptions detector;
  /// After this long, a suspect that is not connected is reported as dead. Only status shows it.
  Duration dead_after = seconds(15);
  /// Removed nodes that are remembered. Each costs a line in every digest.
  std::size_t left_count = 256;
};

/// How the members choose a new layout (LayoutElection).
struct ElectionOptions {
  /// Pause before members that have not voted are asked again, and how long a proposal may take.
  Duration retry_pause = milliseconds(200);
  Duration patience = seconds(10);
  /// Members that propose at the same time try again after one, two, three... of these; twice as
  /// many when they meet again.
  Duration turn = milliseconds(20);
  /// Pause before a node that forgot its votes proposes to be sure of them again; it doubles up to
  /// its bound.
  Duration renewal_pause = seconds(1);
  Duration renewal_pause_max = seconds(30);
  /// How long a member that agreed to a layout waits, and then tries, to find out what became of
  /// it. It doubles each time up to its bound.
  Duration agreement_patience = seconds(30);
  Duration agreement_patience_max = seconds(480);
  /// While slots move: pause between two looks at whether the next step may be taken.
  Duration step_pause = milliseconds(500);
};

/// How the records of a strong partition are read and packed. No value changes a result.
struct RecordOptions {
  /// A container with more records or bytes than these gets a record for each element.
  std::size_t packed_record_count = 32;
  std::size_t packed_bytes = 4096;
  /// A small container is compacted when erased records outnumber its elements by this factor and
  /// margin.
  std::size_t erased_per_element = 8;
  std::size_t erased_margin = 1024;
  /// The bounds of a sorted set move past at most this many tombstones at a time.
  std::size_t skipped_record_count = 256;
  /// Bytes of one read from the store, and records of one scan of a container.
  std::size_t stride_bytes = 512u << 10;
  std::size_t scan_record_count = 16'384;
  /// A scan ends when its deletions of expired values have reached this size.
  std::size_t expired_bytes = 1u << 20;
  /// A page or a part for a client ends after this many records, tombstones included, or bytes.
  std::size_t page_record_count = 2048;
  std::size_t page_bytes = 512u << 10;
  /// Garbage that one proposal erases, beside as much as it writes.
  std::size_t collected_record_count = 256;
  std::size_t collected_bytes = 4u << 20;
  /// Each round decodes the head, so a read replaces one that has this much that is obsolete.
  std::size_t obsolete_bytes = 16u << 10;
  /// Records of a block whose number of live records is cached.
  std::size_t block_record_count = 128;
  /// This many consecutive tombstones are remembered, so that later scans skip them.
  std::size_t tombstone_run_count = 8;
  /// Of each of those two caches.
  std::size_t range_cache_bytes = 32u << 20;
  /// A program is suspended after this many units of work, and continues in a later step.
  std::size_t slice_work = 2048;
};

/// Consensus in strong buckets (protocol/strong/).
struct StrongOptions {
  RecordOptions records;
  /// Operations that share one proposal.
  std::size_t batch_size_max = 512;
  /// A proposal takes no further one after this many units of work, or bytes of writes and replies.
  std::size_t batch_work = 4096;
  std::size_t batch_bytes = 1u << 20;
  /// Units of work in one step, about; the remaining partitions wait for the next step.
  std::size_t step_work = 8192;
  /// While replies of this size wait for their rounds, further partitions wait for the next tick.
  std::size_t held_reply_bytes = 64u << 20;
  /// A message ends with the ask or answer that reaches either limit.
  std::size_t message_ask_count = 512;
  std::size_t message_bytes = 1u << 20;
  /// Records that an owner examines for one page of a copy, and the bytes that it sends.
  std::size_t page_record_count = 1024;
  std::size_t page_bytes = 256u << 10;
  /// Scans of the store for one such page; many may be empty.
  std::size_t page_scan_count = 256;
  /// Effects of more units than this are applied in slices.
  std::size_t applied_work = 8192;
  /// Owners remember the names of recent changes in partitions with this many items, in this much
  /// memory for all of them.
  std::size_t large_item_count = 1024;
  std::size_t recent_name_bytes = 32u << 20;
  /// The largest of the SendWindows for proposals to other datacenters.
  std::size_t window_bytes = 8u << 20;
  /// Partitions that catch up at a time.
  std::size_t copy_count = 32;
  /// A decision is announced if no proposal has followed it for this long.
  Duration announce_after = milliseconds(10);
  /// A proposer that has been catching up for this long delegates its requests.
  Duration delegate_after = milliseconds(100);
  /// The earlier values that all open snapshots may hold together.
  std::size_t snapshot_bytes_max = std::size_t{256} << 20;
  /// An owner without spare disk space still stores a head of this size, and one of the second size
  /// that only removes data. The latter holds the tombstones of a large batch.
  std::size_t small_head_bytes = 4096;
  std::size_t removal_bytes_max = 1u << 20;
};

/// Each machine's options under its name.
struct ProtocolOptions {
  AdmissionOptions admission;
  CoordinatorOptions coordinators;
  ObjectTableOptions objects;
  PastCheckOptions past_check;
  HintOptions hints;
  RecoveryOptions recovery;
  AntiEntropyOptions anti_entropy;
  ReapOptions reaping;
  HandoverOptions handover;
  ScanOptions scans;
  GossipOptions gossip;
  ElectionOptions elections;
  ErasureOptions erasure;
  IndexOptions indexes;
  SummaryOptions summaries;
  StrongOptions strong;
};

/// Errors: invalid_argument.
Status validate(const AdmissionOptions& options);
Status validate(const CoordinatorOptions& options);
Status validate(const PastCheckOptions& options);
Status validate(const HintOptions& options);
Status validate(const RecoveryOptions& options);
Status validate(const AntiEntropyOptions& options);
Status validate(const ReapOptions& options);
Status validate(const HandoverOptions& options);
Status validate(const ScanOptions& options);
Status validate(const GossipOptions& options);
Status validate(const ElectionOptions& options);
Status validate(const ProtocolOptions& options);

struct ClientOptions {
  /// Time allowed for an operation that does not set a timeout.
  Duration timeout = seconds(5);
  /// Tries on other owners after a failure that is known to have changed nothing.
  int attempts_max = 4;
  /// Attempts that a node refuses as `overloaded` do not count, so they go on until the deadline.
  bool outlasts_overload = true;
  /// Pause before a try on a node that just failed, doubled each time.
  Duration retry_pause = milliseconds(20);
  /// A node that answers nothing for this long is unresponsive. A read that waits this long is
  /// tried at another node, and it is the shortest deadline of an attempt of a write.
  Duration silent_after = milliseconds(500);
  /// Further tries as a share of all operations, and how many more may come at once.
  int retry_percent = 10;
  int retry_burst = 16384;
  /// Contexts remembered over all flows, some 65 bytes each; long ones count for more. The least
  /// recently used goes first (DESIGN §10). What was forgotten becomes a sibling when it is put
  /// again: a load of a million keys should not come to that.
  std::size_t session_context_count_max = std::size_t{1} << 20;
  /// Operations started and not yet answered; beyond it, `overloaded`.
  std::size_t in_flight_max = 16384;
  /// Bytes of requests, and of the answers that are expected, that are out at one node at a time;
  /// the rest waits in the client (ClientPacer). Keeps a link of 1 Gbit/s and 60 ms busy.
  std::size_t window_bytes = 8u << 20;
  /// Name of the member that every operation is sent to first. If it is not an owner it forwards
  /// the operation, which costs a hop. Or the name of a datacenter, whose owners are asked first.
  /// Empty = the owners, nearest to the slot first.
  std::string prefer;

  /// A caller's limit holds for every error. Zero stands for the default.
  void limit_attempts(int count) {
    attempts_max = count != 0 ? count : ClientOptions().attempts_max;
    outlasts_overload = count == 0;
  }
};

/// Errors: invalid_argument.
Status validate(const ClientOptions& options);

}  // namespace dynakv
