// Finds the large partitions in which this node has missed effects, by asking each member that
// connects for its applied stamps. Nothing else would show the lag of an idle partition soon.
//
// After a start, the node has *caught up* once it has what the reachable members have reported. If
// a copy fails, the member is asked again. Members answer whether they have caught up or not, so
// nodes that start together cannot wait for each other.
#pragma once

#include <map>

#include "dynakv/protocol/strong/catch_up/partition_copier.h"

namespace dynakv::strong {

class LagCheck final : public Machine {
 public:
  LagCheck(const Shared& shared, const PartitionCopier& copier)
      : shared_(shared), copier_(copier) {}

  /// Once true, it stays so.
  bool has_caught_up() const { return has_caught_up_ || !shared_.view.has_strong_buckets(); }
  /// Ends each step.
  void flush(Now now, Outbox& out);

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::lag_check}, .waiter = Waiter::lag_check};
  }
  Status start(Now now, Outbox& out) override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;

 private:
  struct Reported {
    Stamp applied = 0;
    NodeId member;
  };

  void ask(Now now, const NodeId& member, RequestId id, Outbox& out);
  void arm(Now now, Outbox& out);

  const Shared& shared_;
  const PartitionCopier& copier_;
  RequestIds ids_{Waiter::lag_check};
  std::map<NodeId, RequestId> unanswered_;
  std::map<PartitionName, Reported> awaited_;
  bool has_caught_up_ = false;
  bool is_armed_ = false;
};

}  // namespace dynakv::strong
