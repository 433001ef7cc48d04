// The messages by which a reader follows one node's journal of a bucket (FeedSource).
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// Of the entries in a record of a journal. A page ends with the record that reaches it.
inline constexpr std::size_t kFeedRecordBytesMax = std::size_t{64} << 10U;

struct FeedRequest {
  /// Whose journal it asks for. Any other node relays it.
  NodeId member;
  Duration time_left;
  Bytes bucket;
  LayoutVersion layout{};
  /// Unless it is the node's, the page begins at the start of the node's journal.
  std::uint64_t journal = 0;
  std::uint64_t offset = 0;
  /// The page may exceed it by one record. Zero asks for no entries.
  std::uint32_t bytes_max = 0;
};

struct FeedPage {
  /// The node's. Unless it is the request's, the other fields are empty.
  LayoutVersion layout{};
  std::uint64_t journal = 0;
  /// The entries before this offset were trimmed. A page that would begin there has none.
  std::uint64_t floor = 0;
  std::uint64_t end = 0;
  /// domain/object/feed_entry.h
  Bytes entries;
  /// The node has lost an earlier journal of this feed.
  bool replaces = false;
  bool is_recovering = false;
  bool owns_nothing = false;
};

}  // namespace dynakv
