// How far a consumer has followed a feed, and how many journals it has lost on the way.
//
// Each delivered state is on at least half of its owners, and each of those has an entry that leads
// to it. So a cursor stays valid while fewer journals are lost (docs/internals/feeds.md).
//
//   cursor   := version:u8(1) cluster:2*u64 bucket:string since:varint layout:varint
//               departures:varint lost:varint stage:u8 place:string last_item:string
//               count:varint position* crc32c:u32
//   position := node:2*u64 journal:u64 offset:varint flags:u8
#pragma once

#include <cstdint>
#include <map>

#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

/// In one member's journal.
struct FeedPosition {
  std::uint64_t journal = 0;
  /// The entries before it are delivered.
  std::uint64_t offset = 0;
  /// Some entries were trimmed before they were read.
  bool has_gap = false;
  /// The member owns nothing under the cursor's layout, and was read to its end.
  bool is_idle = false;
  /// FeedCursor::lost includes the journal that this one has replaced.
  bool is_counted = false;

  bool operator==(const FeedPosition&) const = default;
};

/// In the scan of the keys that existed before the cursor.
struct ScanPosition {
  enum class Stage : std::uint8_t { keys, items, done };

  Stage stage = Stage::done;
  /// ScanQuestion::from.
  Bytes place;
  /// Unless it is empty, the strong collection of this item is delivered only up to the item.
  Bytes last_item;

  bool operator==(const ScanPosition&) const = default;
};

struct FeedCursor {
  NodeId cluster;
  Bytes bucket;
  LayoutVersion since{};
  LayoutVersion layout{};
  std::uint64_t departures = 0;
  /// The journals that were replaced or removed since the losses were last forgotten.
  std::uint64_t lost = 0;
  ScanPosition scan;
  std::map<NodeId, FeedPosition> positions;

  /// A cursor without positions. REQUIRES: the bucket has a feed.
  static FeedCursor at_start(const Layout& layout, BytesView bucket, bool scans);

  /// Counts the members that have gone. REQUIRES: `next` is later than `layout`.
  void follow(const Layout& next);
  /// The position in a member's journal; at the start of one that is new to the cursor.
  FeedPosition& position_in(const NodeId& member, std::uint64_t journal, bool replaces);
  std::uint64_t loss_count() const;
  /// Every write is on a majority of owners whose journals the cursor follows.
  void forget_losses();
  /// Errors: cursor_expired, with the cause.
  Status check(const Layout& present) const;

  bool operator==(const FeedCursor&) const = default;
};

/// A cursor expires with this number of losses.
inline std::uint64_t losses_expiring(const BucketProperties& bucket) {
  return static_cast<std::uint64_t>(bucket.n + 1) / 2;
}

/// The error of a cursor that cannot continue for this reason.
Error cursor_expired(const std::string& reason);

Bytes encode_cursor(const FeedCursor& cursor);
/// Errors: invalid_argument, also for a cursor of another bucket.
Result<FeedCursor> decode_cursor(BytesView bytes, BytesView bucket);

}  // namespace dynakv
