#include "dynakv/domain/layout/feeds.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

Layout layout_without_a_feed() {
  std::vector<Member> members;
  for (std::uint64_t i = 1; i <= 4; ++i) {
    members.push_back({.id = {i, i}, .name = "n" + std::to_string(i)});
  }
  return first_layout(members, {}, {{"b", {}}}).value();
}

Layout with_feed_of(const Layout& parent, const char* size) {
  const auto properties = apply_properties(parent.properties_of("b"), {{"feed", size}});
  return with_bucket(parent, "b", properties.value()).value();
}

LayoutVersion since_in(const Layout& layout) { return layout.properties_of("b").feed_since; }

TEST(Feeds, BeginWhenTheyAreTurnedOnOrClearedAndNotWhenTheyAreResized) {
  const Layout on = with_feed_of(layout_without_a_feed(), "1MiB");
  EXPECT_EQ(since_in(on), on.version);
  EXPECT_EQ(since_in(with_feed_of(on, "64GiB")), on.version);
  const Layout cleared = with_clear(on, {"b"}).value();
  EXPECT_EQ(since_in(cleared), cleared.version);
  EXPECT_TRUE(check_next(on, cleared));
}

TEST(Feeds, CountDeparturesUntilTheLastIsTurnedOff) {
  const Layout on = with_feed_of(layout_without_a_feed(), "1MiB");
  const Layout smaller = without_dead(on, {on.members.front().id}, on).value();
  EXPECT_TRUE(check_next(on, smaller));
  EXPECT_EQ(smaller.departures, (Departures{1, smaller.version}));
  EXPECT_EQ(decode_layout(encode_layout(smaller)).value(), smaller);
  const Layout off = with_feed_of(smaller, "off");
  EXPECT_EQ(off, without_feeds(off));
}

TEST(Feeds, AProposalCannotHideALossFromCursors) {
  const Layout on = with_feed_of(layout_without_a_feed(), "1MiB");
  const Layout smaller = without_dead(on, {on.members.front().id}, on).value();
  Layout uncounted = smaller;
  uncounted.departures = {};
  EXPECT_FALSE(check_next(on, uncounted));
  Layout forgetful = successor_of(smaller);
  forgetful.departures = {};
  EXPECT_FALSE(check_next(smaller, forgetful));
  Layout continued = with_clear(on, {"b"}).value();
  continued.buckets.at("b").feed_since = on.version;
  EXPECT_FALSE(check_next(on, continued));
}

}  // namespace
}  // namespace dynakv
