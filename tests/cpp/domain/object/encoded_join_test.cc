#include "dynakv/domain/object/encoded_join.h"

#include <gtest/gtest.h>

#include "tests/cpp/support/heap_in_use.h"
#include "tests/cpp/support/samples.h"

namespace dynakv::test {
namespace {

Bytes bytes_of(const Object& object) {
  return object.is_absent() ? Bytes() : encode_object(object);
}

TEST(EncodedJoin, IsTheJoinOfTheObjectsI6) {
  Random random(1);
  for (int run = 0; run < 20'000; ++run) {
    const bool is_register = random.chance(1, 4);
    Object expected(is_register ? ObjectKind::last_write_wins : ObjectKind::siblings);
    EncodedJoin join(expected.kind());
    for (std::uint64_t count = random.below(4); count > 0; --count) {
      const Object next = is_register ? random_register(random) : random_object(random);
      expected.join(next);
      ASSERT_TRUE(join.add(bytes_of(next)));
    }
    ASSERT_EQ(join.object(), expected);
    ASSERT_EQ(join.encoded(), bytes_of(expected));
    ASSERT_EQ(join.is_absent(), expected.is_absent());
    ASSERT_TRUE(join.hides_something() || !ObjectOutline(expected).hides_something());
  }
}

TEST(EncodedJoin, KeepsAboutAsMuchAsItSaysI23) {
  constexpr std::size_t kLargeBytes = 1u << 20;
  Object older;
  older.put({}, dot(1, 1), payload(Bytes(kLargeBytes, 'v')));
  Object newer;
  newer.put(older.context(), dot(1, 2), payload("v"));
  const std::size_t before = heap_in_use();
  EncodedJoin join;
  ASSERT_TRUE(join.add(encode_object(older)));
  ASSERT_TRUE(join.add(encode_object(newer)));
  EXPECT_LT(heap_in_use(), before + join.bytes() + kLargeBytes / 4);
}

TEST(EncodedJoin, WhatItRefusesChangesNothing) {
  EncodedJoin join;
  Object object;
  object.put({}, dot(1, 1), payload("v"));
  ASSERT_TRUE(join.add(encode_object(object)));
  for (const Bytes& refused : {Bytes("no object"), encode_object(object) + "x"}) {
    const Status added = join.add(refused);
    ASSERT_FALSE(added);
    EXPECT_EQ(added.error().code, ErrorCode::corruption);
    EXPECT_EQ(join.object(), object);
  }
}

}  // namespace
}  // namespace dynakv::test
