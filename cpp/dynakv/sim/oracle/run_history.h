// What the clients of a simulated run did and were told: operations, writes, and the events that
// these created. Causality comes from the contexts that writers sent, not from what the nodes made
// of them. The history only records; checkers (checker.h) judge it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/sim/oracle/cluster_probe.h"

namespace dynakv::checks {

enum class Outcome : std::uint8_t { pending, acknowledged, in_doubt, failed };

/// A write as its client knows it. Every write has a unique value, deletes included.
struct Write {
  SimKey key;
  Bytes value;
  FlowId flow{};
  /// The distinct contexts that its requests carried.
  std::vector<Context> seen;
  /// Once it is acknowledged: those of them that are known to have been applied.
  std::vector<Context> applied;
  /// Its events: two if it was tried at two coordinators.
  std::vector<Dot> dots;
  int tries = 0;
  /// A numbered retry was sent, which may void any event but the acknowledged one.
  bool has_retry = false;
  Dot acknowledged_dot;
  /// Another attempt was stored after a reap round had dropped the marker against it.
  bool has_late_attempt = false;
  bool has_lifetime = false;
  Instant begun;
  Instant ended = Instant::far_future();
  Instant deadline;
  /// The client reads the key first, and the write replaces what that read returned.
  bool reads_first = false;
  /// A conditional write supersedes what its coordinator read, and no reply has reported that yet.
  bool has_untold_read = false;
  PlannedKind kind = PlannedKind::put;
  Outcome outcome = Outcome::pending;
};

/// What a dot stands for.
struct Event {
  Dot dot;
  /// Empty while the event is known only as a register's tombstone.
  Bytes value;
  /// Orders the events of a register.
  HybridTime stamp;
  /// Wall-clock milliseconds; 0 means no expiry, or not known yet.
  std::int64_t expires_at_ms = 0;
  /// The writes whose context covers the event.
  std::vector<const Write*> superseders;
  /// A later try of its own write, which had no number, has named it in its context; or its
  /// writer has withdrawn it.
  bool is_replaced_by_retry = false;
};

/// A state of a key that later states must include.
struct Reached {
  Context covered;
  /// A register keeps no context and is ordered by timestamp, then dot.
  HybridTime stamp;
  Dot dot;  // counter 0 for a delete of siblings
  /// For a delete or a read of siblings: the covered events that were still live. A delete creates
  /// no event, so a context cannot show whether it was applied.
  std::optional<std::set<Dot>> left;

  /// A sibling of the object that had been removed in this state, or null.
  const Sibling* find_gone(const Object& object) const;
};

/// An acknowledged write.
struct Acked {
  Instant begun;
  Instant at;
  Reached reached;
  /// One of these nodes coordinated the write.
  std::vector<int> coordinators;
  int w = 0;
  /// The request used the bucket's default W.
  bool is_by_default = false;
  /// For a per-datacenter quorum, where a majority holds the write; `w` is then 0.
  Datacenters in;
  /// Owners alone met W.
  bool is_strict = false;
  /// The owners that acknowledged.
  std::vector<int> holders;
};

struct KeyHistory {
  std::map<Dot, Event> events;
  std::vector<const Write*> writes;
  std::vector<Acked> acked;
  /// When each tombstone was reaped, and its context.
  std::vector<std::pair<Instant, Context>> reaped;
  /// The join of those contexts and of the entries pruned from live objects.
  Context forgotten;
  /// Some write superseded a read that its client was never shown.
  bool has_conditions = false;
};

/// Acknowledged puts of siblings that were retried, and the two ways in which one can still take
/// effect twice (I45).
struct RetryCounts {
  std::uint64_t all = 0;
  /// It was written again after another client had replaced an earlier attempt.
  std::uint64_t repeated = 0;
  /// See Write::has_late_attempt.
  std::uint64_t late = 0;
};

/// A session and a key.
using SessionKey = std::pair<FlowId, SimKey>;

class RunHistory {
 public:
  explicit RunHistory(const ClusterProbe& cluster) : cluster_(cluster) {}
  /// Records point to each other.
  RunHistory(const RunHistory&) = delete;
  RunHistory& operator=(const RunHistory&) = delete;

