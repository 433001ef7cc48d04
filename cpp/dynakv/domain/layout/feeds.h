// What a layout says about change feeds (docs/internals/feeds.md).
//
// A cursor is valid only for the feed that began with BucketProperties::feed_since. A feed begins
// anew when it is turned on, and when its bucket is cleared, accepts a loss or gets another N.
#pragma once

#include <cstddef>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/layout/layout.h"

namespace dynakv {

inline constexpr std::size_t kFeedCountMax = 64;

/// Gives a bucket of `next` the `feed_since` that follows from the change of its other properties.
void follow_feed(const Layout& parent, BytesView bucket, Layout& next);
/// Makes the bucket's feed, if it has one, begin with this layout.
void restart_feed(BytesView bucket, Layout& next);
/// Counts members that the layout has just lost.
void note_departures(std::size_t count, Layout& next);
/// Follows the end of a feed: without any, nothing is counted.
void forget_departures_without_feeds(Layout& next);

/// The rules for any layout. Errors: invalid_argument.
Status validate_feeds(const BucketMap& buckets);
/// The rules for a layout that only changes properties. Errors: invalid_argument.
Status check_feeds(const Layout& parent, const Layout& next);
/// Whether a feed of `next` did not exist in `parent`.
bool enables_feed(const Layout& parent, const Layout& next);

Layout without_feeds(Layout layout);

/// feeds := departures:varint last:varint count:varint (bucket:string bytes:varint since:varint)*
void write_feeds(const Layout& layout, ByteWriter& out);
/// REQUIRES: the layout has its buckets.
void read_feeds(ByteReader& in, Layout& layout);

/// The error of a reader whose bucket has none.
Error no_feed_error(BytesView bucket);

}  // namespace dynakv
