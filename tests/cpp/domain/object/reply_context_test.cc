#include "dynakv/domain/object/reply_context.h"

#include <gtest/gtest.h>

#include <array>
#include <set>
#include <vector>

#include "tests/cpp/support/samples.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv::test {
namespace {

TEST(ReplyContext, I3WritersThatNeverReadStaySmallAndSpareEachOther) {
  for (const ObjectKind kind : {ObjectKind::siblings, ObjectKind::last_write_wins}) {
    Object object(kind);
    std::array<Context, 3> writers;
    for (std::uint64_t counter = 1; counter <= 3'000; ++counter) {
      Context& seen = writers.at(counter % writers.size());
      const Dot own = dot(1 + counter / 7 % 2, counter);
      const ObjectOutline before(object);
      object.put(seen, own, {.value = "v", .written_at = {counter}});
      seen = reply_context(seen, own, before, object);
      ASSERT_LE(seen.isolated().size(), kFewReplyRuns);
      for (const Sibling& each : object.siblings()) {
        ASSERT_EQ(seen.covers(each.dot), each.dot == own);
      }
    }
    EXPECT_EQ(object.live_count(), kind == ObjectKind::siblings ? writers.size() : 1);
  }
}

TEST(ReplyContext, AContextWithoutSomeDotsCoversExactlyTheOthers) {
  const std::uint64_t seed = seed_from_environment().value_or(1);
  Random random(seed);
  const auto any_dot = [&] { return dot(1 + random.below(3), 1 + random.below(12)); };
  for (int run = 0; run < 5'000; ++run) {
    Context whole;
    std::set<Dot> taken;
    for (int i = 0; i < 10; ++i) {
      random.chance(1, 5) ? whole.advance(any_dot()) : whole.add_isolated(any_dot());
      taken.insert(any_dot());
    }
    Context expected;
    for (std::uint64_t i = 0; i < 36; ++i) {
      const Dot each = dot(1 + i / 12, 1 + i % 12);
      if (whole.covers(each) && !taken.contains(each)) expected.add_isolated(each);
    }
    ASSERT_EQ(whole.without(std::vector(taken.begin(), taken.end())), expected)
        << replay_command(seed);
  }
}

TEST(ReplyContext, TheHighestCounterCanBeLeftOut) {
  Context whole;
  whole.advance(dot(1, UINT64_MAX));
  Context expected;
  expected.advance(dot(1, UINT64_MAX - 1));
  EXPECT_EQ(whole.without(std::array{dot(1, UINT64_MAX)}), expected);
}

}  // namespace
}  // namespace dynakv::test
