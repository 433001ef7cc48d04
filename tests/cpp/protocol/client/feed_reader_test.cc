// A feed's reader and its scan, when only some of their requests succeed.
#include "dynakv/protocol/client/feed/feed_reader.h"

#include <gtest/gtest.h>

#include "dynakv/domain/object/feed_entry.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"

namespace dynakv {
namespace {

using Requests = std::vector<AnyOperation>;

Reply overloaded() { return {{}, ErrorReply{.error = {ErrorCode::overloaded, "too many"}}}; }

TEST(FeedScan, EndsAlthoughANodeAdmitsOnlyOneRangeReadOfEachRound) {
  FeedScan scan("b", {.kind = ObjectKind::strong}, {.stage = ScanPosition::Stage::items});
  const std::vector<Bytes> items{item_key("a", "1"), item_key("b", "1"), item_key("c", "1")};
  std::vector<Reply> replies;
  replies.emplace_back(OperationId{}, ScanReply{.names = {{items[0]}, {items[1]}, {items[2]}}});
  ASSERT_TRUE(scan.take(replies));

  std::vector<Bytes> listed;
  for (std::size_t left = items.size(); left > 0; --left) {
    ASSERT_EQ(scan.requests({}).size(), left);
    replies.clear();
    replies.emplace_back(OperationId{}, ItemRangeReply{.items = {{"1", {}}}});
    while (replies.size() < left) replies.push_back(overloaded());
    EXPECT_EQ(static_cast<bool>(scan.take(replies)), left == 1);
    for (auto& found = scan.found();
         !found.empty() && found.front().kind != FeedScan::Found::Kind::collection;
         found.pop_front()) {
      if (found.front().kind == FeedScan::Found::Kind::item) listed.push_back(found.front().key);
    }
  }
  EXPECT_EQ(listed, items);
  EXPECT_TRUE(scan.requests({}).empty());
}

TEST(FeedReader, ReadsTheJournalAgainAfterItHasWaitedWithinARound) {
  Layout layout;
  layout.members = {{.id = {1, 1}}};
  layout.buckets["b"] = {.n = 1, .feed_bytes = 1U << 20U};
  FeedCursor cursor = FeedCursor::at_start(layout, "b", false);
  cursor.positions[layout.members[0].id] = {.journal = 7};
  FeedReader reader({.bucket = "b"}, cursor);
  const auto answer = [&](Reply reply) {
    ASSERT_EQ(std::get<Requests>(reader.next({}, layout).value()).size(), 1U);
    std::vector<Reply> replies;
    replies.push_back(std::move(reply));
    reader.take({}, std::move(replies));
  };

  FeedPage page{.layout = layout.version, .journal = 7};
  ByteWriter out(page.entries);
  write_feed_entry({.key = "k"}, out);
  page.end = page.entries.size();
  answer({{}, std::move(page)});
  answer(overloaded());
  // This wait takes the notice of a further entry.
  ASSERT_TRUE(std::holds_alternative<FeedPause>(reader.next({}, layout).value()));
  answer({{}, GetReply{.object = encode_object(Object())}});

  EXPECT_FALSE(std::get<FeedBatch>(reader.next({}, layout).value()).is_caught_up);
  EXPECT_TRUE(std::holds_alternative<Requests>(reader.next({}, layout).value()));
}

}  // namespace
}  // namespace dynakv
