// A put that is done on the bytes of its object must do just what any other put does.
#include "dynakv/protocol/requests/writes/write_event.h"
#include "dynakv/domain/object/reply_context.h"
#include "dynakv/protocol/messages/client/write_request.h"

#include <gtest/gtest.h>

#include "tests/cpp/support/samples.h"

namespace dynakv::test {
namespace {

WriteRequest random_write_to(const Object& object, Random& random) {
  WriteRequest write;
  write.kind = random.chance(1, 10) ? WriteKind::remove : WriteKind::put;
  write.context = random_context(random);
  if (random.chance(1, 2)) write.context.join(object.context());
  write.value = random.bytes(random.below(700));
  write.content_type = random.bytes(random.below(3));
  write.ttl = Duration{static_cast<std::int64_t>(random.below(3)) * 700'000};
  const bool is_retry = !object.siblings().empty() && random.chance(1, 5);
  write.write_id = is_retry ? object.siblings().front().payload.write_id : random.below(2);
  return write;
}

TEST(WriteEvent, APutOnTheBytesIsTheSameAsAnyOtherI3) {
  const CoordinatorOptions options;
  const DotSource next_dot = [] { return dot(2, 100); };
  // Some values have ended by then.
  const Now now{Instant{}, WallTime{1'004}};
  Random random(1);
  int replaced_count = 0;
  for (int i = 0; i < 20'000; ++i) {
    Object object = random_object(random);
    const Bytes stored = object.is_absent() ? Bytes() : encode_object(object);
    WriteRequest write = random_write_to(object, random);
    const WriteEvent event{write, write.context, next_dot};
    SimpleObject simple;
    ASSERT_EQ(decode_simple_object(stored, simple), object.siblings().size() <= 1) << i;
    if (object.siblings().size() > 1 || !replaces_all(write, write.context, simple)) continue;
    replaced_count += simple.sibling ? 1 : 0;
    simple.context.join(write.context);
    replace_all(now, write, event.next_dot(), simple);
    const Bytes encoded = encode_object(simple);

    const ObjectOutline before(object);
    object.expire(now.wall);
    const auto added = EventMaker(options).add(now, event, object);
    ASSERT_TRUE(added) << i;
    ASSERT_EQ(encoded, encode_object(object)) << i;
    ASSERT_EQ(simple.context, reply_context(added->seen, added->dot, before, object)) << i;
    const ObjectOutline outline = simple.outline();
    ASSERT_EQ(outline.dots, ObjectOutline(object).dots) << i;
    ASSERT_EQ(outline.has_lifetime, write.ttl > Duration{}) << i;
  }
  EXPECT_GT(replaced_count, 1000);
}

}  // namespace
}  // namespace dynakv::test
