#include "dynakv/domain/layout/bucket_indexes.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dynakv/domain/index/index_definition.h"
#include "dynakv/domain/layout/bucket_clears.h"
#include "dynakv/domain/layout/next_layout.h"

namespace dynakv {
namespace {

Layout layout_without_an_index() {
  std::vector<Member> members;
  for (std::uint64_t i = 1; i <= 3; ++i) {
    members.push_back({.id = {i, i}, .name = "n" + std::to_string(i)});
  }
  return first_layout(members, {}, {{"sets", {.kind = ObjectKind::crdt}}}).value();
}

TEST(IndexDefinitions, HaveOneNameForEachMeaning) {
  EXPECT_EQ(parse_index(" a . b | c d , \\e\\-f : time ").error().code,
            ErrorCode::invalid_argument);
  EXPECT_EQ(parse_index(" a . b | c d , e\\-f : time ").value().name, "a.b|c d,e-f:time");
  EXPECT_EQ(parse_index("\\ a\\.b\\ ").value().fields[0].path[0][0], " a.b ");
  for (const char* bad : {"", "a,", "a..b", "a:date", "a:time:time", "a:time.b", "a[0]", "a\\",
                          "a\n", "\377", "a,b,c,d,e", "a.b.c.d.e.f.g.h.i"}) {
    EXPECT_FALSE(parse_index(bad)) << bad;
  }
  EXPECT_TRUE(parse_index("a,b,c,a.b.c.d.e.f.g.h"));
  EXPECT_TRUE(parse_index(Bytes(kIndexNameBytesMax, 'a')));
  EXPECT_FALSE(parse_index(Bytes(kIndexNameBytesMax + 1, 'a')));
}

TEST(BucketIndexes, AreCreatedAndDroppedByLayoutsThatChangeNothingElse) {
  const Layout first = layout_without_an_index();
  const Layout created = with_index(first, "b", "x, y").value();
  EXPECT_TRUE(check_next(first, created));
  EXPECT_TRUE(created.buckets.contains("b"));
  EXPECT_EQ(decode_layout(encode_layout(created)).value(), created);
  EXPECT_FALSE(with_index(created, "b", "x,y"));
  EXPECT_FALSE(with_index(created, "sets", "x"));
  EXPECT_EQ(next_layout(created, created.members).value().indexes, created.indexes);

  Layout other = created;
  other.buckets.at("b").kind = ObjectKind::last_write_wins;
  EXPECT_FALSE(check_next(first, other));
  other = successor_of(created);
  ++other.indexes.at("b").front().id;
  EXPECT_FALSE(check_next(created, other));

  const Layout dropped = without_index(created, "b", "x,y").value();
  EXPECT_TRUE(check_next(created, dropped));
  EXPECT_FALSE(dropped.has_feeds_or_indexes());
}

TEST(BucketIndexes, GetNewIdsInAClearAndEndWithADrop) {
  const Layout created = with_index(layout_without_an_index(), "b", "x").value();
  const Layout cleared = with_clear(created, {"b"}).value();
  EXPECT_TRUE(check_next(created, cleared));
  EXPECT_GT(find_index(cleared, "b", "x")->id, find_index(created, "b", "x")->id);
  EXPECT_TRUE(with_clear(created, {"b", true}).value().indexes.empty());
}

TEST(BucketIndexes, AreLimitedForABucketAndForTheCluster) {
  Layout layout = layout_without_an_index();
  for (std::size_t i = 0; i < kIndexCountMax; ++i) {
    const Bytes bucket = "b" + std::to_string(i / kBucketIndexesMax);
    layout = with_index(layout, bucket, "f" + std::to_string(i)).value();
    if (i + 1 == kBucketIndexesMax) {
      EXPECT_FALSE(with_index(layout, bucket, "more"));
    }
  }
  EXPECT_FALSE(with_index(layout, "another", "more"));
}

}  // namespace
}  // namespace dynakv
