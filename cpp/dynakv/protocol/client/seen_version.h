// What a session knows about one key, and whether a read is consistent with that (I12).
//
// A delete creates no dot, so contexts cannot show that a read missed one. The session therefore
// also remembers which of the covered dots still had values. Owners remember the contexts of reaped
// tombstones and pass them on in recovery and moves, so a session can tell a reaped key from a lost
// write.
//
// A read that is behind its session is repeated against all owners, and then fails as stale. A read
// that was merely overtaken by a concurrent write of the same session is retried. Returning the
// older value would be unsafe, because the next write would replace a value that the caller never
// saw.
#pragma once

#include <algorithm>
#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/short_list.h"
#include "dynakv/domain/object/context.h"

namespace dynakv {

/// The context alone is not enough: a delete makes no event, so it leaves the context unchanged.
struct SeenVersion {
  Context context;
  /// The covered events that still had values, sorted. All other covered events were removed.
  ShortList<Dot> live;
  /// The session has written the key, or tried to, since it last read it.
  bool is_written = false;

  /// Of an encoded object; empty bytes are an absent object. Errors: corruption.
  static Result<SeenVersion> of_object(BytesView encoded);

  bool knows_removed(const Dot& dot) const {
    return context.covers(dot) && !std::ranges::binary_search(live, dot);
  }
  /// As Object::join(): a value stays live unless one side knows that it was removed.
  void join(const SeenVersion& other);

  bool operator==(const SeenVersion&) const = default;
};

enum class ReadOrder : std::uint8_t {
  /// The read includes everything that the session knows.
  current,
  /// It lacks a write.
  misses_write,
  /// It has every write, but shows a value that was removed.
  misses_removal,
};

/// `forgotten`: what reaped tombstones of the key had seen. A read need not cover those events.
ReadOrder order_of(const SeenVersion& read, const SeenVersion& seen, const Context& forgotten);

/// The encoded object without the values that `seen` knows to be removed. A value whose tombstone
/// was reaped stays: no replica had it then, so it was restored from a backup.
/// REQUIRES: the object is well formed and of the kind `siblings`.
Bytes without_removed(BytesView encoded, const SeenVersion& seen, const Context& forgotten);

}  // namespace dynakv
