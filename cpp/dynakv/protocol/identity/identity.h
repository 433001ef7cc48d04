// Who this node is, and what proves that its data directory still holds its whole past.
//
// Identity is the node id, made when the directory was formatted. A directory can lose its past
// without noticing: power loss, a restored backup, a copy, a truncated log. So each start compares
// the evidence of the last one, and asks every member how far it has seen this node get. Each step
// that changes anything has a number, stored with the step's data, carried by every message that
// depends on it, and remembered by whoever stored something because of it. A run is named by a
// random number, and the node remembers where its earlier runs ended: whoever hears of a step of
// its own that its memory does not contain was rolled back (B6, I4). Steps alone would not do: a
// restored node goes on counting, and soon counts past what it lost.
//
// A directory that forgot data it had acknowledged is *amnesic*: its slots are incomplete, until
// Recovery has merged enough of the other owners' copies (IncompleteSlots, I15).
//
// This takes the place of one counter per slot and actor at every replica (DESIGN §4): the same
// proof from one number per node.
//
// Invariant 1: the step only grows, and is stored with each step's data. Invariant 2: the
// incarnation grows with each start and never comes from a clock (B39).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/base/result.h"
#include "dynakv/protocol/config/node_core_options.h"
#include "dynakv/protocol/identity/peer_runs.h"
#include "dynakv/protocol/identity/start_evidence.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// Earlier runs that are remembered. A peer's word about a run before them is not checked: a backup
/// so old still shows in the word of anyone who has heard of a later run.
inline constexpr std::size_t kRunCountMax = 256;
/// By how much an identity that is taken over goes beyond its last known incarnation: more often
/// than this the old directory is not started unseen, and so it never catches up.
inline constexpr std::uint64_t kTakeoverLeap = 1024;

/// The name in the record under kIdentityKey. Errors: corruption.
Result<std::string> name_in_identity(BytesView record);

class Identity {
 public:
  explicit Identity(Store& store) : store_(store), peers_(store), incomplete_(store) {}

  /// Formats an empty store (drawing the node id from `random`) or takes up a used one, and counts
  /// this start. Errors: invalid_argument (the store is another node's), corruption, storage.
  Result<PastLoss> start(const NodeCoreOptions& options, const StartEvidence& evidence,
                         Random& random);

#ifdef DYNAKV_CANARIES
  /// The planted bug of B39.
  void take_incarnation_from(WallTime wall) {
    incarnation_ = static_cast<std::uint64_t>(wall.milliseconds);
    save();
  }
#endif

  /// Notes a clean stop in the pending batch.
  void stop();

  /// Makes the previous release refuse this directory, from the pending batch on.
  void raise_format() {
    if (!std::exchange(is_format_raised_, true)) save();
  }

  /// True when a peer has seen this node at a step that the node itself does not remember. The
  /// answer is given once for each such memory: it is taken into the node's own.
  bool was_rolled_back(const std::vector<Progress>& seen_by_peer);

  /// Others know this node in a later life than it remembers: it was rolled back. Goes on behind
  /// it.
  void go_beyond(std::uint64_t incarnation);

  /// Goes on under another id, of which lives up to `known_incarnation` are known: amnesic, and
  /// behind all those lives. REQUIRES: this directory never had a layout.
  void take_over(const NodeId& id, std::uint64_t known_incarnation);

  /// Data that was acknowledged is lost. False when it was lost before an amnesia that began in
  /// this run: nothing new.
  bool become_amnesic();
  /// Lacks something in some slot, or catches up there.
  bool is_amnesic() const { return !incomplete_.is_empty(); }
  /// Amnesic, copying the slots of a strong bucket, or listing slots for a feed.
  bool is_recovering() const { return is_amnesic() || has_strong_backlog_ || has_feed_backlog_; }
  bool has_feed_backlog() const { return has_feed_backlog_; }
  void set_feed_backlog(bool has_any) { has_feed_backlog_ = has_any; }
  /// In this run, the node has lost acknowledged data or taken over an identity.
  bool has_lost_past() const { return amnesia_is_of_this_run_ || (is_new_ && directory_ != id_); }
  void set_strong_backlog(bool has_any) { has_strong_backlog_ = has_any; }
  IncompleteSlots& incomplete() { return incomplete_; }
  const IncompleteSlots& incomplete() const { return incomplete_; }
  /// Every member that could be heard has said how far it has seen this node get.
  void set_past_checked() { is_past_checked_ = true; }
  bool is_past_checked() const { return is_past_checked_; }
  /// Whether events may be made: under the actors of earlier starts, or because those were retired.
  void set_past_proven() { is_past_proven_ = true; }
  bool is_past_proven() const { return is_past_proven_; }
  bool may_make_events() const { return is_past_proven_ && !failure_; }
  /// Whether a life of this id in another directory ends this one: that directory took the identity
  /// over later. If this one did so too, from nodes that had not heard of that life yet, the two
  /// are less than a leap apart; then whoever hears of the other goes on behind it.
  /// A life in memory does not end one on disk (volatile_directory.h).
  bool is_ended_by(std::uint64_t incarnation_elsewhere, const NodeId& directory_elsewhere) const;
  /// The identity lives on in another directory: this one must not be used any more.
  void note_superseded();
  /// The cluster goes on without this node, which has given away all that it held.
  void note_left();
  /// The directory is a backup from before tombstones were reaped: it may hold what was deleted
  /// since, and nobody could tell any more.
  void note_outdated();
  bool is_outdated() const { return is_outdated_; }
  const std::optional<Error>& failure() const { return failure_; }
  /// Whether this node's copies of the slot may count in R.
  bool copy_counts(Slot slot) const { return counts(!incomplete_.contains(slot)); }
  /// The same for one bucket's copies, which may count although another bucket's do not.
  bool copy_counts(BytesView keyspace, Slot slot) const {
    return copy_counts(slot) || spared_copy_counts(keyspace, slot);
  }
  bool all_copies_count() const { return counts(!incomplete_.lacks_any()); }

