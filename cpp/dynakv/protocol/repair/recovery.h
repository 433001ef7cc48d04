// How a node gets back what it lost, in all slots after a wipe or in a few after damage: it pulls,
// from the other owners of its incomplete slots, every object that it owns there, and joins it
// (B31, I15, I20). A slot's copies count in R again as soon as that slot is complete.
// The other owners answer with their RecoverySource.
//
// A page holds objects in the order of ObjectCursor. One page of each peer is under way at a time,
// while the one before it is merged, a few records in each step. A long link has several *lanes*,
// each with a page of other slots. Few peers are pulled from at once, and one while clients use the
// node. Another datacenter is asked for a slot after the nearby owners have sent it. Hints are
// delivered meanwhile as always. A restart goes on with the slots that are still incomplete.
//
// A slot is complete when whole copies of max(N-W+1, R, majority) of its other owners were merged,
// or the copies of all others, whole or not: there is no more to get, and nodes that forgot
// together (a loss of power everywhere) must not wait for each other for ever. So the slot again
// has what W owners held, this node among them, and a read that counts this node meets each write
// that a bucket's W acknowledged. Writes that asked for a smaller W have no such promise.
//
// Owners hold the same, mostly. So a source leaves out the slots in which it has just what is here
// already, by the word of the Merkle trees. What one owner has sent, the others need not send
// again, and after a loss of power only what was lost travels. The sources take turns: each is
// asked for the next slots that no other one sends. So the objects come nearly in the order of the
// disk, and RocksDB need not sort them again.
//
// What cannot be read at the sender, or be merged here, holds up nothing behind it (B47). A source
// that lacks an object in this way is not whole there, and is asked again from time to time. While
// the disk refuses objects, pages come slowly, and only slots that need no space become complete.
//
// Invariant 1: pages that count were asked for after the loss: what a source sent is noted only for
// incomplete slots, and forgotten when they are complete. Invariant 2: a slot becomes complete in
// the same step as the last merge, or a later one. Invariant 3: while slots are incomplete and the
// node has a layout, a timer is armed.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/congestion_window.h"
#include "dynakv/protocol/machine/copy_pacer.h"
#include "dynakv/protocol/machine/foreground.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/machine/page_timeout.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/storage/store_scan.h"
#include "dynakv/protocol/strong/replica/voter_state.h"

