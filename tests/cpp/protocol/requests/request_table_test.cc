#include "dynakv/protocol/requests/request_table.h"

#include <gtest/gtest.h>

#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "tests/cpp/support/check_guard.h"

namespace dynakv {
namespace {

class RequestTableTest : public ::testing::Test {
 protected:
  using Table = RequestTable<TrackedRequest>;
  using Numbers = std::vector<std::uint64_t>;

  static Instant second(int count) { return Instant{} + seconds(count); }
  Table::iterator add(std::uint64_t number) {
    return table.add(RequestId{number}, Origin{{1, 2}, RequestId{100 + number}}, second(10));
  }
  void reply(Table::iterator at) { table.reply(at->second, WriteReply{}, out); }
  Numbers due_at(int count) {
    Numbers due;
    table.for_each_due(second(count), out, [&](auto at) { due.push_back(to_number(at->first)); });
    return due;
  }

  Table table{TimerKind::write_deadline};
  Outbox out;
};

TEST_F(RequestTableTest, ARequestGetsExactlyOneReply) {
  const test::CheckGuard checks_throw;
  const auto at = add(1);
  EXPECT_THROW(table.erase(at), test::CheckFailed);
  reply(at);
  EXPECT_THROW(reply(at), test::CheckFailed);
  EXPECT_THROW((void)table.withdraw(at), test::CheckFailed);
  ASSERT_EQ(out.effects().size(), 1u);
  EXPECT_EQ(std::get<Send>(out.effects().front()).message.id, RequestId{101});
}

TEST_F(RequestTableTest, ARepliedRequestCountsOnlyWithItsMemory) {
  const auto waiting = add(1);
  const auto replied = add(2);
  table.set_bytes(waiting->second, 5);
  table.set_bytes(replied->second, 90);
  table.set_bytes(replied->second, 70);
  reply(replied);
  EXPECT_EQ(table.load().requests, 1u);
  EXPECT_EQ(table.load().bytes, 75u);
  EXPECT_EQ(table.oldest_replied_beyond(1), table.end());
  EXPECT_EQ(table.oldest_replied_beyond(0), replied);

  table.erase(replied);
  EXPECT_EQ(table.withdraw(waiting).request, RequestId{101});
  EXPECT_EQ(table.load().requests, 0u);
  EXPECT_EQ(table.load().bytes, 0u);
}

TEST_F(RequestTableTest, ARequestWakesOnceAtItsLatestTimeAndUnderItsLatestId) {
  const auto at = add(1);
  table.wake(at, second(1), out);
  table.wake(at, second(3), out);
  EXPECT_EQ(due_at(2), Numbers{});
  table.renumber(at, RequestId{7}, out);
  EXPECT_EQ(due_at(3), Numbers{7});
  EXPECT_EQ(due_at(4), Numbers{});
}

TEST_F(RequestTableTest, AVisitSkipsRequestsThatItErasesOrAdds) {
  add(1);
  const auto erased = add(2);
  add(3);
  reply(erased);
  Numbers visited;
  table.for_each([&](auto at) {
    if (visited.empty()) table.erase(erased);
    visited.push_back(to_number(at->first));
    add(10 + visited.back());
  });
  EXPECT_EQ(visited, (Numbers{1, 3}));
}

}  // namespace
}  // namespace dynakv
