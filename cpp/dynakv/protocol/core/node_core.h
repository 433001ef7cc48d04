// One node's protocol state: it routes each input to the machine that it concerns, and owns no
// algorithm itself (DESIGN §3).
//
// A driver (a real node, or the simulator) calls start() once, then for each step: any number of
// handle_* calls with one Outbox, then end_input() and end_step(), then writes the store's pending
// batch, makes it durable, and only then does the effects. Same state, inputs and random seed give
// equal effects.
//
// Threads: one strand.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/bucket/bucket_counts.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/membership/membership.h"
#include "dynakv/domain/object/key_ref.h"
#include "dynakv/protocol/config/node_core_options.h"
#include "dynakv/protocol/core/availability.h"
#include "dynakv/protocol/core/read_prefetcher.h"
#include "dynakv/protocol/identity/start_evidence.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/machine/sync_times.h"
#include "dynakv/protocol/messages/admin/node_activity.h"
#include "dynakv/protocol/messages/admin/peer_state.h"
#include "dynakv/protocol/messages/admin/peer_status.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/progress.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// A node's wall clock, compared with those of the members.
struct ClockStatus {
  /// By how much it is ahead of the cluster's time; zero if it agrees.
  std::int64_t error_ms = 0;
  /// A majority of the members was compared, and their clocks do not agree.
  bool is_disputed = false;
  /// A comparison is in progress, so the other fields are provisional.
  bool is_being_checked = false;
  /// Otherwise the node has only its own clock.
  bool has_agreed_time = false;
};

class NodeCore {
 public:
  /// `random` feeds identities (node id at format, actors): the driver seeds it from the operating
  /// system, the simulator from its seed.
  NodeCore(NodeCoreOptions options, DurableStore& store, Random random);
  ~NodeCore();
  NodeCore(const NodeCore&) = delete;
  NodeCore& operator=(const NodeCore&) = delete;

  /// Formats an empty store or takes up the past of a used one, and counts this start.
  /// Errors: invalid_argument when the store belongs to a node of another name; corruption;
  /// storage.
  Status start(Now now, const StartEvidence& evidence, Outbox& out);

  /// The process is to end: no new requests are taken, and those under way go on. is_settled() says
  /// when nothing is left of them.
  void begin_stop();
  bool is_settled() const;
  /// Ends what is not settled, keeps what it owes to others as hints, and marks a clean stop; the
  /// driver then writes and syncs a last time.
  void stop(Now now, Outbox& out);

  /// Gives a node without a layout its first one; see LayoutKeeper::adopt().
  Status adopt_layout(Now now, const Layout& layout, Outbox& out);

  /// Makes the first layout together with the other first members, which are known by name and
  /// address (ids are nil): each learns the others' ids from their Hello, and computes the same
  /// layout when it has heard of all. A node that has a layout of the same names already goes on
  /// with that. Errors: invalid_argument (this node is not in the list, another layout, see
  /// first_layout).
  Status form_cluster(Now now, FirstCluster first, Outbox& out);
  /// It waits for other initial members.
  bool is_forming() const { return !formation_terms().empty(); }
  /// See ClusterFormation::terms().
  const Bytes& formation_terms() const;

  /// The nodes that this node should be connected to, where gossip says that they are; ids are nil
  /// while they are not known.
  std::vector<Member> peers() const;
  /// Changes whenever the result of peers() may have changed.
  std::uint64_t peers_revision() const;
  /// What this node knows of each other one, in the order of their ids.
  std::vector<PeerStatus> peer_statuses(Now now) const;
  /// The states of those that it does not believe alive, and of those in `also`.
  std::map<NodeId, PeerState> states_of_doubted(Now now, const std::set<NodeId>& also) const;
  const Membership& membership() const;
  /// Nothing was heard of the node for too long, so requests go elsewhere.
  bool is_suspect(const NodeId& node) const;

  /// The nodes that requests avoid, and this node if it finds itself sick.
  std::map<NodeId, Symptom> symptoms(Now now) const;
  /// It is this node or a connected one, and neither suspect nor sick.
  bool is_healthy(Now now, const NodeId& node) const;
  /// The driver records its syncs here.
  SyncTimes& sync_times();

  /// The first message on a connection. Nodes that are no members are welcome: they own nothing. An
  /// error is sent to the other side as a Refusal before the connection is closed. Errors:
  /// protocol, version_mismatch, auth (another cluster, a name with another id, a removed id).
  Status check_hello(const Hello& hello) const;
  /// What this node says of itself to `peer` (nil: not known yet, or a client).
  Hello hello_for(const NodeId& peer) const;
  /// See Greeter::may_stay() and NodeGreeter::believes().
  bool may_stay(const Hello& hello) const;
  bool believes(const NodeId& peer) const;
  /// What to send whoever said this Hello, which check_hello() refused with `error`.
  Refusal refusal_for(const Hello& hello, Error error) const;
  /// Another node refused this one's Hello, or took back its own. The node may have another id
  /// after this: then the driver ends all connections, and greets anew.
  void handle_refusal(Now now, const Refusal& refusal, Outbox& out);

