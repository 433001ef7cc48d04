#include "dynakv/domain/object/premise.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/object_format.h"

namespace dynakv {
namespace {

/// An owner holds one value, on which the condition of another coordinator's write was judged.
class PremiseTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kWriteId = 0x4000;
  static constexpr Dot kRead{ActorId{1}, 1};
  static constexpr Dot kOwn{ActorId{2}, 1};

  PremiseTest() {
    held.put({}, kRead, {.value = "read"});
    premise.seen = held.context();
  }
  bool finds_rival() const { return has_rival(encode_premise(premise), encode_object(held)); }

  Object held;
  Premise premise{.write_id = kWriteId, .own = kOwn, .live = {kRead}};
};

TEST_F(PremiseTest, WhatTheConditionHasSeenIsNoRival) {
  EXPECT_FALSE(finds_rival());
  EXPECT_FALSE(has_rival(encode_premise(premise), {}));
}

TEST_F(PremiseTest, AnotherWriteIsARivalAlsoAfterItsRemoval) {
  Context other;
  other.add_isolated(Dot{ActorId{3}, 1});
  held.put({}, {ActorId{3}, 1}, {.value = "rival"});
  EXPECT_TRUE(finds_rival());
  held.remove(other);
  EXPECT_TRUE(finds_rival());
}

TEST_F(PremiseTest, TheRemovalOfWhatWasReadIsARival) {
  held.remove(premise.seen);
  EXPECT_TRUE(finds_rival());
}

TEST_F(PremiseTest, AnEarlierAttemptIsNoRival) {
  held.put(premise.seen, {ActorId{3}, 1}, {.value = "new", .write_id = kWriteId});
  premise.write_id = kWriteId + 1;
  EXPECT_FALSE(finds_rival());
}

TEST_F(PremiseTest, ALaterWriteOfTheSameCoordinatorIsNoRival) {
  held.put(premise.seen, {kOwn.actor, 2}, {.value = "later"});
  EXPECT_FALSE(finds_rival());
}

TEST_F(PremiseTest, MalformedBytesCountAsARival) {
  const Bytes whole = encode_premise(premise);
  EXPECT_TRUE(has_rival(whole.substr(0, whole.size() - 1), encode_object(held)));
  EXPECT_TRUE(has_rival(whole, "no object"));
}

}  // namespace
}  // namespace dynakv
