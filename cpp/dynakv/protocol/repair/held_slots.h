// Which slots, of those that a node gave away, the present owners hold just as it does.
//
// A former owner may forget a copy when W owners have it (Handover). Nearly all of them do: they
// copied it while the slot moved. So it need not ask for each copy. It asks for whole slots, by the
// digests of its Merkle trees, and only where these differ for one copy after the other.
//
// Invariant 1: a slot is held when W owners of each group have said so of the same digest, under
// the present layout.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/messages/repair/handover_messages.h"
#include "dynakv/protocol/messages/request_id.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/routing/replication.h"
#include "dynakv/protocol/storage/merkle_trees.h"

namespace dynakv {

/// Whether a node with these trees has just these copies, and can surely read them.
bool has_copies(const MerkleTrees& trees, const SlotCopies& copies);

class HeldSlots {
 public:
  HeldSlots(const Identity& identity, const ClusterView& view, const MerkleTrees& trees,
            const HandoverOptions& options)
      : identity_(identity), view_(view), trees_(trees), options_(options) {}

  /// Begins with the first slot. `n_min` is the smallest N of any bucket.
  void begin(int n_min);
  /// Asks for the next slots, unless an answer is awaited.
  void ask(Now now, RequestIds& ids, Outbox& out);
  /// Both return false when the answer was not awaited.
  bool handle_reply(const Origin& from, const HandoverReply& reply);
  bool handle_error(const Origin& from) { return handle_reply(from, {}); }
  void handle_peer_down(const NodeId& peer);

  /// Those that were found and are still to be forgotten.
  std::deque<SlotCopies>& found() { return found_; }
  /// There is nothing to do before an answer comes.
  bool is_waiting() const { return found_.empty() && !asked_.empty(); }
  /// Every slot had its turn.
  bool is_done() const { return found_.empty() && asked_.empty() && next_ == kSlotCount; }

 private:
  /// What was asked, and who holds it.
  struct Question {
    SlotCopies copies;
    Replication holders;
  };

  /// Adds the node's copies in this slot that it does not own.
  void add(Slot slot, std::set<NodeId>& owners);
  /// Of the buckets with this N, the largest W.
  int required(int n) const;
  void note(const NodeId& from, const std::vector<std::uint16_t>& held);
  /// Ends the questions when all are decided.
  void decide();

  const Identity& identity_;
  const ClusterView& view_;
  const MerkleTrees& trees_;
  const HandoverOptions& options_;
  int n_min_ = 0;
  std::uint32_t next_ = kSlotCount;
  std::vector<Question> asked_;
  RequestId request_{};
  Instant sent_at_;
  std::deque<SlotCopies> found_;
};

}  // namespace dynakv
