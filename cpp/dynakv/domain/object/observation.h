// What a reader saw of a key that its context does not record.
//
// A delete makes no dot, and an increment replaces the subtotal before it. So a context tells
// neither which values were live nor how much of a counter was read. A context token carries both,
// and a conditional write or a delete passes them to its coordinator.
//
//   observation := count:varint dot* entry_count:varint has_subtotals:u8 subtotals?
//   dot         := actor:u64 counter:varint
//   subtotals   := count:varint mark:string*                                     mark: entry.h
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

inline constexpr std::size_t kObservedDotsMax = 128;
inline constexpr std::size_t kObservedSubtotalsMax = 30'000;
/// Holds both of the above.
inline constexpr std::size_t kObservationBytesMax = std::size_t{2} << 20;

struct Observation {
  /// The dots of the values that the reader was shown, or that a writer stored.
  std::vector<Dot> live;
  /// Of a `crdt` object, whose dots would be too many: the entries behind what was shown.
  std::size_t entry_count = 0;
  /// For each run of a `crdt` object, the mark that removes what the reader saw of it. Nothing if
  /// that is unknown, as after a write.
  std::optional<std::map<Dot, Entry>> subtotals;
};

/// Leaves the subtotals unknown if there are more than `subtotals_max`.
Observation observe_read(const Object& object, WallTime wall,
                         std::size_t subtotals_max = kObservedSubtotalsMax);
/// What a writer knows: its own value, if the write made a dot.
Observation observe_write(const Dot& dot);

/// Empty for an observation of nothing.
Bytes encode_observation(const Observation& observation);
/// Errors: context_mismatch.
Result<Observation> decode_observation(BytesView bytes);

/// The error of a conditional write that finds one of the live values removed.
Error removed_since_read();

}  // namespace dynakv
