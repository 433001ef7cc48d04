// The context in the reply to a put or delete.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "dynakv/domain/object/object.h"

namespace dynakv {

/// With more isolated runs than this, a reply's context also covers what others have superseded.
inline constexpr std::size_t kFewReplyRuns = 8;

/// What the request had seen (`seen`) and its own dot, and never a live value that it had not seen.
/// `before` and `after` are the object at the coordinator. If `seen` covered every sibling of
/// `before`, then `after` holds nothing unread, and its (shorter) context is returned. Otherwise a
/// writer's dots at one coordinator become one run, for as long as nobody else writes the key
/// there. Writers that alternate without reading get the object's context less its unread siblings.
/// The marker of the request's `write_id` comes with its dot.
Context reply_context(const Context& seen, std::optional<Dot> dot, const ObjectOutline& before,
                      const Object& after, std::uint64_t write_id = 0);

}  // namespace dynakv
