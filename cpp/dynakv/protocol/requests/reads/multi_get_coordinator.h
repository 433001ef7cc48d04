// The coordinator of many gets at once, for the usual case: all owners of the keys are there,
// agree, and have the objects in memory. What is not so usual is left to GetCoordinator, get by
// get.
//
// Most of what a get costs is spent on its messages. Here each owner is asked for the digests of
// all keys together, and the client gets the answers together. Messages for 100 gets at N=3: 6
// instead of 600.
//
// Invariant 1: each get is answered here or left alone, once. Invariant 2: what is answered here is
// what GetCoordinator would answer: R owners have this very object. An owner that answers later and
// differs has its key read once more, for nobody but the repair. Invariant 3: no get waits for the
// quorum of another.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/base/short_list.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/operations/operation_runner.h"
#include "dynakv/protocol/requests/request_table.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class MultiGetCoordinator final : public Machine {
 public:
  struct Needs {
    const Identity& identity;
    const ClusterView& view;
    ObjectTable& objects;
    const ReapFence& fence;
    const CoordinatorOptions& options;
    OperationRunner& operations;
  };
  explicit MultiGetCoordinator(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        objects_(needs.objects),
        fence_(needs.fence),
        options_(needs.options),
        operations_(needs.operations) {}

  MachineInputs inputs() const override;
  /// Returns how many of the gets it takes on; the others are left alone.
  std::size_t take_on(Now now, const NodeId& client, MultiGet request, Outbox& out);
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  MachineLoad in_flight() const override { return {reading_count_}; }
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, const ReplicaMultiGetReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

  /// Requests that are to be answered alone, and who sent them.
  std::vector<std::pair<NodeId, Message>> take_left_alone() { return std::exchange(alone_, {}); }
  bool has_left_alone() const { return !alone_.empty(); }

 private:
  enum class Stage : std::uint8_t { reading, replied, left_alone };
  struct Get {
    SingleGet request;
    /// Of this node's copy.
    Hash128 digest;
    /// The owners that have the same object, this node first.
    ShortList<NodeId> answered;
    Stage stage = Stage::reading;
  };
  struct Question {
    NodeId owner;
    /// By their places in Flight::gets.
    std::vector<std::uint32_t> gets;
  };
  /// The table sends no reply for it, since each of its gets has its own.
  struct Flight : TrackedRequest {
    Flight(const NodeId& from, Instant until) : TrackedRequest({from, {}}, until), client(from) {}

    NodeId client;
    GetRequest terms;
    /// Every owner is asked, so that those behind are repaired.
    bool repairs = false;
    ObjectKind kind{};
    /// This node's index in the ring.
    std::uint16_t self = 0;
    std::size_t owner_count = 0;
    /// N of a slot's second group of owners, while it moves.
    int other_owner_count = 0;
    std::size_t required = 0;
    std::vector<Get> gets;
    /// Those that are not answered yet.
    std::vector<Question> questions;
  };
  using Flights = RequestTable<Flight>;

  /// Whether these terms can be met here, for any key.
  bool begin(const GetRequest& terms, Flight& flight) const;
  /// Adds the get and its questions to the flight. False when it must be read alone.
  bool add(Flight& flight, SingleGet& get);
  void leave_alone(Now now, const Flight& flight, Get& get);
  /// The owner has not answered, and will not.
  void give_up(Now now, Flights::iterator flight, const NodeId& owner, Outbox& out);
  static std::vector<Question>::iterator question_to(const NodeId& owner, Flight& flight);
  /// Replies to those gets for which R owners agree, and forgets the flight when it has ended.
  void advance(Now now, Flights::iterator flight, Outbox& out);
  void reply(Now now, Flight& flight, Outbox& out);
  void end_all(Now now, Flights::iterator flight);
  void erase(Flights::iterator flight);

  const Identity& identity_;
  const ClusterView& view_;
  ObjectTable& objects_;
  const ReapFence& fence_;
  const CoordinatorOptions& options_;
  OperationRunner& operations_;
  RequestIds ids_{Waiter::multi_get_coordinator};
  Flights in_flight_{TimerKind::multi_get_deadline};
  std::vector<std::pair<NodeId, Message>> alone_;
  std::size_t reading_count_ = 0;
  std::uint64_t answered_count_ = 0;
  /// Those of them that a client has also sent to the first owner, where they count.
  std::uint64_t replica_get_count_ = 0;
};

}  // namespace dynakv
