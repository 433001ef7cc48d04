// Objects whose kind is not that of their bucket.
//
// A bucket receives its conflict policy through a layout, and nodes adopt layouts at different
// times. A write that is acknowledged under the previous layout leaves an object of the previous
// kind, in replicas and in hints. Such an object is valid: it is replicated and repaired unchanged,
// and converted when a client reads it, a write changes it, or it meets an object of the new kind.
// Converting late matters, because only objects of one kind can tell which values were deleted.
#pragma once

#include "dynakv/domain/object.h"

namespace dynakv {

/// The object's values in an object of `kind`. Of several siblings, a register keeps the latest.
Object as_kind(ObjectKind kind, Object object);

/// Joins `other` into `object`, both of a bucket of `kind`. They are converted only if their kinds
/// differ.
void join_as(ObjectKind kind, Object& object, const Object& other);

}  // namespace dynakv