namespace dynakv {

class Recovery final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& view;
    ObjectTable& objects;
    const MerkleTrees& trees;
    ReapFence& fence;
    const Foreground& foreground;
    const RecoveryOptions& options;
    const strong::VoterState& voter;
    CopyPacer& pacer;
  };
  explicit Recovery(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        objects_(needs.objects),
        trees_(needs.trees),
        fence_(needs.fence),
        foreground_(needs.foreground),
        options_(needs.options),
        voter_(needs.voter),
        pacer_(needs.pacer) {}

  /// Finds the sources anew, and begins with the first incomplete slot. For a start, and a new
  /// layout. Does nothing when no slot is incomplete, or there is no layout.
  void begin(Now now, Outbox& out);
  /// Begins when slots have become incomplete since, and anew in those that were lost once more.
  void follow(Now now, Outbox& out) {
    if (identity_.incomplete().has_lost()) forget_lost();
    if (identity_.is_amnesic() && sources_.empty()) begin(now, out);
  }

  /// The incomplete slots that this node is read for, without those that are on their way to it.
  SlotSet unreadable_slots() const;

  MachineInputs inputs() const override;
  Status start(Now now, Outbox& out) override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override {
    // Pages that were requested before a clear may hold objects of that bucket.
    if (news.has_new_places || news.begins_catch_up || !news.cleared.empty()) begin(now, out);
  }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, RecoveryPage page, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);

 private:
  /// Slots that one request asks for. It says of each what is here already: 10 KB.
  static constexpr std::size_t kSlotsAskedMax = 1024;

  /// What a source is asked for.
  struct Question {
    /// Zero: nothing is under way.
    RequestId id{};
    ObjectCursor from;
    SlotSet slots;
    /// Those of which it was told what is here.
    SlotSet known;
    /// Those that lost something since.
    SlotSet lost;
    Instant first_at;
    Instant at;
  };
  /// A page that came, and how much of it is merged.
  struct Arrived {
    Question question;
    RecoveryPage page;
    std::size_t lane = 0;
    std::size_t merged_count = 0;
    bool is_merged = true;
    /// Those with an object for which the disk had no space.
    SlotSet without_space;
  };
  /// A sequence of pages from one source.
  struct Lane {
    /// Where its last page ended, if that was within a slot: the next one goes on there.
    ObjectCursor from;
    Question question;
    /// As in Source, for the pages so far of the slot in which the next one to be merged begins.
    bool is_part_merged = true;
    bool is_part_whole = true;

    bool is_asked() const { return question.id != RequestId{}; }
  };
  /// One other owner.
  struct Source {
    /// The ids of its timers begin here.
    std::uint64_t timers = 0;
    bool is_nearby = true;
    /// It is asked only for these slots.
    SlotSet owned;
    std::vector<Lane> lanes;
    std::deque<Arrived> arrived;
    /// Incomplete slots of which everything that it had was merged, and those where it lacked
    /// nothing itself.
    SlotSet merged;
    SlotSet whole;
    /// Slots that it has sent since it rested. They are asked for again after the next rest.
    SlotSet tried;
    /// It sent what no object can be: to ask again would bring the same.
    bool is_spoilt = false;
    Instant not_before;
    /// When it had its last turn.
    Instant asked_at;
    PageTimeout timeout;
    /// As far as its last page tells.
    std::size_t slots_per_page = kSlotsAskedMax;
    std::size_t page_bytes = CongestionWindow::kBytesFirst;
    CongestionWindow window;

    /// The lane's page ends here.
    void note_end(Lane& lane, const ObjectCursor& next);
    bool is_over_long_link() const;
    std::size_t asked_count() const;
    /// Whether it may be asked for another page.
    bool has_room() const;
    /// Preferably one that has stopped within a wanted slot.
    Lane& idle_lane(const SlotSet& wanted);
    /// Null if no lane waits for this answer.
    Lane* lane_of(RequestId id);
  };

  void find_sources();
  /// What was merged in slots that lost something since must come again (invariant 1).
  void forget_lost();
  void arm(Now now, Outbox& out);
  /// Moves the end of a page that lies within one strong partition behind that partition, if
  /// SlotCopier is going to copy it.
  void skip_large_partition(const ObjectCursor& from, ObjectCursor& next) const;
  /// Asks for pages as far as the bounds allow.
  void fill(Now now, Outbox& out);
  /// Sources that could be asked now: who has waited longest is the first.
  std::vector<std::map<NodeId, Source>::iterator> waiting_sources(Now now);
  /// False if the source has nothing to send now.
  bool ask_next(Now now, const NodeId& id, Source& source, Outbox& out);
  void ask(Now now, const NodeId& id, Question& question, Outbox& out);
  /// The slots for which other datacenters may be asked.
  SlotSet finished_nearby(Now now) const;
  /// What is here already of these slots, and of the objects that the other node owns too.
  std::vector<SlotDigest> known_of(const NodeId& id, const SlotSet& slots) const;
  /// The slots that the source should send: first those of which nothing came yet, then those where
  /// it was not whole.
  SlotSet wanted_of(const Source& source) const;
  /// What to ask this source for now: the next slots that no other one sends or has sent, and what
  /// the others have sent, which it only needs to compare.
  SlotSet turn_of(Now now, const NodeId& id, const SlotSet& wanted) const;
  /// Merges the source's first page, a few records in each of the next steps.
  void begin_merging(Now now, Source& source, Outbox& out);
  void merge_some(Now now, Source& source, Outbox& out);
  /// The page is merged: returns the slots of which everything has come from the source.
  SlotSet take(const Arrived& arrived, Source& source) const;
  enum class Merged { yes, not_now, no_space, never };
  Merged merge(const RecoveryRecord& record);
  /// Notes which of these slots are complete now.
  void finish(Now now, const SlotSet& slots, Outbox& out);
  bool is_complete(Slot slot) const;
  /// Of some owners of a slot: how many there are, how many beside this node, and what came from
  /// how many of those.
  struct Asked {
    int owners = 0;
    int others = 0;
    int merged = 0;
    int whole = 0;
  };
  void add_owner(Slot slot, const NodeId& owner, Asked& asked) const;
  /// The same for the buckets with these properties, which this node owns there.
  bool is_complete(Slot slot, const BucketProperties& properties) const;

  Identity& identity_;
  const ClusterView& view_;
  ObjectTable& objects_;
  const MerkleTrees& trees_;
  ReapFence& fence_;
  const Foreground& foreground_;
  const RecoveryOptions& options_;
  const strong::VoterState& voter_;
  RequestIds ids_{Waiter::recovery};
  std::map<NodeId, Source> sources_;
  /// What was lost once more right after a recovery waits until then.
  Instant rest_until_;
  Instant begun_at_;
  /// When a source in this datacenter last sent something new.
  Instant nearby_progress_at_;
  CopyPacer& pacer_;
  std::uint64_t recovered_count_ = 0;
  std::uint64_t completed_count_ = 0;
};

}  // namespace dynakv
