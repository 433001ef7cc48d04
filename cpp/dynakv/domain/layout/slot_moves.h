// The layouts through which slots come to other owners: moving, switched and settled, each the next
// one's parent (docs/internals/layouts.md, rules 6 to 10).
//
// All functions are pure: whoever takes a step, and each node that is asked to agree to it, come to
// the same layout.
#pragma once

#include <functional>
#include <optional>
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

/// Members that own nothing, and are not about to: they leave when they hold nothing any more.
std::vector<NodeId> idle_members(const Layout& layout);
/// REQUIRES: these are idle.
Layout without_members(const Layout& parent, const std::vector<NodeId>& idle);

/// Whether `next`, in which slots or members are not as in `parent`, is one of the above, or lacks
/// dead members (dead_members.h). Errors: invalid_argument.
Status check_move(const Layout& parent, const Layout& next, const Ring* ring = nullptr);

/// The byte form of a layout that follows `parent`, for who has that: a few bytes for the steps
/// that nodes take by themselves.
Bytes encode_next(const Layout& parent, const Layout& next);
/// Errors: corruption.
Result<Layout> decode_next(const Layout& parent, BytesView bytes);

/// What is known of a member.
struct MemberProgress {
  LayoutVersion layout{};
  /// Its copies count.
  bool is_complete = false;
  /// It keeps nothing that it does not own.
  bool is_clear = false;
  /// It never comes: it was chosen as a newcomer when its id had gone for ever.
  bool has_left = false;
};

/// The step that the nodes take by themselves now, if there is one: reads switch when all coming
/// owners are complete, the owners before are let go when enough of them know of that, and an idle
/// member goes when it is clear. A move to one that never
/// comes is given up, and what such a one owns goes to others.
std::optional<Layout> due_step(const Layout& layout,
                               const std::function<MemberProgress(const NodeId&)>& progress_of);

}  // namespace dynakv
