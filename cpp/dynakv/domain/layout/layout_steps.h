// The step from one layout to the next, by a slot move or by the removal of dead members: which
// steps are valid, which one is due, and their encoding. All functions are pure.
#pragma once

#include <functional>
#include <optional>

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"

namespace dynakv {

/// Whether `next`, in which slots or members are not as in `parent`, is a step of slot_moves.h, or
/// lacks dead members (dead_members.h). Errors: invalid_argument.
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
