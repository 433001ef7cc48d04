#include "dynakv/domain/object/write_id.h"

#include <gtest/gtest.h>

#include <array>
#include <vector>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/object/reply_context.h"
#include "tests/cpp/support/samples.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv::test {
namespace {

constexpr std::uint64_t kSomeWrite = 0x1234'5600;
constexpr std::uint64_t kOtherWrite = 0x6543'2100;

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

TEST(Markers, I45AWriteThatHasSeenARetryVoidsItsFirstAttempt) {
  Object first;
  store_attempt(first, dot(1, 1), kSomeWrite);
  Object unread;
  store_attempt(unread, dot(3, 1), kOtherWrite);
  Object second = unread;
  store_attempt(second, dot(2, 1), kSomeWrite + 1);
  for (const Context& seen : {reply_context({}, dot(2, 1), unread, second, kSomeWrite + 1),
                              shown_siblings(second, {}).front().covers, second.context()}) {
    Object replaced = first;
    replaced.put(seen, dot(1, 2), {.value = "next"});
    EXPECT_EQ(ObjectOutline(replaced).dots, ShortList<Dot>{dot(1, 2)});
    Object deleted = first;
    deleted.remove(seen);
    EXPECT_EQ(deleted.live_count(), 0U);
  }
}

TEST(Markers, AWriterGetsNoneForAValueThatItHasNotRead) {
  Object before;
  store_attempt(before, dot(2, 1), kSomeWrite + 1);
  // The second number of runs makes the reply start from the object's context.
  for (const std::uint64_t run_count : {std::uint64_t{0}, std::uint64_t{kFewReplyRuns + 1}}) {
    Context seen;
    for (std::uint64_t run = 1; run <= run_count; ++run) seen.add_isolated(dot(3, 2 * run));
    Object after = before;
    after.put(seen, dot(1, 1), {.value = "own", .write_id = kOtherWrite + 1});
    after.void_earlier_attempts(kOtherWrite + 1, true);
    const Context reply = reply_context(seen, dot(1, 1), before, after, kOtherWrite + 1);
    EXPECT_FALSE(is_void(kSomeWrite, reply));
    EXPECT_TRUE(is_void(kOtherWrite, reply));
  }
}

}  // namespace
}  // namespace dynakv::test
