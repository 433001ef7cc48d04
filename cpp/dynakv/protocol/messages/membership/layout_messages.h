// The messages by which a cluster chooses its next layout (LayoutElection), and by which nodes and
// clients fetch it.
#pragma once

#include <compare>
#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/progress.h"

namespace dynakv {

/// The order of the proposers' tries. No two are equal.
struct Ballot {
  /// It goes before all that are not, and every member must agree to it.
  bool is_unanimous = false;
  std::uint64_t round = 0;
  /// Names the proposer's directory and its run.
  NodeId proposer;

  auto operator<=>(const Ballot&) const = default;
};

/// A client wishes this layout to follow its parent. The answer is a LayoutReply with the layout
/// that the node has then: this one, or another that was chosen before.
struct LayoutChange {
  /// encode_layout().
  Bytes layout;
  Duration time_left;
};

/// A proposer asks a member, first for a promise to agree to no earlier ballot, and then to agree
/// to a layout.
struct LayoutProposal {
  LayoutStamp layout;
  /// digest_of() the layout that is to have a successor.
  Hash128 base;
  Ballot ballot;
  /// encode_next() of the successor; empty: asks for the promise.
  Bytes next;
  /// digest_of() the successor that the proposer has agreed to itself; zero: to none.
  Hash128 known;
};

struct LayoutVote {
  bool is_given = false;
  /// The node remembers all that it said before. If not, its vote counts only among all others'.
  bool is_sure = false;
  /// The greatest ballot that it gave a promise to.
  Ballot promised;
  /// The last layout that it agreed to, and under which ballot; empty: to none, or `is_known`.
  Ballot agreed;
  Bytes layout;
  /// That layout is LayoutProposal::known: a large cluster would send it a thousand times.
  bool is_known = false;
  /// The voter's step that holds the vote.
  Progress progress;
};

struct LayoutRequest {
  /// What the asker has. The owners of slots, which are most of a layout, come only with a newer
  /// one.
  LayoutVersion known{};
  /// digest_of() the layout that it has agreed to, and would know if that was chosen.
  Hash128 agreed;
};

struct LayoutReply {
  /// encode_layout(); empty while the node has none, or `is_agreed`.
  Bytes layout;
  /// The layout is the one that the asker has agreed to.
  bool is_agreed = false;
  /// How far tombstones were reaped (ReapFence), for who is about to become a member.
  std::uint64_t reap_epoch = 0;
  /// The cluster's time in Unix milliseconds, for a client that has read nothing yet.
  std::int64_t time_ms = 0;
};

}  // namespace dynakv
