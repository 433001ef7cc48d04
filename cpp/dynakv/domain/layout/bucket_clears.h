// The layout change that clears or drops a bucket (docs/internals/buckets.md).
//
// The layout records the version that cleared the bucket. A node that adopts it, or any later
// layout, discards everything that it stored of the bucket under earlier versions.
#pragma once

#include <vector>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"

namespace dynakv {

/// The newest entries are never pruned, for idle clients and for nodes restored from a snapshot.
inline constexpr std::size_t kClearsKept = 256;
/// Reached only while a member is down, since that prevents pruning.
inline constexpr std::size_t kClearsMax = 8192;

struct ClearRequest {
  Bytes bucket;
  /// The bucket also loses its properties.
  bool is_drop = false;
  /// Every member has at least this version, so entries up to it may be pruned.
  LayoutVersion known_to_all{};
};

/// Errors: invalid_argument, for a bad name, at kClearsMax, and for a drop that conflicts with a
/// move. `ring`: the parent's, as for assignment_of().
Result<Layout> with_clear(const Layout& parent, const ClearRequest& request,
                          const Ring* ring = nullptr);

/// Whether `next` is a with_clear() of `parent`. Errors: invalid_argument.
Status check_clear(const Layout& parent, const Layout& next, const Ring* ring);

/// The buckets that were cleared after this version, in order. The list is complete unless
/// `known` < BucketClears::pruned_until.
std::vector<Bytes> cleared_after(const Layout& layout, LayoutVersion known);

/// The buckets of which a node that goes from one layout to the other keeps nothing: those that
/// were cleared, and those that were created as or from a strong bucket. Only an empty bucket can
/// be created, but that check misses writes in flight, which would bypass consensus.
std::vector<Bytes> emptied_between(const Layout& before, const Layout& after);

}  // namespace dynakv
