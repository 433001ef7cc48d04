// Decides which nodes one get asks, and asks them (Dynamo §4.5, §4.6).
//
// The coordinator reads its own replica in full. The other owners send digests, and their objects
// only if those differ. For an owner that is down, unresponsive or incomplete, a sloppy read asks a
// fallback for its hints. A read that repairs nothing asks R owners, and keeps the rest in reserve.
// From other datacenters, each distinct object is fetched once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/short_list.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/long_links.h"
#include "dynakv/protocol/machine/outbox.h"
#include "dynakv/protocol/requests/reads/pending_read.h"
#include "dynakv/protocol/routing/reachability.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

class ReadFanOut {
 public:
  /// Shared by all reads of one coordinator.
  struct Shared {
    const Identity& identity;
    const Reachability& peers;
    ObjectTable& objects;
    HintTable& hints;
    const LongLinks& links;

    /// This node's replica if it is cached, counts towards R and needs no conversion; else null.
    RecentObject* plain_replica(const KeyRef& key, const Route& route, ReadNeed need) const;
  };

  /// REQUIRES: `shared` outlives this object.
  explicit ReadFanOut(const Shared& shared) : shared_(&shared) {}

  /// Reads this node's replica, or its hints if it is no owner, and chooses the reserve.
  void prepare(Now now, PendingRead& read);
  /// Asks the other owners except the reserve, and fallbacks for those that are down.
  void ask_owners(Now now, PendingRead& read, Outbox& out);
  /// REQUIRES: the sender counts towards R.
  void add_reply(Now now, PendingRead& read, const NodeId& from, ReplicaGetReply&& reply,
                 Outbox& out);

  bool has_deferred() const { return !deferred_.empty(); }
  /// Asks distant owners for the objects that no other owner is sending. Call it after each answer.
  void fetch_deferred(Now now, const PendingRead& read, Outbox& out);

  bool has_reserve() const { return !reserve_.empty(); }
  bool needs_reserve(const PendingRead& read) const {
    return has_reserve() && read.answers.lacks_without(reserve_.size());
  }
  void ask_reserve(Now now, PendingRead& read, Outbox& out);

  /// Asks the next fallback, if the read is sloppy and lacks its quorum. Call it before the failure
  /// of the node that it replaces is counted, so that the quorum stays in reach.
  void ask_fallback(Now now, PendingRead& read, Outbox& out);
  /// Does so for the nodes that have not answered: all, or only the stalled ones. Their late
  /// answers still count.
  void time_out(Now now, PendingRead& read, bool only_stalled, Outbox& out);
  /// Every node that was asked has answered or timed out.
  bool is_exhausted(const PendingRead& read) const;
  void note_quorum_met() { has_quorum_ = true; }

 private:
  const NodeId& self() const { return shared_->identity.id(); }
  /// Returns whether the owners' digests can be compared with what it has read.
  bool read_local(Now now, PendingRead& read);
  /// Another owner has been asked for the same object, and is on time or making progress.
  bool is_on_its_way(Instant now, const PendingRead& read, const NodeId& owner) const;
  void choose_reserve(const PendingRead& read);
  /// Asks the other owners of a moving slot whether they have what the reply will show.
  void ask_other_group(const PendingRead& read, Outbox& out);

  const Shared* shared_;
  ShortList<NodeId> reserve_;
  /// Distant owners whose digests differ, and that have not been asked for their objects.
  std::vector<NodeId> deferred_;
  /// A bit for each node that has timed out, by its index in the tally.
  std::uint64_t timed_out_ = 0;
  /// How many of the route's fallbacks have been tried.
  std::size_t fallbacks_used_ = 0;
  bool wants_digests_ = false;
  bool has_quorum_ = false;
};

}  // namespace dynakv
