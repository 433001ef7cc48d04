// Knows every event of a run, and checks what must hold of the run (INVARIANTS §1).
//
// It watches the requests and replies of clients and the messages to replicas, and it may look into
// every disk. It knows causality from the contexts that writers really sent, not from what the core
// made of them. A violation is recorded, never thrown: the run goes on to its end.
//
// The keys of an `lww` bucket are registers. Their order is that of the stamps, and contexts play
// no part: I1, I7, I9, I10 and I11 hold of them, with "later" in place of "has seen".
//
// Checked while the run goes on: I3, I4, I8 to I13, I28. Checked on the disks: I1, I2, I5. Where a
// plan exceeds its loss budget, acknowledged writes may be gone, reads may miss them, and a deleted
// value may outlive all copies of its delete: I1, I2, I10 and I11 are not promised then (INVARIANTS
// §1.2), nor that every node recovers (I15), because too few nodes may be left that know anything.
// All else is promised: the cluster must not lie, and must come to rest.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/sim/plan.h"
#include "dynakv/sim/simulation.h"

namespace dynakv {

struct Violation {
  std::string invariant;
  std::string detail;
  Instant at;
};

class Oracle {
 public:
  struct Started {
    PlannedOperation planned;
    SimKey key;
    Bytes value;
    FlowId flow{};
    Instant at;
  };

  Oracle(Simulation& simulation, const Plan& plan);

  void operation_started(OperationId id, Started operation);
  void message_sent(int from, int to, const Message& message);
  void reply_came(const Reply& reply);
  /// A node's disk lost data that it had acknowledged: it no longer counts as one of I9's holders.
  void node_lost_data(int node, FaultKind how);
  void process_ended(int node, ProcessEnd how);

  /// Records a violation that was found elsewhere.
  void report(const std::string& invariant, const std::string& detail);

  /// What each disk must satisfy at any time (I5, I24).
  void check_disks();
  /// The owners of each key have the same at this moment.
  bool do_all_owners_agree() const;
  /// Files of a real store are damaged: it answers with errors until the node begins anew. Or an
  /// object is damaged, and may be left nowhere else, because more was lost than W promises.
  bool has_lasting_damage() const;
  /// What must hold when everything has healed, before anything is read (I7): the owners agree.
  /// Without anti-entropy, each of them has at least what was acknowledged by a coordinator that
  /// lived on, or ended properly (B45).
  void check_settled();
  /// What must hold when everything has healed and every key was read once (I7): the owners that
  /// run agree, and no hint for them is left.
  void check_convergence();
  /// What must hold some time after that: every member is there, so no deleted key left anything
  /// behind (I2).
  void check_reaped();
  /// What must hold when everything has healed and every operation has ended.
  void check_end();

  const std::vector<Violation>& violations() const { return violations_; }
  std::size_t pending_count() const { return pending_.size(); }
  std::uint64_t acked_writes() const { return acked_writes_; }
  std::uint64_t answered_gets() const { return answered_gets_; }
  std::uint64_t failed_operations() const { return failed_operations_; }

  /// The flow has read the key, so that a delete of it carries a context.
  bool flow_saw(FlowId flow, const SimKey& key) const { return flow_saw_.contains({flow, key}); }
  /// The contexts of the flow's last gets of the key, the latest last; null when there are none.
  const std::vector<Context>* flow_read(FlowId flow, const SimKey& key) const {
    const auto reads = flow_reads_.find({flow, key});
    return reads != flow_reads_.end() ? &reads->second : nullptr;
  }
  bool is_register(const SimKey& key) const {
    return bucket_of(key).kind == ObjectKind::last_write_wins;
  }

  /// A scan that began then must show the key: a value of it had been acknowledged by a quorum that
  /// every default read meets, and nothing ever removed any.
  bool must_be_listed(const SimKey& key, Instant begun) const;

  /// What every owner of the key has; nothing while they differ, or when one cannot be read.
  std::optional<Object> common_copy(const SimKey& key) const;

 private:
  enum class Outcome : std::uint8_t { pending, acknowledged, in_doubt, failed };
  /// A write as clients know it. Values are unique, deletes included, and name their writes.
  struct Write {
    SimKey key;
    Bytes value;
    FlowId flow{};
    /// The contexts that its requests carried, each once.
    std::vector<Context> seen;
    /// Its events: two when it was tried at two owners.
    std::vector<Dot> dots;
    int tries = 0;
    bool has_lifetime = false;
    Instant begun;
    Instant ended = Instant::far_future();
    Instant deadline;
    /// Its client reads the key first, and the write replaces what that read found.
    bool reads_first = false;
    /// It has a precondition: it supersedes what its coordinator read, which only a reply tells.
    bool has_untold_read = false;
    PlannedKind kind = PlannedKind::put;
    Outcome outcome = Outcome::pending;
  };
  struct Event {
    /// Empty while only a register's deletion is known of it.
    Bytes value;
    /// What orders the events of a register.
    HybridTime stamp;
    /// Calendar milliseconds, as its payload says; 0 = never, or not known yet.
    std::int64_t expires_at_ms = 0;
    /// The writes that had seen it.
    std::vector<const Write*> superseders;
  };
  /// Numbers of some datacenters.
  using Datacenters = std::set<int>;
  /// How far a key had got; later states of it go on from there.
  struct Reached {
    Context covered;
    /// A register forgets its context: it goes by these.
    HybridTime stamp;
    Dot dot;  // nil counter for a delete of siblings
    /// Of a delete or a read of siblings: of the covered events, only these still had their values.
    /// A delete makes no event, so contexts cannot tell who has it.
    std::optional<std::set<Dot>> left;