  /// A connection to a member is usable in both directions, after Hello was exchanged and checked.
  void handle_peer_up(Now now, const Hello& hello, Outbox& out);
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out);
  /// A connection of a client has ended. `is_connected`: the client has another one.
  void handle_client_closed(const NodeId& client, bool is_connected, Outbox& out);

  /// The driver has had no input for so long. Time that it does not report counts as work.
  void note_idle(Duration time);
  /// Whose load the client's requests are, until its connections have ended.
  void note_user(const NodeId& client, BytesView user);
  /// Bytes of requests and answers that wait outside the core, for the messages that come next.
  void note_waiting_bytes(std::size_t bytes);
  /// Those, and what the core itself holds for requests under way.
  std::size_t in_flight_bytes() const;
  /// Predicts the reads of messages that will be handled next.
  ReadPrefetcher& prefetcher();
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out);
  /// After a ReplicaMultiPut: those of its writes that wait for the disk, to be handed in again.
  std::vector<Message> take_deferred();
  void handle_timer(Now now, TimerId timer, Outbox& out);

  /// After the step's last input: begins the proposals for strong buckets, and notifies watchers.
  void end_input(Now now, Outbox& out);
  /// Adds the step's own records (progress, counters) to the pending batch. Every step ends with
  /// it. Returns false if the batch needs no sync, because it holds only effects that can be
  /// applied again (PartitionStore::is_step_redoable()).
  bool end_step();

  /// `now` with the cluster's time, which the machines get in place of the driver's wall clock.
  Now cluster_time(Now now) const;
  ClockStatus clock_status() const;
  /// The wall clock has jumped since the last input. check_clock() or any other input reacts to it.
  bool has_clock_jumped(Now now) const;
  void check_clock(Now now, Outbox& out);

  const NodeId& id() const;
  const std::string& name() const;
  std::uint64_t incarnation() const;
  /// The last step that ended.
  Progress progress() const;
  LayoutStamp stamp() const;
  /// Nothing before the first layout.
  const Layout* layout() const;
  /// Has a layout and may coordinate writes.
  bool is_ready() const;
  /// Since its start, it has copied what it had missed of large strong partitions.
  bool has_caught_up() const;
  /// Valid until the next input. REQUIRES: it has a layout.
  Availability availability() const;
  /// See protocol/strong/catch_up/database_replicas.h.
  std::vector<DatabaseReplica> database_replicas() const;
  std::vector<JournalState> journals() const;
  std::vector<IndexState> indexes() const;
  /// A timer that is due at once, and need not wait until the step is durable.
  std::optional<TimerId> early_timer() const;
  /// Strong partitions in which it has missed effects, as far as it knows.
  std::size_t partitions_behind() const;
  /// How many slots each member owns, in buckets without properties of their own.
  std::map<NodeId, std::uint32_t> slots_owned() const;
  /// The nodes that hold a key, in the order of preference; nobody before the first layout.
  std::vector<NodeId> owners_of(const KeyRef& key) const;
  bool is_first_owner(const KeyRef& key) const;
  /// The members of this datacenter: first those in the slot's preference list, then the rest.
  std::vector<NodeId> near_members(Slot slot) const;
  /// It fetches copies from other owners: what it lost, or what slots brought that came to it.
  bool is_recovering() const;
  /// It lost something: some of its copies do not count in R until they are complete again.
  bool lacks_what_is_read() const;
  /// Clients use it (protocol/machine/foreground.h).
  bool is_busy(Now now) const;
  /// Why the node must not go on: its identity lives on elsewhere. The driver ends it, and does
  /// none of the step's effects.
  const std::optional<Error>& failure() const;
  /// The failure is that the directory is a backup too old to be used: an empty one can take its
  /// place.
  bool is_outdated() const;
  /// Names and values of the node's counters, in the order of their names.
  std::map<std::string, std::uint64_t> counters() const;
  /// Since the start: whether the node has begun to coordinate a write, and whether it has stored
  /// one for another coordinator.
  bool has_admitted_write() const;
  bool has_replicated_write() const;
  /// Nothing while many objects are uncounted, or cleared ones await their erasure.
  std::optional<LiveBytes> live_bytes() const;
  /// See top_buckets() in protocol/requests/bucket_statistics.h.
  std::vector<CountedBucket> top_buckets(std::size_t count) const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dynakv
