// The state on which the condition of a write to a siblings bucket was judged (I48).
//
// The premise travels with the write. Each owner reports whether it held a *rival*: a write or a
// removal that the premise does not include. Two majorities share an owner, and that owner reports
// a rival to whichever of two writes on one state reaches it later.
//
//   premise := context write_id:u64 own:dot count:varint live:dot*
//   dot     := actor:u64 counter:varint
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/context.h"

namespace dynakv {

struct Premise {
  /// The events that the condition was judged on.
  Context seen;
  /// The values of its other attempts are no rivals.
  std::uint64_t write_id = 0;
  /// The write's event; the counter is zero for a delete. Later events of that actor are no rivals,
  /// because their coordinator held this write when it made them.
  Dot own;
  /// The values that must not have been removed.
  std::vector<Dot> live;
};

Bytes encode_premise(const Premise& premise);

/// Whether an encoded object holds a rival. It does if either argument is malformed.
bool has_rival(BytesView encoded_premise, BytesView object);

}  // namespace dynakv
