#include "dynakv/domain/layout/feeds.h"

#include <algorithm>
#include <string>

#include "dynakv/base/shell_word.h"

namespace dynakv {
namespace {

constexpr std::size_t kFeedEntryBytesMin = 4;

std::size_t feed_count(const BucketMap& buckets) {
  return static_cast<std::size_t>(
      std::ranges::count_if(buckets, [](const auto& each) { return each.second.has_feed(); }));
}

LayoutVersion since_after(const BucketProperties& before, const BucketProperties& after,
                          LayoutVersion version) {
  if (!after.has_feed()) return {};
  const bool goes_on = before.has_feed() && before.loss_accepted_at == after.loss_accepted_at;
  return goes_on ? before.feed_since : version;
}

}  // namespace

void follow_feed(const Layout& parent, BytesView bucket, Layout& next) {
  BucketProperties& after = next.buckets.find(bucket)->second;
  after.feed_since = since_after(parent.properties_of(bucket), after, next.version);
  forget_departures_without_feeds(next);
}

void restart_feed(BytesView bucket, Layout& next) {
  const auto at = next.buckets.find(bucket);
  if (at != next.buckets.end() && at->second.has_feed()) at->second.feed_since = next.version;
}

void note_departures(std::size_t count, Layout& next) {
  if (count > 0 && next.has_feeds())
    next.departures = {next.departures.count + count, next.version};
}

void forget_departures_without_feeds(Layout& next) {
  if (!next.has_feeds()) next.departures = {};
}

Status validate_feeds(const BucketMap& buckets) {
  const auto defaults = buckets.find(kOtherBuckets);
  if (defaults != buckets.end() && defaults->second.has_feed()) {
    return fail(ErrorCode::invalid_argument,
                "the defaults cannot have a feed; turn it on for each bucket that needs one");
  }
  if (feed_count(buckets) > kFeedCountMax) {
    return fail(ErrorCode::invalid_argument, "a cluster can have at most 64 feeds");
  }
  return {};
}

bool enables_feed(const Layout& parent, const Layout& next) {
  return std::ranges::any_of(next.buckets, [&](const auto& each) {
    return each.second.has_feed() && !parent.properties_of(each.first).has_feed();
  });
}

Status check_feeds(const Layout& parent, const Layout& next) {
  if (Status valid = validate_feeds(next.buckets); !valid) return valid;
  if (parent.move.stage != MoveStage::settled && enables_feed(parent, next)) {
    return fail(ErrorCode::invalid_argument,
                "a feed cannot be turned on while slots are moving; wait for the move to finish");
  }
  const bool follows = std::ranges::all_of(next.buckets, [&](const auto& each) {
    const auto& [name, after] = each;
    return after.feed_since == since_after(parent.properties_of(name), after, next.version);
  });
  if (!follows || next.departures != (next.has_feeds() ? parent.departures : Departures{})) {
    return fail(ErrorCode::invalid_argument, "the proposed layout does not continue the feeds");
  }
  return {};
}

Layout without_feeds(Layout layout) {
  for (auto& [name, bucket] : layout.buckets) {
    bucket.feed_bytes = 0;
    bucket.feed_since = {};
  }
  layout.departures = {};
  return layout;
}

void write_feeds(const Layout& layout, ByteWriter& out) {
  out.varint(layout.departures.count);
  out.varint(to_number(layout.departures.last));
  out.varint(feed_count(layout.buckets));
  for (const auto& [name, bucket] : layout.buckets) {
    if (!bucket.has_feed()) continue;
    out.string(name);
    out.varint(bucket.feed_bytes);
    out.varint(to_number(bucket.feed_since));
  }
}

void read_feeds(ByteReader& in, Layout& layout) {
  layout.departures.count = in.varint();
  layout.departures.last = static_cast<LayoutVersion>(in.varint());
  BytesView last;
  for (std::size_t left = in.count(kFeedEntryBytesMin); left > 0 && in.ok(); --left) {
    const BytesView name = in.string();
    const auto at = layout.buckets.find(name);
    if (name <= last || at == layout.buckets.end()) return in.refuse();
    BucketProperties& bucket = at->second;
    bucket.feed_bytes = in.varint();
    bucket.feed_since = static_cast<LayoutVersion>(in.varint());
    if (!bucket.has_feed() || bucket.feed_since > layout.version ||
        !validate(bucket, layout.members.size())) {
      in.refuse();
    }
    last = name;
  }
  if (!validate_feeds(layout.buckets)) in.refuse();
}

Error no_feed_error(BytesView bucket) {
  return {ErrorCode::invalid_argument,
          title_of_bucket(bucket) + " has no feed; turn it on with: dynakv bucket set " +
              shell_word(printable(bucket, kBucketNameBytesMax)) + " --feed 64MiB"};
}

}  // namespace dynakv
