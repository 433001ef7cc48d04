// Anti-entropy: owners compare their Merkle trees all the time, and send each other what differs
// (Dynamo §4.7, DESIGN §7). So what no hint and no read brings home comes home all the same.
//
// Of two owners, one begins (begins_with()). Each second it visits the owner that waited longest:
//
//   TreeRequest   128 digests over the whole ring          equal: done, at a cost of 1 KB
//                 those of the slots that may differ
//                 those of the leaves in them
//   (a while passes, and the leaves are compared again: what stands is no write on its way)
//   LeafRequest   marks of all objects in some leaves      -> objects, and marks of those wanted
//   ReplicaPut    what the other one lacks, or the join
//
// A collection lies in one leaf, however large it is. Such a leaf is walked in parts of consecutive
// keys: each part is compared by one digest, and only a part that differs by its marks.
//
// The traffic follows the difference, not the data. The answering node keeps no state.
//
// A node whose trees are still being read takes no part, nor one to which a recovery still brings
// something: that costs less. One whose recovery cannot go on, because owners are away, does.
//
// Invariant 1: objects are only joined, never overwritten. Invariant 2: between equal owners no
// object is sent (I19). Invariant 3: while the node has a layout with other owners, a timer is
// armed.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/foreground.h"
#include "dynakv/protocol/machine/long_links.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/machine/page_timeout.h"
#include "dynakv/protocol/messages/repair/tree_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class AntiEntropy final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& view;
    MerkleTrees& trees;
    ObjectTable& objects;
    const ReapFence& fence;
    const Foreground& foreground;
    const AntiEntropyOptions& options;
    const LongLinks& links;
  };
  explicit AntiEntropy(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        trees_(needs.trees),
        objects_(needs.objects),
        fence_(needs.fence),
        foreground_(needs.foreground),
        options_(needs.options),
        links_(needs.links) {}

  /// Finds the other owners, and reads the trees from the objects if that was not done yet. For a
  /// start, and a new layout.
  void begin(Now now, Outbox& out);
  /// How long ago the trees of the two nodes were last found equal; nothing when they were not in
  /// this run. Nodes that share nothing are always equal.
  std::optional<Duration> equal_ago(Now now, const NodeId& other) const;

  MachineInputs inputs() const override;
  Status start(Now now, Outbox& out) override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override {
    if (news.has_new_places || !news.cleared.empty()) begin(now, out);
  }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

  /// What another owner asks.
  void handle_message(Now now, const Origin& from, const TreeRequest& request, Outbox& out);
  void handle_message(Now now, const Origin& from, const LeafRequest& request, Outbox& out);
  /// What this node asked.
  void handle_message(Now now, const Origin& from, const TreeReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const LeafPage& page, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaPutReply& reply, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

 private:
  /// A leaf that differed, and its digests then.
  struct Difference {
    std::uint64_t mine = 0;
    std::uint64_t theirs = 0;
    Instant since;
    Instant first_seen;
  };
  /// An owner that this node visits.
  struct Neighbour {
    Instant due;
    PageTimeout timeout;
    std::map<TokenRange, Difference> differences;
    /// Where interrupted walks over large leaves resume, so that their ends are reached too.
    std::map<TokenRange, Bytes> walked;
    /// Until then, a large leaf that keeps changing is not walked again.
    std::map<TokenRange, Instant> next_walks;
  };
  enum class Stage : std::uint8_t { groups, slots, leaves, objects };
  using ObjectName = std::pair<Bytes, Bytes>;
  struct Visit {
    NodeId to;
    Stage stage = Stage::groups;
    /// The request under way; zero while only pushed objects are waited for.
    RequestId asked{};
    Instant heard_at;
    bool has_met_full_disk = false;
    /// Leaves to be repaired, and those that are being repaired now.
    std::vector<TokenRange> leaves;
    std::vector<TokenRange> batch;
    std::map<ObjectMark, ObjectName> names;
    std::set<RequestId> pushed;
    std::size_t pushed_bytes = 0;
    /// The batch is asked for again: not everything went at once.
    bool is_unfinished = false;
    bool is_refused = false;
    /// Leaves with too many items for one request. They are repaired last, the first one now.
    std::set<TokenRange> large;
    /// The part of that leaf that is being compared; `first` is empty before the walk.
    LeafPart part;
  };

  /// Goes on with crowded trees, and comes back as long as there are any.
  void grow_trees(Now now, Outbox& out);
  bool may_take_part(Now now) const;
  /// Repairs would use a long link for objects that are on their way, or would be refused.
  bool spares_link(Now now, const NodeId& other) const {
    return view_.is_distant(other) &&
           (links_.pauses_anti_entropy(now.steady) || view_.is_full(other));
  }
  /// How long a difference from the visited owner must stand, at least and in this slot.
  Duration confirm_time() const;
  Duration confirm_time(Slot slot) const;
  /// Whether this node visits that one, and not the other way round.
  bool begins_with(const NodeId& other) const;
  SharedObjects shared_with(const NodeId& other) const {
    return SharedObjects(view_, identity_.id(), other);
  }
  void visit_next(Now now, Outbox& out);
  void end_visit(Now now, Duration pause);
  void give_up_silent_visit(Now now);
  /// Sends the digests of the parts of these ranges.
  void compare(Now now, Stage stage, const std::vector<TokenRange>& ranges, Outbox& out);
  /// Adds those parts of `parts` that differ here.
  void add_differing(const RangeParts& parts, const SharedObjects& shared, TreeReply& reply) const;
  /// Of the leaves that differ, those that have differed in the same way for long enough.
  std::vector<TokenRange> confirmed(Now now, const std::vector<RangeDigest>& differing);
  /// Goes on with the leaves of the visit.
  void repair(Now now, Outbox& out);
  /// Adds the leaf's marks to the request, or sets the leaf aside as large.
  void add_leaf(Now now, TokenRange leaf, LeafRequest& request);
  /// Compares the next part of a large leaf by its digest, or ends the visit.
  void walk_large_leaves(Now now, Outbox& out);
  void finish_part(Now now, Outbox& out);
  /// Compares the part that begins at `first`, by its digest or by its marks.
  void compare_part(Now now, Bytes first, bool is_summary, Outbox& out);
  /// Whether this node's objects in the request's part have its digest.
  bool has_same_part(const LeafRequest& request, const SharedObjects& shared) const;
  void ask(Now now, LeafRequest request, Outbox& out);
  void push(const ObjectName& name, Bytes object, Outbox& out);
  /// Another owner differs in a slot of which something cannot be read here, and may have that.
  void fetch_unreadable(Now now, Slot slot);
  /// The visit, when it waits for this answer.
  Visit* visit_for(const Origin& from);
  void note_pushed(Now now, Outbox& out);

  Identity& identity_;
  const ClusterView& view_;
  MerkleTrees& trees_;
  ObjectTable& objects_;
  const ReapFence& fence_;
  const Foreground& foreground_;
  const AntiEntropyOptions& options_;
  const LongLinks& links_;
  RequestIds ids_{Waiter::anti_entropy};
  /// All nodes that own something together with this one, in order, and those that it visits.
  std::vector<NodeId> sharing_;
  std::map<NodeId, Neighbour> neighbours_;
  std::map<NodeId, Instant> equal_at_;
  /// When slots were last given to Recovery because of damage.
  struct Fetch {
    Instant at;
    Duration pause;
  };
  std::map<Slot, Fetch> fetches_;
  std::optional<Visit> visit_;
  std::uint64_t compared_count_ = 0;
  std::uint64_t wrong_tree_count_ = 0;
  std::uint64_t received_count_ = 0;
  std::uint64_t sent_count_ = 0;
};

}  // namespace dynakv
