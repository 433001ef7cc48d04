// What a reader may see of an object: the same at every door.
//
// Invariant: expired values and a register's deletion are never shown; siblings of one write, and
// siblings with equal contents, are shown once (DESIGN §4, I13).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

/// Whether a reader may see the value at `wall`. What is not visible is absent: for gets, and for
/// the conditions of writes.
bool is_visible(const Sibling& sibling, WallTime wall);

/// A value for a reader. `covers` holds its dot and those of its copies, with their markers.
struct ShownSibling {
  const Sibling* sibling = nullptr;
  Context covers;
};

/// Whether equal values count as one although their field stamps differ. A reader that merges or
/// stores the stamps needs all of them.
enum class Stamps : std::uint8_t { ignored, distinguish };

/// The values that a reader may see at `wall`; they point into `object`.
std::vector<ShownSibling> shown_siblings(const Object& object, WallTime wall,
                                         Stamps stamps = Stamps::ignored);

/// The bytes of those values, repeats included.
std::vector<BytesView> visible_values(const Object& object, WallTime wall);

/// The sibling, if a reader may see exactly one: the cheap way to what most reads want.
const Sibling* only_sibling(const Object& object, WallTime wall, Stamps stamps);
inline const Bytes* only_value(const Object& object, WallTime wall) {
  const Sibling* only = only_sibling(object, wall, Stamps::ignored);
  return only != nullptr ? &only->payload.value : nullptr;
}

/// An encoded object for a client of the previous release: without field stamps, which it would
/// misread, and without markers (write_id.h). Malformed bytes stay as they are.
Bytes for_previous_release(BytesView object);

}  // namespace dynakv
