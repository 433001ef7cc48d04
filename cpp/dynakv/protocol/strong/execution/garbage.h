// Erases, a few with each proposal, the records that a deletion has left behind: the elements of
// containers, and flushed keys. A compaction filter could not do it: it would break the Merkle
// trees.
//
// A flush records its stamp in the head, and keys with an earlier version count as deleted.
//
//   marker := id:string next:byte*       a container, and the first name that may be left of it
#pragma once

#include <cstdint>

#include "dynakv/protocol/strong/execution/draft.h"

namespace dynakv::strong {

Bytes marker_name(std::uint64_t number);
Object marker_entries(BytesView id, BytesView next, WallTime wall);

/// Does more after operations that did more, so that garbage cannot grow without bound.
void collect_garbage(Draft& draft);

}  // namespace dynakv::strong
