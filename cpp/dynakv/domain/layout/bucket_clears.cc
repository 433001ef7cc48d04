#include "dynakv/domain/layout/bucket_clears.h"

#include <algorithm>
#include <string>

#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/domain/layout/feeds.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

void prune_clears(BucketClears& clears, LayoutVersion known_to_all) {
  if (clears.versions.size() <= kClearsKept) return;
  std::vector<LayoutVersion> versions;
  versions.reserve(clears.versions.size());
  for (const auto& [bucket, version] : clears.versions) versions.push_back(version);
  std::ranges::sort(versions);
  versions.resize(versions.size() - kClearsKept);
  for (const LayoutVersion version : versions) {
    if (version <= known_to_all) clears.pruned_until = version;
  }
  std::erase_if(clears.versions,
                [&](const auto& entry) { return entry.second <= clears.pruned_until; });
}

}  // namespace

Result<Layout> with_clear(const Layout& parent, const ClearRequest& request, const Ring* ring) {
  const Bytes& bucket = request.bucket;
  if (const Status valid = validate_bucket_name(bucket); !valid) return fail(valid.error());
  const auto refusal = [&](const std::string& reason) {
    return fail(ErrorCode::invalid_argument, title_of_bucket(bucket) + ": " + reason);
  };
  Layout next = successor_of(parent);
  next.clears.versions[bucket] = next.version;
  prune_clears(next.clears, request.known_to_all);
  if (next.clears.versions.size() > kClearsMax) {
    return refusal(std::to_string(kClearsMax) +
                   " buckets were dropped or cleared while a member was down; start that member "
                   "or declare it dead");
  }
  restart_feed(bucket, next);
  restart_indexes(bucket, next);
  if (!request.is_drop) return next;
  next.indexes.erase(bucket);
  next.buckets.erase(bucket);
  forget_departures_without_feeds(next);
  const bool needs_fewer_owners = next.copies_max() < parent.copies_max();
  const bool is_moving = parent.move.stage != MoveStage::settled;
  if (parent.move.buckets.contains(bucket) || (is_moving && needs_fewer_owners)) {
    return refusal(
        "its n is part of the change in progress; clear it now, or drop it when the change has "
        "finished");
  }
  if (needs_fewer_owners) {
    next.assignment =
        first_owners(assignment_of(parent, ring), static_cast<std::size_t>(next.copies_max()));
  }
  return next;
}

Status check_clear(const Layout& parent, const Layout& next, const Ring* ring) {
  const std::vector<Bytes> cleared = cleared_after(next, parent.version);
  if (cleared.size() == 1) {
    const Bytes& bucket = cleared.front();
    const auto allowed = with_clear(
        parent, {bucket, !next.buckets.contains(bucket), next.clears.pruned_until}, ring);
    if (!allowed) return fail(allowed.error());
    if (have_same_digest(*allowed, next)) return {};
  }
  return fail(ErrorCode::invalid_argument,
              "a layout that clears a bucket must clear exactly one and change nothing else");
}

std::vector<Bytes> emptied_between(const Layout& before, const Layout& after) {
  std::vector<Bytes> buckets = cleared_after(after, before.version);
  for (const auto& [name, now] : after.buckets) {
    const BucketProperties& was = before.properties_of(name);
    const bool has_other_owners = !before.buckets.contains(name) && was.n != now.n;
    if ((was.is_strong() || now.is_strong()) && (!was.has_same_policy(now) || has_other_owners)) {
      buckets.push_back(name);
    }
  }
  return buckets;
}

std::vector<Bytes> cleared_after(const Layout& layout, LayoutVersion known) {
  std::vector<Bytes> buckets;
  for (const auto& [bucket, version] : layout.clears.versions) {
    if (version > known) buckets.push_back(bucket);
  }
  return buckets;
}

}  // namespace dynakv
