// The layouts through which slots come to other owners: moving, switched and settled, each the next
// one's parent (docs/internals/layouts.md, rules 6 to 10).
//
// All functions are pure: whoever takes a step, and each node that is asked to agree to it, come to
// the same layout.
#pragma once

#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"

namespace dynakv {

/// The slots of `parent` begin to move to the owners that `planned` names (next_layout()). Members
/// that `planned` lacks stay until they hold nothing any more. Errors: invalid_argument, when slots
/// move already, or a newcomer is to own nothing. `ring`: the parent's, as for assignment_of().
Result<Layout> with_move(const Layout& parent, const Layout& planned, const Ring* ring = nullptr);

/// From moving to switched, or from switched to settled. REQUIRES: slots move.
Layout with_next_stage(const Layout& parent);

/// The move has ended or, while the stage is `moving`, is given up: those that are read own the
/// slots alone.
Layout without_move(const Layout& parent);

/// For each member of the assignment, whether it owns any slot.
std::vector<bool> owners_in(const Assignment& assignment);

/// Members that own nothing, and are not about to: they leave when they hold nothing any more.
std::vector<NodeId> idle_members(const Layout& layout);
/// REQUIRES: these are idle.
Layout without_members(const Layout& parent, const std::vector<NodeId>& idle);

}  // namespace dynakv
