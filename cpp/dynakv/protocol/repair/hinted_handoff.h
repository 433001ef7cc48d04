// Brings hints home: sends each hint to its owner when the owner is back, and forgets it once the
// owner has acknowledged it durably (Dynamo §4.6, DESIGN §7).
//
// The owner sets the pace: a bounded window of hints is on its way, and each answer lets the next
// one go. A hint without an answer is sent again; joins make that harmless. An owner that takes
// longer is given twice the time, so that it gets its hints however slow it is and is not flooded.
//
// The window grows with the link's round trip. An owner in another datacenter relays an object to
// the other owners there that lack it, so that it crosses the link once.
//
// A hint that the owner refuses waits by itself, longer each time, and the others go on (B47). Only
// an owner that refuses a whole window of new ones, one after the other, is left alone for a while.
//
// Invariant 1: a hint is erased only after its owner's durable acknowledgement, or when the copy
// that it stands for is damaged and nobody has another, and only if it did not change meanwhile
// (B26). Invariant 2: while hints are kept, a timer is armed: delivery goes on without any reads or
// writes (B23). Without hints no timer is armed (I19). Invariant 3: only one answer is awaited for
// a hint, since a second one could erase a new hint of the same key.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/machine/page_timeout.h"
#include "dynakv/protocol/machine/send_windows.h"
#include "dynakv/protocol/repair/hint_sweeper.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class HintedHandoff final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& view;
    HintTable& hints;
    ObjectTable& objects;
    ReapFence& fence;
    const HintOptions& options;
    SendWindows& windows;
    const ExpiryRule& expiry;
  };
  explicit HintedHandoff(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        hints_(needs.hints),
        objects_(needs.objects),
        fence_(needs.fence),
        options_(needs.options),
        windows_(needs.windows),
        sweeper_(needs.hints, needs.expiry, needs.options) {}

  /// Makes sure that the hints that are kept now are delivered in time.
  void arm(Now now, Outbox& out) {
    if (!is_armed_ && !hints_.totals().empty()) set_timer(now, out);
  }

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::hinted_handoff}, .waiter = Waiter::hinted_handoff};
  }
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_peer_down(Now, const NodeId& peer, Outbox&) override { deliveries_.erase(peer); }
  /// What was refused under the old layout need not wait under the new one.
  void handle_new_layout(Now, const LayoutNews&, Outbox&) override {
    deliveries_.clear();
    away_at_.clear();
  }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, const ReplicaPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

 private:
  void set_timer(Now now, Outbox& out);

  struct Refusal {
    Duration pause;
    Instant until;
  };
  struct Relayed {
    Hint hint;
    NodeId relay;
    /// At the last timer, it was not on its way to the relay any more.
    bool is_overdue = false;
  };
  /// To one owner, in passes over its hints.
  struct Delivery {
    /// Where the pass goes on.
    Bytes next;
    bool is_at_end = true;
    std::map<RequestId, Hint> in_flight;
    /// Those that travel with another owner's hints. They belong to no pass.
    std::map<RequestId, Relayed> relayed;
    /// The store keys of both.
    std::set<Bytes> awaited;
    /// By store key; a hint beyond the bound is tried again with the next pass.
    std::map<Bytes, Refusal> refused;
    /// How many hints were refused for the first time since the last acknowledgement.
    std::size_t refused_in_a_row = 0;
    /// Whether a hint was answered: in this pass, and since the timer last fired.
    bool is_answered = false;
    bool has_moved = false;
    /// How long the owner may go without answering for a hint that is on its way, and until when.
    PageTimeout timeout;
    Instant patient_until;

    /// The hint is neither on its way, nor waiting after a refusal.
    bool is_due(Instant now, const Bytes& hint) const;
    /// The hint whose answer has come; nothing when it is not waited for.
    std::optional<Hint> take_answered(RequestId id);
  };

  /// Begins a pass.
  void begin(Now now, const NodeId& owner, Delivery& delivery, Outbox& out);
  /// Sends up to `count` hints, as far as the window allows.
  void fill(Now now, const NodeId& owner, std::size_t count, Outbox& out);
  bool has_room(Instant now, const NodeId& owner, const Delivery& delivery);
  /// False if the hint has no object that could be sent. One that is withheld from a full disk
  /// counts as sent.
  bool send(Now now, const NodeId& owner, Hint hint, Outbox& out);
  /// Finds the owners to which this message can be relayed, and awaits their answers.
  std::vector<NodeId> add_relayed(Instant now, const Origin& message, const KeyRef& key);
  void expire_relayed(Instant now, Delivery& delivery) const;
  /// The owner has just returned, and the others in its datacenter may be about to.
  bool awaits_datacenter(Instant now, const NodeId& owner) const;
  /// For a hint that came under an older reap epoch than the owner's. It does not wait: the rounds
  /// may follow each other faster than hints are tried again. False when it cannot be read.
  bool send_again(Now now, const NodeId& owner, const Hint& hint, Outbox& out);
  void note_refusal(Now now, Delivery& delivery, const Bytes& hint);
  /// Whether a pass would find a hint that does not wait.
  bool has_due(Now now, const NodeId& owner, const Delivery& delivery) const;
  void finish_if_done(const NodeId& owner);

  Identity& identity_;
  const ClusterView& view_;
  HintTable& hints_;
  ObjectTable& objects_;
  ReapFence& fence_;
  const HintOptions& options_;
  SendWindows& windows_;
  HintSweeper sweeper_;
  RequestIds ids_{Waiter::hinted_handoff};
  std::map<NodeId, Delivery> deliveries_;
  /// When each distant owner was last found unusable.
  std::map<NodeId, Instant> away_at_;
  bool is_armed_ = false;
  std::uint64_t delivered_count_ = 0;
};

}  // namespace dynakv
