// Where the copies of one write are: at its owners, and at fallbacks that stand in for owners which
// are down or silent (Dynamo §4.6). The pure half of a quorum write: W of each group of owners must
// hold it. A stand-in counts in the groups of the owner that it stands in for.
//
// Invariant 1: a physical node counts once (I9, B33): it holds its own copy or one owner's hint.
// Invariant 2: hints count towards W only in a sloppy quorum.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/short_list.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/bucket/joint_quorum.h"
#include "dynakv/domain/bucket/quorum.h"
#include "dynakv/protocol/messages/client/stand_in.h"

namespace dynakv {

class Replication {
 public:
  /// Of no owner, until there is something to count.
  Replication() = default;
  /// Every owner is waited for at first.
  Replication(bool is_sloppy, const QuorumGroups& owners) { begin(is_sloppy, owners); }
  /// The same in place: all that was counted is forgotten.
  void begin(bool is_sloppy, const QuorumGroups& owners);

  /// `node`, which is asked to keep a hint for `owner`, is waited for too.
  /// REQUIRES: `node` is not asked yet.
  void add_stand_in(const NodeId& node, const NodeId& owner);
  /// No further fallback can be asked.
  void set_exhausted() { is_exhausted_ = true; }

  /// Each returns true when this was the node's first answer.
  bool add_held(const NodeId& node);
  bool add_failed(const NodeId& node);
  /// Says that an owner or fallback has not answered in time; a late answer still counts.
  void add_silent(const NodeId& node);
  /// The coordinator itself keeps a hint for the owner; it is not counted a second time.
  void cover(const NodeId& owner, bool is_covered = true);

  /// Owners that failed or are silent, and for which no node stands in.
  std::vector<NodeId> uncovered_owners() const;
  /// Owners that do not have the write, and for which no node is known to hold a hint.
  std::vector<NodeId> unsettled_owners() const;
  /// Owners that have not been heard from and have not been replaced.
  std::vector<NodeId> waiting_owners() const;
  /// The same, with such fallbacks.
  std::vector<NodeId> waiting_nodes() const;
  /// Whether the quorum can be met without these, and without the nodes that are silent.
  bool is_in_reach_without(const std::vector<NodeId>& nodes) const;
  /// Some of these count towards the quorum, which is out of reach without them.
  bool needs_any_of(const std::vector<NodeId>& nodes) const;
  /// Hints count, and the owners that hold the write or are awaited are too few.
  bool needs_hints() const;
  bool is_asked(const NodeId& node) const;
  /// Whose copy the node is to hold, while its answer is open; else nil.
  NodeId owner_awaited_at(const NodeId& node) const;

  QuorumState state() const;
  /// True when each owner has the write or some node keeps a hint for it.
  bool is_settled() const;

  /// In the group that lacks most.
  int required() const { return counted().required(); }
  int held_count() const { return counted().yes_count(); }
  /// The quorum is met by owners alone.
  bool is_strict() const { return held_by_owners_.state() == QuorumState::met; }
  /// In the order of their answers.
  const ShortList<NodeId>& acked() const { return acked_; }
  const std::vector<StandIn>& hinted() const { return hinted_; }

 private:
  enum class CopyState : std::uint8_t { waiting, silent, held, failed };
  struct Copy {
    NodeId node;
    /// Whose copy it is: the node itself, or the owner that it stands in for.
    NodeId owner;
    GroupSet groups = 0;
    CopyState state = CopyState::waiting;
    /// For an owner's own copy: another node stands in, or the coordinator keeps a hint.
    bool is_covered = false;

    bool is_own() const { return node == owner; }
    bool is_open() const { return state == CopyState::waiting || state == CopyState::silent; }
  };

  Copy* find(const NodeId& node);
  bool is_settled(const Copy& copy) const;
  bool counts(const Copy& copy) const { return copy.is_own() || is_sloppy_; }
  const JointCount& counted() const { return is_sloppy_ ? held_by_any_ : held_by_owners_; }

  bool is_sloppy_ = false;
  bool is_exhausted_ = false;
  ShortList<Copy> copies_;
  JointCount held_by_owners_;
  /// By owners, and as hints.
  JointCount held_by_any_;
  ShortList<NodeId> acked_;
  std::vector<StandIn> hinted_;
};

}  // namespace dynakv
