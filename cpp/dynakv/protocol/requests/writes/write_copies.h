// Brings one stored write to the other owners of its key (Dynamo §4.6).
//
// It sends the finished object, never "please coordinate" (B10). For an owner that is down or
// silent, the next fallback keeps a hint; when there is none left, the coordinator does.
//
// A write crosses the link to another datacenter once, to a *relay* that passes it on. If that link
// has no room, and the quorum does not need it, the write is *deferred*: it is left to hints.
//
// Every method REQUIRES that the write is in this node's replica, or in its hint.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/identity/progress_notifier.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/machine/send_windows.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/requests/writes/pending_write.h"
#include "dynakv/protocol/routing/reachability.h"
#include "dynakv/protocol/routing/replication.h"
#include "dynakv/protocol/storage/actor_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class WriteCopies {
 public:
  /// By all writes of one coordinator.
  struct Shared {
    Identity& identity;
    const Reachability& peers;
    ActorTable& actors;
    ReapFence& fence;
    const CoordinatorOptions& options;
    SendWindows& windows;
    ProgressNotifier notifier;
    /// Owners for which a write was left to a hint.
    std::uint64_t hinted_count = 0;
  };

  /// REQUIRES: `shared` outlives this object.
  explicit WriteCopies(Shared& shared) : shared_(&shared) {}

  /// Sends the object to the owners of the write's route. Earlier answers no longer count.
  void send(Now now, PendingWrite& write, QuorumSize w, Bytes&& object, Outbox& out);
  /// Each returns false if the answer changes nothing.
  bool add_acknowledgement(Now now, PendingWrite& write, const NodeId& from,
                           const ReplicaPutReply& reply);
  bool add_error(Now now, PendingWrite& write, const NodeId& from, const ReplicaError& error,
                 Outbox& out);
  /// Finds stand-ins for these owners and fallbacks. Their late answers still count.
  void add_silent(Now now, PendingWrite& write, std::span<const NodeId> owners, Outbox& out);
  /// Keeps hints on this node for all owners that do not have the write yet.
  void settle_here(Now now, PendingWrite& write);

  /// The owner is in another datacenter, and its answer is not overdue. See SendWindows.
  bool is_in_transit(Instant now, const Origin& copy, Duration timeout) const;
  const Replication& progress() const { return copies_; }
  /// Of the quorum and, if the write has one, of its vote.
  QuorumState state(const PendingWrite& write) const {
    const QuorumState held = copies_.state();
    if (write.local.vote() == nullptr || held == QuorumState::failed) return held;
    const QuorumState vote = write.local.vote()->state(copies_);
    return vote == QuorumState::met ? held : vote;
  }
  bool has_fallbacks_left(const Route& route) const {
    return fallbacks_used_ < route.fallbacks.size();
  }
  /// Fills in who holds the write. REQUIRES: the quorum is met.
  void describe(WriteReply& reply) const;
  ErrorReply failure(const PendingWrite& write, bool timed_out) const;

 private:
  struct DistantCopy {
    NodeId owner;
    /// It may be the owner itself. Nil if the copy is deferred.
    NodeId relay;
    /// When the relay answered.
    std::optional<Instant> relayed_at;
  };

  const NodeId& self() const { return shared_->identity.id(); }
  ReplicaPut put_of(const PendingWrite& write, Bytes&& object) const;
  HintPut hint_of(const PendingWrite& write, const NodeId& owner, Bytes&& object) const;
  void send_to(Now now, std::span<const NodeId> owners, const PendingWrite& write, Bytes&& object,
               Outbox& out);
  /// Relays or defers the write. REQUIRES: the owners are usable, and share a distant datacenter.
  void send_distant(Now now, const PendingWrite& write, std::vector<NodeId> owners,
                    const ReplicaPut& put, Outbox& out);
  /// False if the quorum may need these owners.
  bool defer(Now now, const PendingWrite& write, const std::vector<NodeId>& owners);
  /// The owners whose copies go through this relay; for nil, the deferred ones.
  std::vector<NodeId> owners_behind(const NodeId& relay) const;
  /// Finds those of them that have not answered another way.
  void reroute(Now now, const PendingWrite& write, const NodeId& relay, Outbox& out);
  void note_relayed(Instant now, const NodeId& relay);
  /// A relay may have kept the write to itself, so these silent owners get it from here.
  void send_past_relays(const PendingWrite& write, std::span<const NodeId> silent, Outbox& out);
  /// Sends the write once more to a node that took it for older than the key's reaped tombstone.
  /// False when that node is not waited for.
  bool send_again(PendingWrite& write, const NodeId& to, std::uint64_t reap_epoch, Outbox& out);
  /// Does not wait for the hint timeout of stalled nodes that the quorum would need.
  void replace_stalled(Now now, PendingWrite& write, Outbox& out);
  /// Finds a node to keep a hint for each owner that failed or is silent.
  void stand_in(Now now, PendingWrite& write, Outbox& out);
  bool send_hint(Now now, PendingWrite& write, const NodeId& owner, Outbox& out);
  NodeId next_fallback(const Route& route);
  /// This node keeps the hint itself.
  void keep_hint(Now now, const PendingWrite& write, const NodeId& owner);

  Shared* shared_;
  Replication copies_;
  /// How many of the route's fallbacks have been tried.
  std::size_t fallbacks_used_ = 0;
  std::vector<NodeError> node_errors_;
  std::vector<DistantCopy> distant_;
};

}  // namespace dynakv