    /// A value of the object that was gone by then; null when it has none.
    const Sibling* find_gone(const Object& object) const;
  };
  struct Acked {
    Instant begun;
    Instant at;
    Reached reached;
    /// One of them coordinated the write.
    std::vector<int> coordinators;
    int w = 0;
    /// The W of its bucket, not one of its own.
    bool is_by_default = false;
    /// Where it counted by datacenters instead: those in which a majority has it. W is 0 then.
    Datacenters in;
    /// W was met by owners alone.
    bool is_strict = false;
    /// The owners that held the write then.
    std::vector<int> holders;
  };
  /// All that clients know of a key.
  struct History {
    std::map<Dot, Event> events;
    std::vector<const Write*> writes;
    std::vector<Acked> acked;
    /// What its reaped tombstones had seen, and when each was reaped.
    std::vector<std::pair<Instant, Context>> reaped;
    /// The same, with what shortened contexts covered.
    Context forgotten;
    bool has_conditions = false;
  };

  /// Notes which of the nodes that lost data know by now that they forgot something.
  void note_recognised();
  void object_sent(const SimKey& key, const Bytes& encoded);
  void note_event(const SimKey& key, const Dot& dot, const Bytes& value);
  void note_siblings(const SimKey& key, const Object& object);
  void check_sent_context(const WriteRequest& request, const Write& write);
  void note_sent_context(const WriteRequest& request, Write& write);
  void note_seen(Write& write, const Context& seen);
  void note_told_read(const WriteReply& reply, Write& write);
  /// A write had seen it, or may have: that of a write with a precondition that ended in doubt.
  bool may_be_superseded(const History& history, const Event& event) const;
  void note_reaped(const ReapRequest& request);
  void note_layout(int from, const GossipHead& head);
  /// The object covers these events, or did before it was reaped.
  bool has_seen(const SimKey& key, const Object& object, const Context& events) const;
  /// What nodes remember on their disks of the key's reaped tombstones: a node that ends may not
  /// have told anybody.
  Context forgotten_on_disks(const SimKey& key) const;
  /// I2: what a reaped tombstone had seen is gone for good. `since`: the object was read later.
  void check_not_back(const SimKey& key, const Object& object, Instant since,
                      const std::string& where);
  void check_condition(const Started& started, const Write& write);
  void check_get(const Started& started, const GetReply& reply);
  /// I12: the read shows no value that its flow has deleted, or has seen to be gone.
  void check_removals(const Started& started, const GetReply& reply, const Object& object);
  /// I12: when all has healed, a flow is refused only for what the cluster has really lost.
  void check_stale(const Started& started);
  /// I28: a register's write is not stamped after its deadline.
  void check_stamp(const Sibling& sibling);
  Duration timeout_of(const Started& started) const;
  void check_who_answered(const Started& started, const GetReply& reply);
  /// Holds under the owners of some time: requests begin again when these change.
  bool was_ever_true(const std::function<bool(const Simulation::Placement&)>& condition) const;
  /// The node owns the key still.
  bool owns_now(const NodeId& node, const SimKey& key) const;
  /// The read was to see what that write left, if both were strict.
  /// The node met damage in the key's slot. Who does not own the slot never mends it, nor sees what
  /// lies behind.
  bool is_behind_damage(int node, const SimKey& key) const;
  bool is_promised(const Started& read, const Acked& acked, const Datacenters& in) const;
  void check_not_behind(const Started& started, const GetReply& reply, const Object& object);
  Reached reached_by_read(const SimKey& key, const Object& shown) const;
  /// One of the nodes that were counted may have forgotten without knowing it.
  bool counted_a_forgetful_copy(const Started& started, const GetReply& reply,
                                bool also_recovered) const;
  void check_holders(const Started& started, const WriteReply& reply, const Reached& reached);
  void check_write(const Started& started, const WriteReply& reply);
  /// What the object shows, or what a reaped tombstone of its key had seen.
  bool has_reached(const SimKey& key, const Object& object, const Reached& reached) const;
  void check_register_write(const Started& started, const WriteReply& reply, const Acked& acked);
  void check_values(const SimKey& key, const Object& object);
  void check_object_order(const SimKey& key, const Object& object, const std::string& where);
  void check_holes(const SimKey& key, const Object& object, const std::string& where);
  void check_lifetimes(const Started& started, const Object& shown);
  /// What the calendars of the nodes may have said at a time: the earliest and the latest.
  struct WallRange {
    WallTime earliest;
    WallTime latest;
  };
  WallRange walls_at(Instant at) const;
  /// By the clock of some node its lifetime has ended.
  bool may_have_expired(const Event& event) const;
  bool may_be_gone(const History& history, const Event& event) const {
    return may_be_superseded(history, event) || may_have_expired(event);
  }
  void check_copy(int node, const SimKey& key);
  static std::vector<const Write*> superseders_of(const History& history, const Dot& dot);
  void note_shown(const Started& started, const Object& object);
  void note_points(const Object& shown) const;
  void note_points_at_end() const;
  void check_recovered();
  void check_damage_healed();
  /// An owner beside this node, and whole, has something of the key.
  bool has_other_copy(const SimKey& key, int node) const;
  /// No node lost data, and no hint was refused: all that is acknowledged comes home by itself.
  bool hints_suffice() const;
  bool was_killed_after(const Acked& acked) const;
  /// The node of that owner, when it runs and its copies count; -1 otherwise.
  int whole_owner(const NodeId& owner) const;
  bool do_owners_agree(const SimKey& key) const;
  void check_no_leftovers();
  void check_owners_agree(const SimKey& key, const std::string& when);
  void check_key_at_end(const SimKey& key);
  /// The layout under which slots last got other owners.
  const Layout& placed() const { return simulation_.placements().back().layout; }
  const BucketProperties& bucket_of(const SimKey& key) const;
  /// Its N has changed, or is about to.
  bool was_resized(const Bytes& bucket) const;
  QuorumSize size_of(const Started& started) const;
  /// 0 when it counts by datacenters.
  int quorum_of(const Started& started) const;
  /// Where a majority of the owners has taken part in a request that counts by datacenters. Of one
  /// that does not, none: it promises nothing to those that do.
  Datacenters datacenters_of(const Started& started, std::span<const NodeId> owners) const;
  MemoryStore disk_of(int node) const;
  /// The record of that node, or null when there is none.
  const Bytes* record_of(int node, Space space, const Bytes& key) const;
  std::optional<Object> copy_of(int node, const SimKey& key) const;
  /// The join of every readable copy and hint of a key.
  Object joined(const SimKey& key) const;
  /// What a node keeps for an owner of the key; an absent object when that is nothing.
  Object hint_of(int node, const NodeId& owner, const SimKey& key) const;
  std::vector<NodeId> owners_of(const SimKey& key) const;

