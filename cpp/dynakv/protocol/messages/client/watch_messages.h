// Messages by which an owner tells a client that a watched key has changed. The client chooses an
// ID for each watch, and all messages about that watch carry it as their request ID.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// Registers for the next change of a stored record, in place of an earlier registration with the
/// same ID. The answer is a WatchNotice, or an ErrorReply: stale_layout, overloaded, auth.
struct WatchRequest {
  /// The record's keyspace and KeyHashes::key_hash.
  Bytes bucket;
  std::uint64_t key_hash = 0;
  /// The layout under which the client has chosen this owner.
  LayoutVersion layout{};
  /// Only removes the registration, and is not answered.
  bool cancels = false;
  /// It is for the next entry in the journal of the bucket's feed, whatever the key.
  bool is_feed = false;
};

struct WatchNotice {
  /// True confirms a registration. False ends it: the record or the layout may have changed.
  bool is_registered = false;
};

}  // namespace dynakv
