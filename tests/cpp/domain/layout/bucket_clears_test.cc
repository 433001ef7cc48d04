#include "dynakv/domain/layout/bucket_clears.h"

#include <gtest/gtest.h>

#include <string>

#include "dynakv/domain/layout/layout_steps.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

/// Four members, and a bucket "wide" with more replicas than the default.
Layout layout_to_clear() {
  std::vector<Member> members;
  for (std::uint64_t i = 1; i <= 4; ++i) {
    members.push_back({.id = {i, i}, .name = "n" + std::to_string(i)});
  }
  return first_layout(members, {}, {{"wide", {.n = 4}}}).value();
}

TEST(BucketClears, ADropRemovesThePropertiesAndTheOwnersThatOnlyItNeeded) {
  const Layout parent = layout_to_clear();
  EXPECT_TRUE(with_clear(parent, {"wide"})->buckets.contains("wide"));
  const Layout next = with_clear(parent, {"wide", true}).value();
  EXPECT_TRUE(check_next(parent, next));
  EXPECT_FALSE(next.buckets.contains("wide"));
  EXPECT_EQ(next.assignment.copies, 3u);
  EXPECT_EQ(decode_layout(encode_layout(next)).value(), next);
  EXPECT_EQ(decode_next(parent, encode_next(parent, next)).value(), next);
}

TEST(BucketClears, NoOtherChangeMayTouchTheEntries) {
  const Layout cleared = with_clear(layout_to_clear(), {"b"}).value();
  Layout forgetful = successor_of(cleared);
  forgetful.clears = {};
  EXPECT_FALSE(check_next(cleared, forgetful));
  Layout both = with_clear(cleared, {"c"}).value();
  both.buckets.erase("wide");
  EXPECT_FALSE(check_next(cleared, both));
  EXPECT_EQ(next_layout(cleared, cleared.members)->clears, cleared.clears);
}

TEST(BucketClears, TheLinkOmitsThemButElectionsSeeTheDifference) {
  const Layout parent = layout_to_clear();
  const Layout cleared = with_clear(parent, {"b"}).value();
  Layout bare = cleared;
  bare.clears = {};
  EXPECT_EQ(digest_of(bare), successor_of(cleared).parent);
  EXPECT_NE(digest_of(cleared), digest_of(with_clear(parent, {"c"}).value()));
}

TEST(BucketClears, OnlyEntriesThatEveryMemberHasArePruned) {
  Layout layout = layout_to_clear();
  for (std::size_t i = 0; i < kClearsKept + 20; ++i) {
    layout = with_clear(layout, {"b" + std::to_string(i)}).value();
  }
  EXPECT_EQ(layout.clears.versions.size(), kClearsKept + 20);
  const Layout partly = with_clear(layout, {"x", false, LayoutVersion{6}}).value();
  EXPECT_TRUE(check_next(layout, partly));
  EXPECT_EQ(partly.clears.pruned_until, LayoutVersion{6});
  EXPECT_EQ(cleared_after(partly, LayoutVersion{6}).size(), partly.clears.versions.size());
  EXPECT_EQ(with_clear(layout, {"x", false, layout.version})->clears.versions.size(), kClearsKept);
}

}  // namespace
}  // namespace dynakv
