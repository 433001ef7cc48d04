// What a coordinator does with a write of which it already holds an earlier attempt.
#include <gtest/gtest.h>

#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/requests/writes/write_event.h"

namespace dynakv {
namespace {

/// Applies an attempt, and adds its dot to the context of the next, as a client does.
void apply_attempt(Object& object, Context& context, ActorId coordinator) {
  WriteRequest request{.context = context, .value = "v"};
  request.write_id = 7;
  const CoordinatorOptions options;
  const WriteEvent event{request, context, [&] { return Dot{coordinator, 1}; }};
  context.add_isolated(EventMaker(options).add(Now{}, event, object).value().dot.value_or(Dot{}));
}

TEST(MovedWrite, AThirdAttemptThatFindsTheFirstSupersedesTheSecondToo) {
  Object first;
  Object second;
  Context context;
  apply_attempt(first, context, ActorId{1});
  apply_attempt(second, context, ActorId{2});
  apply_attempt(first, context, ActorId{3});
  EXPECT_TRUE(first.context().descends(context));
  first.join(second);
  EXPECT_EQ(first.siblings().size(), 1U);
}

TEST(MovedWrite, ASecondAttemptThatFindsTheFirstAddsNothing) {
  Object object;
  Context context;
  apply_attempt(object, context, ActorId{1});
  const Object before = object;
  apply_attempt(object, context, ActorId{2});
  EXPECT_TRUE(object == before);
}

}  // namespace
}  // namespace dynakv
