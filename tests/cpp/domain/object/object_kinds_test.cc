#include "dynakv/domain/object/object_kinds.h"

#include <gtest/gtest.h>

#include <vector>

#include "tests/cpp/support/samples.h"

namespace dynakv::test {
namespace {

constexpr ObjectKind kLww = ObjectKind::last_write_wins;

Object written(ObjectKind kind, const Dot& name, const Bytes& value, std::uint64_t stamp) {
  Object object(kind);
  object.put({}, name, payload(value, stamp));
  return object;
}

TEST(ObjectKinds, NamesAndNumbersAreStable) {
  EXPECT_EQ(object_kind_named("siblings"), static_cast<ObjectKind>(0));
  EXPECT_EQ(object_kind_named("lww"), static_cast<ObjectKind>(1));
  EXPECT_EQ(object_kind_named("crdt"), static_cast<ObjectKind>(2));
  EXPECT_EQ(object_kind_named("strong"), static_cast<ObjectKind>(3));
  EXPECT_EQ(object_kind_named(""), std::nullopt);
  EXPECT_EQ(object_kind_names(), "'siblings', 'lww', 'crdt' or 'strong'");
}

TEST(ObjectKinds, EveryKindHasConsistentTraits) {
  for (int number = 0; number <= UINT8_MAX; ++number) {
    if (!is_object_kind(static_cast<std::uint8_t>(number))) continue;
    const auto kind = static_cast<ObjectKind>(number);
    const KindTraits traits = traits_of(kind);
    EXPECT_EQ(object_kind_named(traits.name), kind);
    // A stamp is never used twice, so the tombstones of strong buckets need no history.
    const bool reaping_needs_history = traits.is_reaped && kind != ObjectKind::strong;
    const bool needs_history =
        reaping_needs_history || traits.has_sessions || traits.writes_by_context;
    EXPECT_TRUE(is_causal(kind) || !needs_history) << traits.name;
  }
}

TEST(ObjectKinds, ARegisterKeepsTheLatestSibling) {
  Object object = written(ObjectKind::siblings, dot(1, 1), "later", 9);
  object.put({}, dot(2, 1), payload("earlier", 5));
  EXPECT_EQ(as_kind(kLww, object), written(kLww, dot(1, 1), "later", 9));
}

TEST(ObjectKinds, ARegisterBecomesOneSiblingAndItsDeletionATombstone) {
  Object object = written(kLww, dot(1, 4), "v", 5);
  EXPECT_EQ(values_of(as_kind(ObjectKind::siblings, object)), std::vector<Bytes>{"v"});
  object.put_deletion(dot(1, 5), HybridTime{6}, 0);
  const Object tombstone = as_kind(ObjectKind::siblings, object);
  EXPECT_TRUE(tombstone.siblings().empty());
  EXPECT_TRUE(tombstone.context().covers(dot(1, 5)));
}

TEST(ObjectKinds, ADeleteOfTheFormerKindStillRemovesItsValue) {
  const Object value = written(ObjectKind::siblings, dot(1, 1), "v", 5);
  Object tombstone = value;
  tombstone.remove(value.context());
  Object joined(kLww);
  join_as(kLww, joined, value);
  join_as(kLww, joined, tombstone);
  EXPECT_EQ(as_kind(kLww, joined).live_count(), 0U);
}

TEST(ObjectKinds, ReplicasOfDifferentKindsConvergeInOneExchange) {
  for (const ObjectKind kind : {ObjectKind::siblings, kLww}) {
    const Object a = written(ObjectKind::siblings, dot(1, 1), "a", 5);
    const Object b = written(kLww, dot(2, 1), "b", 7);
    Object at_a = a;
    Object at_b = b;
    join_as(kind, at_a, b);
    join_as(kind, at_b, a);
    EXPECT_EQ(at_a, at_b);
    EXPECT_EQ(at_a.kind(), kind);
    const auto expected = kind == kLww ? std::vector<Bytes>{"b"} : std::vector<Bytes>{"a", "b"};
    EXPECT_EQ(values_of(at_a), expected);
    join_as(kind, at_a, a);
    join_as(kind, at_a, b);
    EXPECT_EQ(at_a, at_b) << "a late copy changes nothing";
  }
}

}  // namespace
}  // namespace dynakv::test
