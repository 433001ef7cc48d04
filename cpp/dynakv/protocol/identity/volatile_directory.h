// Marks a node that has taken over an identity and keeps its state only in memory. Such a node
// does not supersede a directory on disk, which would then be unusable although it is the only one
// that outlives the process. The mark is part of the directory ID, so all releases pass it on.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// StartEvidence::place of a node without a disk.
inline constexpr BytesView kVolatilePlace = "no disk";
inline constexpr std::uint64_t kVolatileMark = 0x766f6c6174696c65;

inline bool is_volatile(const NodeId& directory) { return directory.high == kVolatileMark; }

}  // namespace dynakv