  Simulation& simulation_;
  const Plan& plan_;
  std::map<OperationId, Started> pending_;
  std::map<Bytes, Write> writes_;        // by value
  std::map<SimKey, History> histories_;  // by key
  std::map<Dot, SimKey> key_of_dot_;
  /// Digests of the layouts that nodes had.
  std::map<LayoutVersion, Hash128> layouts_;
  /// Blocking reads: what each showed, when, and its R (I11).
  struct Shown {
    Instant at;
    int r = 0;
    Datacenters in;
    Reached reached;
  };
  std::map<SimKey, std::vector<Shown>> shown_;
  /// Keys whose last read succeeded; in the end, those that were read after the healing.
  std::set<SimKey> read_last_;
  /// The object last sent to replicas: the same one goes to several.
  Bytes last_object_;
  std::map<std::pair<FlowId, SimKey>, Context> flow_saw_;
  /// Which of the events that a flow has seen were left, by its last read and its writes since.
  std::map<std::pair<FlowId, SimKey>, Reached> flow_reached_;
  std::map<std::pair<FlowId, SimKey>, std::vector<Context>> flow_reads_;
  /// Tries with a deadline, by client and request: one that is answered as expired does not count.
  std::map<std::pair<int, RequestId>, Write*> timed_tries_;
  bool is_healed_ = false;
  /// The events that a flow was shown, or made itself.
  std::map<std::pair<FlowId, SimKey>, std::set<Dot>> flow_was_shown_;
  std::set<int> lossy_nodes_;
  /// A node whose copies forgot what they had acknowledged, and answer without it until the node
  /// knows.
  struct Loss {
    /// The process that lost it; only later ones can know.
    std::uint64_t run = 0;
    bool can_be_recognised = true;
    std::optional<Instant> recognised_at;
  };
  std::map<int, Loss> losses_;
  /// When each node's process was killed.
  std::map<int, std::vector<Instant>> kills_;
  /// A flow wrote a key again before its last write had ended: the two may stay side by side.
  bool flows_overlap_ = false;
  std::vector<Violation> violations_;
  std::uint64_t acked_writes_ = 0;
  std::uint64_t answered_gets_ = 0;
  std::uint64_t failed_operations_ = 0;
};

}  // namespace dynakv
