// The rules by which layouts change, as values of a model that runs (docs/internals/layouts.md says
// them in words). One slot, one key, a few nodes.
//
// A layout says who owns the slot. Layouts are a chain: each has one successor. A slot moves in
// three of them, and neighbours in the chain get on with each other:
//
//   settled   owners A                reads of A, writes to A
//   moving    owners A, others B      reads of A, writes to A and B; B copies
//   switched  owners B, others A      reads of B, writes to A and B
//   settled   owners B                reads of B, writes to B
//
// A set of nodes or of writes is an integer with one bit for each: the model runs thirty
// thousand schedules a second.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <string_view>

namespace dynakv::layout_model {

using Nodes = std::uint8_t;
using Writes = std::uint8_t;
using LayoutIndex = std::uint8_t;

inline constexpr int kNodeCount = 7;
inline constexpr int kWriteCountMax = 8;
inline constexpr int kLayoutCountMax = 32;
inline constexpr LayoutIndex kNoLayout = 0xff;

constexpr std::uint8_t bit(int index) { return static_cast<std::uint8_t>(1U << index); }
constexpr bool has(std::uint8_t set, int index) { return (set >> index & 1U) != 0; }
constexpr int count(std::uint8_t set) { return std::popcount(set); }

/// What can be left out, to see what goes wrong without it.
enum class Rule : std::uint8_t {
  majority,
  promise,
  adopt,
  renew,
  turn,
  refuse,
  restart,
  both,
  whole,
  copy_quorum,
  copy_whole,
  copy_fresh,
  all_complete,
  all_told,
  one_change,
  hand_over,
  place,
  force_all,
  force_first,
};

struct RuleText {
  std::string_view name;
  std::string_view text;
};

/// In the order of Rule.
inline constexpr std::array kRules{
    RuleText{"majority", "a layout is chosen by a majority of its parent's members"},
    RuleText{"promise", "who promised a later proposal accepts no earlier one"},
    RuleText{"adopt", "a proposer takes over what may have been chosen before"},
    RuleText{"renew", "who forgot something takes no part until a later layout names it anew"},
    RuleText{"turn", "who skips a layout is not complete any more"},
    RuleText{"refuse", "who knows a later layout refuses requests of an earlier one"},
    RuleText{"restart", "answers count only under the layout under which they were given"},
    RuleText{"both", "while a slot moves, W old and W new owners take each write"},
    RuleText{"whole", "only complete owners count in R"},
    RuleText{"copy_quorum", "a new owner is complete after copies of N-W+1 owners"},
    RuleText{"copy_whole", "these owners are complete, unless all others were copied"},
    RuleText{"copy_fresh", "what was copied counts until a layout changes the slot"},
    RuleText{"all_complete", "reads switch to the new owners when all of these are complete"},
    RuleText{"all_told", "old owners are let go when N-R+1 of them know of the switch"},
    RuleText{"one_change", "a slot begins to move only when its last move has ended"},
    RuleText{"hand_over", "a copy that nobody owns is erased after it was written as a write is"},
    RuleText{"place", "a dead node's place goes to a node that has none"},
    RuleText{"force_all", "all who live promise a forced layout, and all members left accept it"},
    RuleText{"force_first", "a forced layout goes before all proposals that are not forced"},
};

struct Options {
  int n = 3;
  int w = 2;
  int r = 2;
  /// One bit for each Rule.
  std::uint32_t left_out = 0;

  bool holds(Rule rule) const { return (left_out >> static_cast<int>(rule) & 1U) == 0; }
};

enum class Step : std::uint8_t { settled, moving, switched };

struct Layout {
  std::uint8_t number = 0;
  Step step = Step::settled;
  /// They choose the next layout.
  Nodes members = 0;
  /// They are read and written.
  Nodes owners = 0;
  /// They are only written, while the slot moves.
  Nodes others = 0;
  /// The life of each member that the layout means: an earlier life's data and votes may be lost.
  std::array<std::uint8_t, kNodeCount> life{};

  Nodes groups() const { return owners | others; }
};

/// What a node read of another one's copy, maybe long ago.
struct Page {
  LayoutIndex layout = kNoLayout;
  bool is_whole = false;
  Writes data = 0;
};

struct Node {
  // On the disk.
  LayoutIndex layout = kNoLayout;
  std::uint8_t life = 0;
  /// The lives in which its data and its votes begin.
  std::uint8_t data_since = 0;
  std::uint8_t votes_since = 0;
  /// Has, or has merged away, every write that it counts for.
  bool is_complete = false;
  Writes data = 0;
  /// What is owed to each other node.
  std::array<Writes, kNodeCount> hints{};
  /// Its part in the choice of the layout after its own.
  std::uint16_t promised = 0;
  std::uint16_t accepted_ballot = 0;
  LayoutIndex accepted = kNoLayout;

  // In memory.
  bool is_up = true;
  bool is_gone = false;
  Nodes copied = 0;
  Nodes copied_whole = 0;
  std::array<Page, kNodeCount> pages{};
  /// What each other node has acknowledged of the copy that is not this node's to keep.
  std::array<Writes, kNodeCount> handed{};

  Writes all_data() const {
    Writes all = data;
    for (const Writes hint : hints) all |= hint;
    return all;
  }
};

/// The writes that at least `needed` of the nodes in `set` have.
inline Writes held_by(const std::array<Writes, kNodeCount>& held, Nodes set, int needed) {
  std::array<Writes, 4> at_least{0xff, 0, 0, 0};  // at_least[k]: so many have it
  for (int i = 0; i < kNodeCount; ++i) {
    if (!has(set, i)) continue;
    const Writes more = held[static_cast<std::size_t>(i)];
    at_least[3] |= at_least[2] & more;
    at_least[2] |= at_least[1] & more;
    at_least[1] |= more;
  }
  return needed > 3 ? Writes{0} : at_least[static_cast<std::size_t>(needed)];
}

}  // namespace dynakv::layout_model
