// Answers the proposers of strong partitions, this node's own included.
//
// Invariant 1: a promise or vote is synced before its answer leaves, under any durability setting.
// Invariant 2: a vote for a head is granted only if the replica has all effects up to its base,
// or as one of the OwedEffects.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/replication/strong_messages.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/strong/acceptor/owed_effects.h"
#include "dynakv/protocol/strong/chores.h"
#include "dynakv/protocol/strong/replica/partition_store.h"
#include "dynakv/protocol/strong/replica/promises.h"

namespace dynakv::strong {

/// What the machines of strong buckets share.
struct Shared {
  Identity& identity;
  const ClusterView& view;
  ReapFence& fence;
  Promises& promises;
  VoterState& voter;
  PartitionStore& partitions;
  OwedEffects& owed_effects;
  const StrongOptions& options;
};

/// Answers one ask; a proposer calls it for its own replica.
class Voting {
 public:
  /// For the asks of one request. `run` identifies the proposer's process.
  Voting(const Shared& shared, std::uint64_t run, std::uint64_t reap_epoch)
      : shared_(shared), run_(run), reap_epoch_(reap_epoch) {}

  StrongAnswer answer(const StrongAsk& ask);
  /// Some answer so far must not count before the step is synced.
  bool needs_sync() const { return needs_sync_; }

 private:
  StrongAnswer open(const StrongAsk& ask, const KeyRef& head);
  StrongAnswer accept(const StrongAsk& ask, const KeyRef& head);

  const Shared& shared_;
  std::uint64_t run_;
  std::uint64_t reap_epoch_;
  bool needs_sync_ = false;
};

class Acceptor final : public Machine {
 public:
  Acceptor(const Shared& shared, Chores& chores) : shared_(shared), chores_(chores) {}

  /// Arms the timer while large effects are being applied. Ends each step.
  void flush(Now now, Outbox& out);

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::acceptor}, .requests = {kKindOf<StrongRequest>}};
  }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;

 private:
  const Shared& shared_;
  Chores& chores_;
  bool is_armed_ = false;
};

/// Has the step synced before its effects are released.
void sync_votes(Outbox& out);

}  // namespace dynakv::strong