  // Recording. Only the Oracle has mutable access.
  void note_started(OperationId id, Started operation);
  /// Returns the operation, or nullopt if it was not pending.
  std::optional<Started> note_ended(const Reply& reply);
  /// Only adds it to the totals.
  void count(const Reply& reply);
  /// Gives the key a history, so that disk checks include it.
  void note_key(const SimKey& key) { keys_.try_emplace(key); }
  void note_try(int client, RequestId id, const WriteRequest& request);
  /// The loser of an `if_absent` put removes its value.
  void note_withdrawal(const WriteRequest& request);
  /// A try that the node rejected as expired does not count.
  void note_expired_try(int client, RequestId id);
  void note_event(const SimKey& key, const Dot& dot, const Bytes& value);
  /// Records the timestamp and expiry of a known event.
  void note_payload(const SimKey& key, const Sibling& sibling);
  /// Records what the coordinator of a conditional write had read.
  void note_told_read(const Started& started, const WriteReply& reply);
  const Acked& note_acknowledged(const Started& started, const WriteReply& reply);
  void note_read(const Started& started, const Object& shown);
  void note_reaped(const ReapRequest& request);

  // Records.
  const std::map<OperationId, Started>& pending() const { return pending_; }
  /// By value.
  const std::map<Bytes, Write>& writes() const { return writes_; }
  const std::map<SimKey, KeyHistory>& keys() const { return keys_; }
  /// Empty for a key that nothing has touched.
  const KeyHistory& of(const SimKey& key) const;
  /// The context that the session holds for the key, or null.
  const Context* context_of(const SessionKey& session) const;
  /// The contexts of the session's last few reads of the key, oldest first, or null.
  const std::vector<Context>* reads_of(const SessionKey& session) const;
  const Bytes& observation_of(const SessionKey& session) const { return observations_.at(session); }
  std::uint64_t acked_writes() const { return acked_writes_; }
  std::uint64_t answered_gets() const { return answered_gets_; }
  std::uint64_t failed_operations() const { return failed_operations_; }

  // Conclusions.
  RetryCounts retries() const;
  /// The writes whose context covers the dot.
  static std::vector<const Write*> superseders_of(const KeyHistory& history, const Dot& dot);
  /// Whether the event has expired by the clock of some node.
  bool may_have_expired(const Event& event) const;
  /// Whether the event may have been superseded or have expired.
  bool may_be_gone(const KeyHistory& history, const Event& event) const {
    return may_be_superseded(history, event) || may_have_expired(event);
  }
  /// Whether the object, together with the key's reaped tombstones, covers what was seen.
  bool has_seen(const SimKey& key, const Object& object, const Context& seen) const;
  /// Whether the object, together with the key's reaped tombstones, includes that state.
  bool has_reached(const SimKey& key, const Object& object, const Reached& reached) const;
  /// Whether a value was acknowledged before `at` by a quorum that every default read intersects,
  /// and the key had no delete and no TTL.
  bool had_lasting_value(const SimKey& key, Instant at) const;

 private:
  void note_seen(Write& write, const Context& seen);
  /// Also true if a conditional write with an unknown outcome may have read the event.
  bool may_be_superseded(const KeyHistory& history, const Event& event) const;

  const ClusterProbe& cluster_;
  std::map<OperationId, Started> pending_;
  std::map<Bytes, Write> writes_;
  std::map<SimKey, KeyHistory> keys_;
  std::map<SessionKey, Context> session_contexts_;
  std::map<SessionKey, std::vector<Context>> session_reads_;
  std::map<SessionKey, Bytes> observations_;
  /// Tries that carry a deadline, by client and request.
  std::map<std::pair<int, RequestId>, Write*> timed_tries_;
  std::uint64_t acked_writes_ = 0;
  std::uint64_t answered_gets_ = 0;
  std::uint64_t failed_operations_ = 0;
};

}  // namespace dynakv::checks