  /// The step that is under way, which is then counted also without changes.
  Progress promise_step();
  PeerRuns& peers() { return peers_; }
  const PeerRuns& peers() const { return peers_; }

  Progress progress() const { return {incarnation_, run_, step_}; }
  /// The run that used the directory before this one; 0 if there was none.
  std::uint64_t previous_run() const { return previous_run_; }
  /// The step that is under way. REQUIRES of a sender of it: the step changes something.
  Progress current_step() const { return {incarnation_, run_, step_ + 1}; }

  bool must_count_step() const {
    return must_count_step_ || peers_.has_unsaved() || incomplete_.has_unsaved();
  }
  /// Counts the step when it has changes. Every step that needs a sync ends with it.
  void end_step(bool has_changes);

  const NodeId& id() const { return id_; }
  /// Drawn at the directory's format; differs from the id after a takeover.
  const NodeId& directory() const { return directory_; }
  std::uint64_t incarnation() const { return incarnation_; }
  /// What it said in earlier incarnations when layouts were chosen may be forgotten.
  std::uint64_t votes_since() const { return votes_since_; }
  /// votes_since() rose in this run only because steps that did not wait for a sync were lost with
  /// the power. Votes are always synced.
  bool has_lost_only_unsynced() const { return has_lost_only_unsynced_; }
  /// The directory is not where it was at the last start, so it may be a restored copy.
  bool was_moved() const { return was_moved_; }
  /// The store had no layout at this start, and so no data: it is new, or reached no peer before.
  bool is_new() const { return is_new_; }

 private:
  using RunKey = std::pair<std::uint64_t, std::uint64_t>;  // incarnation, run

  /// What a run sends before its step is synced. The numbers are stored; older releases read
  /// `writes` as `nothing`.
  enum class Unsynced : std::uint8_t { everything = 0, nothing = 1, writes = 2 };

  static Unsynced unsynced_of(const NodeCoreOptions& options);
  bool spared_copy_counts(BytesView keyspace, Slot slot) const;
  bool counts(bool is_complete) const;
  Status load(const std::string& name, BytesView record);
  Status load_progress();
  void remember_run(const Progress& end);
  bool remembers(const Progress& seen) const;
  void save();

  Store& store_;
  NodeId id_;
  std::string name_;
  StartEvidence evidence_;
  std::uint64_t incarnation_ = 0;
  std::uint64_t run_ = 0;
  std::uint64_t previous_run_ = 0;
  std::uint64_t step_ = 0;
  bool stopped_cleanly_ = false;
  Unsynced unsynced_ = Unsynced::nothing;
  bool is_new_ = false;
  bool has_feed_backlog_ = false;
  bool is_format_raised_ = false;
  bool amnesia_is_of_this_run_ = false;
  bool is_past_checked_ = false;
  bool is_past_proven_ = false;
  bool must_count_step_ = false;
  NodeId directory_;
  /// Lives up to this incarnation were another directory's: what they did is forgotten for good.
  std::uint64_t forgotten_until_ = 0;
  std::uint64_t votes_since_ = 0;
  /// Where earlier runs ended: their last steps.
  std::map<RunKey, std::uint64_t> runs_;
  PeerRuns peers_;
  IncompleteSlots incomplete_;
  std::optional<Error> failure_;
  bool is_outdated_ = false;
  bool has_strong_backlog_ = false;
  bool was_moved_ = false;
  /// The last run may have told peers of steps that it then lost with the power.
  bool may_have_lost_unsynced_ = false;
  bool has_lost_only_unsynced_ = false;
};

}  // namespace dynakv
