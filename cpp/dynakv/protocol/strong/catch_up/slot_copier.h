// Works off the backlogs of VoterState: copies slots of strong buckets from their other owners.
//
// Recovery fetches most of the records first, but its rule for completion does not preserve votes.
// Here a slot is complete only after it was merged, under one layout, from enough complete owners
// to intersect every majority. Slots whose Merkle trees already agree need only their marks.
// Without such owners the slot stays incomplete, until an operator accepts the loss.
//
// A *cycle* asks each source once for the slots of one bucket. The buckets take turns.
//
// The Merkle trees of a busy partition never match, so each source would send all of it. Recovery
// and this class therefore skip a partition that fills a whole page. The node catches up from one
// source instead, at `recovery_rate_max`, and completes the slot only when it is whole at each
// source's applied stamp. After an accepted loss, it still merges all sources. A copy continues
// under the next layout only if that changes no owners and clears no bucket.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "dynakv/protocol/machine/page_timeout.h"
#include "dynakv/protocol/storage/merkle_trees.h"
#include "dynakv/protocol/strong/acceptor/acceptor.h"

namespace dynakv::strong {

class SlotCopier final : public Machine {
 public:
  SlotCopier(const Shared& shared, const MerkleTrees& trees) : shared_(shared), trees_(trees) {}

  /// Arms the timer while there is a backlog. Ends each step.
  void flush(Now now, Outbox& out);

  MachineInputs inputs() const override {
    return {.timers = {TimerKind::slot_copier}, .waiter = Waiter::slot_copier};
  }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  void add_to(Counters& counters) const override;

 private:
  struct Source {
    SlotSet left;
    /// Merged, and of those the ones in which the source was complete.
    SlotSet merged;
    SlotSet complete;
    /// The present request, and what its pages have shown so far.
    SlotSet asked;
    SlotSet incomplete;
    Bytes from;
    /// Of the partition in which the last page ended.
    std::optional<AppliedMark> open_mark;
    RequestId id{};
    Instant asked_at;
    PageTimeout timeout;
  };
  struct Cycle {
    Bytes bucket;
    std::uint64_t revision = 0;
    bool accepts_loss = false;
    std::map<NodeId, Source> sources;
  };

  void begin_cycle(Now now, Outbox& out);
  /// Sends the next requests, and ends the cycle if there are none.
  void fill(Now now, Outbox& out);
  void ask(Now now, const NodeId& node, Source& source, bool follows_epoch, Outbox& out);
  void take_marks(const StrongPage& page, Source& source);
  /// Where the next page begins. The rest of a large partition is left to PartitionCopier, which
  /// needs only one source however fast it changes.
  Bytes next_start(const StrongPage& page, Source& source);
  /// Completes those of the slots that have been merged from enough sources.
  void finish(const SlotSet& slots, Outbox& out);
  enum class Progress : std::uint8_t { pending, blocked, copied };
  Progress progress_of(Slot slot) const;

  const Shared& shared_;
  const MerkleTrees& trees_;
  RequestIds ids_{Waiter::slot_copier};
  Cycle cycle_;
  /// The ballot to which sources must raise their promise; zero for none. It is chosen once for
  /// each revision of the voter's state, since a higher one in each cycle would depose every
  /// proposer.
  std::map<Slot, Stamp> fences_;
  /// By bucket, the slots that were copied under this revision, and wait only for OwedEffects.
  std::map<Bytes, SlotSet> copied_;
  /// Likewise those for which the reachable owners did not suffice.
  std::map<Bytes, SlotSet> blocked_;
  Instant next_cycle_at_;
  bool is_armed_ = false;
};

}  // namespace dynakv::strong
