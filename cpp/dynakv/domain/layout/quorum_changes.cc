#include "dynakv/domain/layout/quorum_changes.h"

#include <algorithm>

namespace dynakv {
namespace {

int read_count(const BucketProperties& bucket) { return bucket.r.count_of(bucket.n); }
int write_count(const BucketProperties& bucket) { return bucket.w.count_of(bucket.n); }

bool skips_layouts(const Layout& before, const Layout& after) {
  return to_number(after.version) > to_number(before.version) + 1;
}

}  // namespace

bool may_have_other_quorums(const Layout& before, const Layout& after) {
  return skips_layouts(before, after) || std::ranges::any_of(after.buckets, [&](const auto& each) {
           const BucketProperties& was = before.properties_of(each.first);
           return was.n != each.second.n || was.r != each.second.r || was.w != each.second.w;
         });
}

bool must_catch_up(const Layout& before, const Layout& after) {
  const bool begins_move =
      after.move.stage == MoveStage::moving && before.version <= after.move.begun_from;
  return std::ranges::any_of(after.buckets, [&](const auto& each) {
    const auto& [name, bucket] = each;
    if (begins_move && after.other_properties_of(name).n < bucket.n) return true;
    const int overlap = read_count(bucket) + write_count(bucket) - bucket.n;
    // A missed change matters only if R can be lowered: the present R has passed the QuorumGuard.
    if (overlap > 1 && skips_layouts(before, after)) return true;
    return overlap > 0 && write_count(bucket) > write_count(before.properties_of(name));
  });
}

LoweredQuorums lowered_quorums(const Layout& parent, const Layout& next) {
  LoweredQuorums lowered;
  for (const auto& [name, bucket] : next.buckets) {
    const BucketProperties& was = parent.properties_of(name);
    const bool overlaps = read_count(was) + write_count(was) > was.n;
    // With another N or kind, the bucket is empty or the change is a move.
    if (!overlaps || was.n != bucket.n || was.kind != bucket.kind) continue;
    const int r = read_count(bucket);
    if (r < read_count(was)) lowered.r = std::min(r, lowered.r.value_or(r));
    lowered.lowers_w = lowered.lowers_w || write_count(bucket) < write_count(was);
  }
  return lowered;
}

}  // namespace dynakv
