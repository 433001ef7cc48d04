// The one shape of a node's machines: what comes in, in which order, and what goes out (DESIGN §3).
//
// NodeCore holds its machines in one list and routes by what each says of itself in inputs(): a
// timer by its kind, a request by its message type, a reply by the Waiter in its id. Everything
// else goes to all, in the order of the list: the start, connections that come and go, refusals.
//
// Invariant 1: a machine never calls another one, and knows nothing of NodeCore. It may read the
// state that others own; what it decides for others it keeps until NodeCore takes it (take_*).
// Invariant 2: effects go only to the Outbox, in the order in which they are to be done.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/machine/timer.h"
#include "dynakv/protocol/messages/request_id.h"
#include "dynakv/protocol/routing/route.h"

namespace dynakv {

/// Values by name; what several machines count under one name is added up.
using Counters = std::map<std::string, std::uint64_t>;

/// Keys by their context_scope().
using KeySet = std::set<std::uint64_t>;

/// What comes to one machine and to no other.
struct MachineInputs {
  std::vector<TimerKind> timers;
  /// Replies to what the machine asked.
  std::optional<Waiter> waiter;
  std::vector<BodyKind> requests;
  /// Clients' requests wait here: only then Machine::in_flight() is counted.
  bool keeps_requests = false;
};

/// A client's request that was admitted, and where it goes. The machine may move from both.
struct RoutedRequest {
  NodeId from;
  Message& message;
  Route& route;

  Origin origin() const { return {from, message.id}; }
};

/// What a machine has taken on and not finished.
struct MachineLoad {
  /// Clients' requests that wait for their reply here.
  std::size_t requests = 0;
  /// Of the values that are kept for requests, answered or not.
  std::size_t bytes = 0;
};

class ClusterView;
class NodeHealth;

/// The node has come to another layout.
struct LayoutNews {
  const ClusterView& view;
  /// Slots may have other owners than before.
  bool has_new_places = false;
  /// Some bucket may have another number of owners than before.
  bool has_new_copies = false;
  /// Members until now that have left the cluster for good.
  std::vector<NodeId> left;
  /// Both keyspaces of each bucket that was dropped or cleared. Their objects in memory must not be
  /// stored or sent.
  std::set<Bytes, std::less<>> cleared;
  /// Some bucket may have another N, R or W than before.
  bool has_new_quorums = false;
  /// This node must merge the other owners' replicas once more (quorum_changes.h).
  bool begins_catch_up = false;
};

class Machine {
 public:
  Machine() = default;
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;
  virtual ~Machine() = default;

  virtual MachineInputs inputs() const { return {}; }

  /// Once, before any other input; identity, actors and hints are there. Errors: corruption,
  /// storage.
  virtual Status start(Now, Outbox&) { return {}; }
  /// The peer's Hello was checked, and the connection is usable in both directions.
  virtual void handle_peer_up(Now, const Hello&, Outbox&) {}
  virtual void handle_peer_down(Now, const NodeId&, Outbox&) {}
  /// What is open begins again under the new layout: answers under another one do not count
  /// (docs/internals/layouts.md, rule 5).
  virtual void handle_new_layout(Now, const LayoutNews&, Outbox&) {}
  /// Another node refused this one's Hello, or took back its own.
  virtual void handle_refusal(Now, const Refusal&, Outbox&) {}
  /// A client's request, or one that another node passed on.
  virtual void handle_request(Now, RoutedRequest&&, Outbox&) {}
  virtual void handle_message(Now, const NodeId&, Message&&, Outbox&) {}
  virtual void handle_timer(Now, TimerId, Outbox&) {}
  /// The process ends with this step: ends what is under way, and stores what it still owes others.
  virtual void stop(Now, Outbox&) {}

  virtual MachineLoad in_flight() const { return {}; }
  /// Adds the keys of which the machine may still send or store an object that it read before.
  virtual void add_keys_in_flight(KeySet&) const {}
  /// Reports the nodes for which its oldest requests wait. Returns whether any request is pending.
  virtual bool report_waits(Instant, NodeHealth&) const { return false; }
  /// Nothing is under way that a process about to end should wait for.
  virtual bool is_settled() const { return in_flight().requests == 0; }
  /// Adds what the machine counted, each under its own name.
  virtual void add_to(Counters&) const {}
};

/// A message on its way into a machine.
struct Incoming {
  const NodeId& from;
  Message& message;
};

/// Gives a message to the overload of handle_message() that takes its type. A type for which there
/// is none is a reply that nobody waits for; it carries nothing to act on.
template <typename M>
void dispatch(M& machine, Now now, Incoming incoming, Outbox& out) {
  const Origin from{incoming.from, incoming.message.id};
  const auto offer = [&](auto* fields) {
    if constexpr (requires { machine.handle_message(now, from, std::move(*fields), out); }) {
      machine.handle_message(now, from, std::move(*fields), out);
    }
  };
  Body& body = incoming.message.body;
  switch (body.index()) {
#define DYNAKV_OFFER(type, ...) \
  case kKindOf<type>:           \
    return offer(static_cast<type*>(body.data()));
    DYNAKV_MESSAGES(DYNAKV_OFFER)  // NOLINT(bugprone-macro-parentheses)
#undef DYNAKV_OFFER
    default:
      return;
  }
}

}  // namespace dynakv
