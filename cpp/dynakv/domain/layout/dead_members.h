// Members that are gone for ever, by the word of an operator (docs/internals/layouts.md, rule 11).
//
// Who leaves alive hands over what it has, by a move (slot_moves.h). A dead node cannot. So its
// places go to other nodes at once, in one layout and at any stage of a move. In each slot the new
// owner is one that had no place there: it begins incomplete, and copies from those that are left.
//
// A move can leave no such node: while a fourth node joins three, some slots have all four. Then
// the move ends first, and the places are assigned in the layout after that. Without a majority, no
// layout that keeps the dead can be chosen, so both happen in one layout. Every survivor votes for
// it, and marks the slots that it is newly read for as incomplete
// (protocol/membership/layout_keeper.h).
//
// All functions are pure, as in slot_moves.h.
#pragma once

#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"

namespace dynakv {

/// The members of `parent` that `next` lacks, in the order of their ids.
std::vector<NodeId> missing_members(const Layout& parent, const Layout& next);

/// The layout that follows, without these members. `planned` (next_layout()) says who is wanted in
/// their places; its newcomers join. Everybody else stays where it is. `ring`: the parent's, as for
/// assignment_of(). Errors: invalid_argument, when no node is left for some place.
Result<Layout> without_dead(const Layout& parent, const std::vector<NodeId>& dead,
                            const Layout& planned, const Ring* ring = nullptr);

/// The layout once the dead are removed: without_dead() of `parent`, or of the layout that ends its
/// move. The move ends if it leaves no node for some place, if a leaving member would have to stay,
/// or if all joining nodes are dead. Errors: as for without_dead().
Result<Layout> after_removal(const Layout& parent, const std::vector<NodeId>& dead,
                             const Layout& planned, const Ring* ring = nullptr);

/// The successor of `parent` on the way to after_removal(). It may only end the move and keep the
/// dead. If the stage is `switched`, such a step may be proposed only when every survivor has
/// `parent` (rule 9). Errors: as for without_dead().
Result<Layout> removal_step(const Layout& parent, const std::vector<NodeId>& dead,
                            const Layout& planned, const Ring* ring = nullptr);

/// Whether `next` removes dead members in one of these ways, whoever was wanted.
/// Errors: invalid_argument.
Status check_without_dead(const Layout& parent, const Layout& next, const Ring* ring = nullptr);

}  // namespace dynakv
