#include "dynakv/protocol/messages/body.h"

#include <gtest/gtest.h>

#include <memory>
#include <stdexcept>
#include <utility>

#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"

namespace dynakv::testing {
namespace {

TEST(BodyTest, GivesAccessOnlyToTheTypeThatItHolds) {
  Body body = GetReply{.object = "value"};
  EXPECT_EQ(row_of(body).name, "GetReply");
  EXPECT_EQ(get_as<GetReply>(body).object, "value");
  EXPECT_EQ(get_if<ErrorReply>(&body), nullptr);
  EXPECT_THROW(get_as<ErrorReply>(body), std::logic_error);
  EXPECT_TRUE(holds_alternative<Hello>(Body()));
}

// The record's use count is the number of live messages that hold it.
TEST(BodyTest, CopiesMovesAndDestroysItsMessageExactlyOnce) {
  const ExplainRecord record = std::make_shared<Explain>();
  {
    Body first = GetReply{.explain = record};
    Body second = first;
    EXPECT_EQ(record.use_count(), 3);
    Body third = ErrorReply{.explain = record};
    third = std::move(first);
    EXPECT_EQ(record.use_count(), 3);
    EXPECT_EQ(get_as<GetReply>(third).explain, record);
    second.emplace<Hello>();
    EXPECT_EQ(record.use_count(), 2);
    second = third;
    Body& same = second;
    second = std::move(same);
    EXPECT_EQ(get_as<GetReply>(second).explain, record);
    EXPECT_EQ(record.use_count(), 3);
  }
  EXPECT_EQ(record.use_count(), 1);
}

}  // namespace
}  // namespace dynakv::testing
