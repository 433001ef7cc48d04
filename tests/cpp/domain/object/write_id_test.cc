#include "dynakv/domain/object/write_id.h"

#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/reply_context.h"
#include "tests/cpp/support/samples.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv::test {
namespace {

constexpr std::uint64_t kSomeWrite = 0x1234'5600;

void store_attempt(Object& object, const Dot& at, std::uint64_t id) {
  object.put({}, at, {.value = "v", .write_id = id});
  if (attempt_number(id) > 0) object.void_earlier_attempts(id, true);
}

TEST(Markers, I45AJoinDropsEarlierAttemptsInEitherOrder) {
  Object first;
  Object second;
  store_attempt(first, dot(1, 1), kSomeWrite);
  store_attempt(first, dot(1, 2), kSomeWrite + 0x100);
  store_attempt(second, dot(2, 1), kSomeWrite + 1);
  Object both = first;
  both.join(second);
  second.join(first);
  EXPECT_EQ(both, second);
  EXPECT_EQ(ObjectOutline(both).dots, (ShortList<Dot>{dot(1, 2), dot(2, 1)}));
  EXPECT_TRUE(both.context().covers(dot(1, 1)));
  EXPECT_EQ(decode_object(encode_object(both)).value(), both);
}

TEST(Markers, I6JoinsWithMarkersAreAssociativeAndIdempotent) {
  const std::uint64_t seed = seed_from_environment().value_or(1);
  Random random(seed);
  for (int run = 0; run < 5'000; ++run) {
    std::array<Object, 3> replicas;
    for (std::uint64_t counter = 1; counter <= 8; ++counter) {
      const std::uint64_t at = random.below(replicas.size());
      const std::uint64_t id = (kSomeWrite << 8 * random.below(2)) + random.below(4);
      Object& own = replicas.at(at);
      if (!is_void(id, own.context())) store_attempt(own, dot(at + 1, counter), id);
      if (random.chance(1, 4)) own.remove(Context(own.context()));
      if (random.chance(1, 4)) own.join(Object(replicas.at(random.below(replicas.size()))));
    }
    auto [left, middle, right] = replicas;
    left.join(middle);
    left.join(right);
    right.join(middle);
    right.join(replicas[0]);
    ASSERT_EQ(left, right) << replay_command(seed);
    right.join(left);
    ASSERT_EQ(left, right) << replay_command(seed);
  }
}

TEST(Markers, NoEventCountsAsOne) {
  EXPECT_TRUE(is_marker(marker_of(kSomeWrite + kLastAttempt)));
  EXPECT_FALSE(is_marker({ActorId{kSomeWrite}, kMarkerOrigin - 1}));
  EXPECT_FALSE(is_marker({ActorId{kSomeWrite}, kMarkerOrigin + kLastAttempt + 1}));
  EXPECT_FALSE(is_marker({kStampActor, kMarkerOrigin + 1}));
}

TEST(Markers, ReadersAndWritersReceiveNone) {
  Object object;
  store_attempt(object, dot(1, 1), kSomeWrite + 1);
  EXPECT_TRUE(has_markers(object.context()));
  EXPECT_FALSE(has_markers(reply_context({}, dot(1, 1), Object(), object)));
  object.prepare_for_reader({});
  EXPECT_FALSE(has_markers(object.context()));
  EXPECT_EQ(object.live_count(), 1U);
}

}  // namespace
}  // namespace dynakv::test
