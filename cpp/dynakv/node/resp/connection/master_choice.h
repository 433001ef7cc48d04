// Chooses the master that this node names as a Sentinel, and announces each change.
//
// Any node serves any command, so a disagreement only makes clients reconnect, and no election is
// needed. The nodes of a datacenter ask the same candidates in the same order, and name the first
// that can serve everything. For a candidate that a node cannot reach, it asks *witnesses*: other
// candidates, which say whom they have reached themselves.
//
// One such *poll* runs at a time, and all waiting SENTINEL commands share it. A node also polls
// regularly while it has Sentinel clients or is a witness.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/base/byte_io.h"
#include "dynakv/node/frontend/task.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv::resp {

struct Server;

class MasterChoice {
 public:
  explicit MasterChoice(Server& server) : server_(server) {}

  /// The master's address; nothing if this node knows of no node that may serve.
  Task<std::optional<std::string>> name();

  /// Call in every turn, and by next_timer().
  void follow();
  Instant next_timer() const;
  void begin_stop() { is_stopping_ = true; }

  /// The answers to PeerRequest::own_offer and PeerRequest::witnessed_offer.
  Bytes answer_as_candidate() const { return own_offer().encode(); }
  Bytes answer_as_witness();

 private:
  /// offer := id:2*u64 served:varint is_fit:u8 address:byte*
  struct Offer {
    NodeId node;
    /// The number of databases.
    std::size_t served = 0;
    /// It is ready and healthy.
    bool is_fit = false;
    std::string address;

    std::size_t rank() const { return 2 * served + (is_fit ? 1 : 0); }
    Bytes encode() const;
    static std::optional<Offer> decode(BytesView bytes);
  };
  /// What this node has found out itself.
  struct Survey {
    Offer best;
    /// The candidates before `best` that it could not ask, in their order.
    std::vector<NodeId> unreached;
  };

  const NodeCore& core() const;
  Now now() const;
  Offer own_offer() const;
  std::vector<NodeId> candidates() const;
  bool can_ask(const NodeId& node) const;
  Task<std::optional<Offer>> ask(NodeId node, Bytes request);
  Task<Survey> survey();
  /// The other members with a Redis port, those of this datacenter first.
  std::vector<NodeId> witnesses() const;
  Task<std::optional<Offer>> ask_witness(NodeId witness);
  /// Nothing if no node answers although some seem alive, so that the fault is probably here.
  Task<std::optional<Offer>> agreed_offer();
  /// `best`, unless a node anywhere serves more databases.
  Task<Offer> improve(Offer best);
  /// Otherwise this node is cut off, and the nodes that it cannot reach may serve more.
  bool is_conclusive(const Offer& best) const;
  std::optional<std::string> guess(const Offer& best) const;
  bool has_clients() const;
  void start_poll(bool is_for_clients);
  Task<> poll(bool is_for_clients);
  void announce(const std::string& address);

  Server& server_;
  /// Nodes that have left a call unanswered are not asked until then.
  std::map<NodeId, Instant> silent_until_;
  /// The result of the last survey, and until when it may be passed on.
  Offer surveyed_;
  Instant surveyed_until_;
  Instant witness_until_;
  /// SENTINEL commands count as clients until then.
  Instant asked_until_;
  /// The last choice and the last conclusive one. Both are forgotten while there are no clients.
  std::optional<Offer> chosen_;
  std::string named_;
  std::size_t choice_count_ = 0;
  /// A client has been told a guess since then.
  bool has_guessed_ = false;
  bool is_stopping_ = false;
  bool is_polling_ = false;
  Instant polls_at_;
  Task<> poll_;
};

}  // namespace dynakv::resp
