#include "dynakv/domain/object/typed_editor.h"

#include <gtest/gtest.h>

#include <array>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "dynakv/base/random.h"
#include "dynakv/domain/object/expired_values.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_value.h"

namespace dynakv {
namespace {

using Texts = std::map<Bytes, Bytes>;
constexpr std::int64_t kLargest = std::numeric_limits<std::int64_t>::max();

/// One replica of one key.
struct TypedReplica {
  explicit TypedReplica(std::uint64_t id) : actor(static_cast<ActorId>(id)) {}

  Result<StepResults> try_apply(const TypedOperation& operation) {
    const auto next_dot = [this] { return Dot{actor, ++counter}; };
    return apply_operation(
        operation, {.wall = wall, .next_dot = next_dot, .erasable_until_ms = erasable_until_ms},
        object);
  }
  std::int64_t apply(StepKind kind, BytesView name = {}, BytesView value = {}) {
    return try_apply({.steps = {{kind, name, value}}}).value().at(0);
  }
  std::int64_t apply(StepKind kind, std::int64_t number, BytesView name = {}) {
    return try_apply({.steps = {{kind, name, {}, number}}}).value().at(0);
  }
  /// Also checks that the object is unchanged.
  ErrorCode error_of(const TypedOperation& operation) {
    const Object before = object;
    const auto result = try_apply(operation);
    EXPECT_EQ(object, before);
    return result ? ErrorCode::internal : result.error().code;
  }
  void receive(const TypedReplica& other) {
    object.join(decode_object(encode_object(other.object)).value());
  }
  Texts texts() const {
    Texts all;
    for (const auto& [name, cell] : read_typed(object, wall).cells) all[Bytes(name)] = cell.text();
    return all;
  }
  Bytes scalar() const { return texts()[""]; }

  ActorId actor;
  std::uint64_t counter = 0;
  WallTime wall{1000};
  std::optional<std::int64_t> erasable_until_ms;
  Object object{ObjectKind::crdt};
};

class TypedEditorTest : public ::testing::Test {
 protected:
  void exchange() {
    a.receive(b);
    b.receive(a);
    EXPECT_EQ(a.object, b.object);
  }

  TypedReplica a{1};
  TypedReplica b{2};
};

TEST_F(TypedEditorTest, ADeadlineSparesWhatWasWrittenAfterItPassed) {
  a.apply(StepKind::add_member, "old");
  exchange();
  a.apply(StepKind::expire_in, 10);
  b.wall = {1009};
  b.apply(StepKind::add_member, "before");
  b.wall = {1010};
  b.apply(StepKind::add_member, "after");
  exchange();
  const Texts spared{{"after", ""}};
  EXPECT_EQ(b.texts(), spared);
  EXPECT_EQ(a.texts(), spared) << "also by a clock that is behind";
  EXPECT_EQ(read_typed(b.object, b.wall).expires_at_ms, 0);
  Object shown = b.object;
  EXPECT_EQ(shown.expire(b.wall), 3U);
  EXPECT_EQ(shown.siblings().size(), 1U);
  // What lapsed does not return when the entry that replaced it goes.
  EXPECT_EQ(a.apply(StepKind::remove_member, "after"), 1);
  EXPECT_TRUE(a.object.siblings().empty());
}

/// Both have a field "old" and a counter "n" of 100, until 2000. The second finds them expired.
class StaleReplicaTest : public TypedEditorTest {
 protected:
  StaleReplicaTest() {
    a.erasable_until_ms = b.erasable_until_ms = 0;
    b.apply(StepKind::put_field, "old", "v");
    b.apply(StepKind::increment_field, 100, "n");
    b.apply(StepKind::expire_at, 2000);
    exchange();
    b.wall = {2500};
  }
  std::int64_t expiry() const { return read_typed(b.object, b.wall).expires_at_ms; }
};

/// Both replicas hold a plain value that was written at 1000 and expires at 2000.
class StubTest : public TypedEditorTest {
 protected:
  StubTest() {
    a.erasable_until_ms = b.erasable_until_ms = 0;
    put(a, kLong);
    exchange();
    a.wall = b.wall = {1500};
  }
  static void put(TypedReplica& replica, BytesView value) {
    replica.apply(StepKind::put, BytesView(), value);
    replica.apply(StepKind::expire_at, 2000);
  }

  const Bytes kLong = Bytes(1000, 'x');
};

TEST_F(StubTest, IsSmallAndNeverShown) {
  EXPECT_EQ(free_expired(b.object, {{1999}, 1500}), 0U);
  EXPECT_EQ(free_expired(b.object, {{2000}, 1500}), 1U);
  EXPECT_LT(encode_object(b.object).size(), 100U);
  EXPECT_EQ(free_expired(b.object, {{2000}, 1500}), 0U);
  b.object.expire({1000});
  EXPECT_FALSE(ObjectOutline(b.object).has_stubs);
}

TEST_F(StubTest, GivesWayToTheExtendedValue) {
  a.apply(StepKind::expire_at, 9000);
  ASSERT_EQ(free_expired(b.object, {{2000}, 1500}), 1U);
  exchange();
  b.wall = {8999};
  EXPECT_EQ(b.scalar(), kLong);
}

TEST_F(StubTest, TakesItsValueAlongWhenTheKeyIsDeleted) {
  a.apply(StepKind::expire_at, 9000);
  ASSERT_EQ(free_expired(b.object, {{2000}, 1500}), 1U);
  b.wall = {2000};
  b.apply(StepKind::clear);
  exchange();
  EXPECT_EQ(b.texts(), Texts{});
}

TEST_F(StubTest, IsNotMadeIfAnUnreachableReplicaMayHoldWhatTheValueReplaced) {
  put(b, kLong + "second");
  put(b, kLong + "third");
  EXPECT_EQ(free_expired(b.object, {{2000}, 1000}), 0U);
  EXPECT_EQ(free_expired(b.object, {{2000}, 999}), 1U);
}

TEST_F(StubTest, IsNotMadeOfFieldsOrOfAValueOfUnknownOrigin) {
  a.apply(StepKind::clear);
  a.apply(StepKind::put_field, kLong, kLong);
  a.apply(StepKind::expire_at, 2000);
  EXPECT_EQ(free_expired(a.object, {{2000}, 0}), 0U);
  put(a, kLong);
  EXPECT_EQ(free_expired(a.object, {{2000}, 0}), 0U);
}

/// Three replicas that write, free and merge at random, while time passes.
std::array<TypedReplica, 3> replicas_with_stubs(Random& random) {
  std::array replicas{TypedReplica(1), TypedReplica(2), TypedReplica(3)};
  for (std::int64_t now = 1000; now < 5000; now += 100) {
    TypedReplica& replica = replicas.at(random.below(replicas.size()));
    replica.wall = {now};
    replica.erasable_until_ms = 0;
    const std::uint64_t choice = random.below(6);
    if (choice < 2) replica.apply(StepKind::put, BytesView(), Bytes(20, 'x'));
    if (choice < 3) replica.apply(StepKind::expire_in, random.between(100, 900));
    if (choice == 3) replica.apply(StepKind::clear);
    if (choice == 4) replica.receive(replicas.at(random.below(replicas.size())));
    if (choice == 5) free_expired(replica.object, {replica.wall});
  }
  return replicas;
}

TEST(StubLawsTest, JoinsAreIdempotentCommutativeAndAssociative) {
  const auto joined = [](Object left, const Object& right) {
    left.join(right);
    return left;
  };
  int stub_count = 0;
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    Random random(seed);
    const auto [a, b, c] = replicas_with_stubs(random);
    stub_count += ObjectOutline(a.object).has_stubs ? 1 : 0;
    const Object both = joined(a.object, b.object);
    ASSERT_EQ(both, joined(b.object, a.object)) << "seed " << seed;
    ASSERT_EQ(both, joined(both, a.object)) << "seed " << seed;
    ASSERT_EQ(joined(both, c.object), joined(a.object, joined(b.object, c.object)))
        << "seed " << seed;
  }
  EXPECT_GT(stub_count, 100);
}

TEST_F(StaleReplicaTest, ADisputedDeadlineAllowsOnlyPutsAndDeletes) {
  b.wall = {1500, 500};
  for (const StepKind kind : {StepKind::put_field, StepKind::remove_field, StepKind::expire_in}) {
    EXPECT_EQ(b.error_of({.steps = {{kind, "old", "v", 1}}}), ErrorCode::quorum_unavailable);
  }
  const TypedStep put{StepKind::put, {}, "v"};
  EXPECT_EQ(b.error_of({.steps = {put, {StepKind::expire_at, {}, {}, 2000}}}),
            ErrorCode::quorum_unavailable);
  EXPECT_TRUE(b.try_apply({.steps = {put, {StepKind::expire_in, {}, {}, 1}}}));
  a.wall = {1500, 499};
  EXPECT_EQ(a.apply(StepKind::put_field, "new", "v"), 1);
}

TEST_F(StaleReplicaTest, HiddenEntriesReturnWithTheirExtension) {
  a.apply(StepKind::expire_at, 3000);
  EXPECT_EQ(b.apply(StepKind::expire_in, 10), 0);
  EXPECT_EQ(b.apply(StepKind::increment_field, 1, "n"), 1);
  b.apply(StepKind::expire_at, 9000);
  EXPECT_EQ(b.texts(), (Texts{{"n", "1"}}));
  b.wall = {5000};
  b.apply(StepKind::expire_at, 9500);
  exchange();
  EXPECT_EQ(b.texts(), (Texts{{"old", "v"}, {"n", "101"}}));
  EXPECT_EQ(expiry(), 9500);
}

TEST_F(StaleReplicaTest, AnExtensionThatHasPassedTooRevivesNothing) {
  a.apply(StepKind::expire_at, 2400);
  b.apply(StepKind::put_field, "new", "v");
  b.apply(StepKind::expire_at, 0);
  exchange();
  EXPECT_EQ(b.texts(), (Texts{{"new", "v"}}));
  EXPECT_EQ(expiry(), 0);
}

TEST_F(StaleReplicaTest, AChainOfExtensionsOutlastsAConcurrentOneThatHasPassed) {
  b.wall = {1500};
  b.apply(StepKind::expire_at, 2200);
  for (; a.wall.milliseconds < 5000; a.wall.milliseconds += 500) a.apply(StepKind::expire_in, 900);
  exchange();
  EXPECT_EQ(a.texts(), (Texts{{"old", "v"}, {"n", "100"}}));
}

TEST_F(StaleReplicaTest, AWriterWithoutAReplicaRevivesNothing) {
  TypedReplica fallback(3);
  fallback.wall = b.wall;
  fallback.erasable_until_ms = 0;
  fallback.apply(StepKind::put_field, "new", "v");
  fallback.apply(StepKind::expire_in, 1000);
  b.receive(fallback);
  EXPECT_EQ(b.texts(), (Texts{{"new", "v"}}));
}

TEST_F(StaleReplicaTest, RemovalsAndPutsTakeHiddenEntriesToo) {
  a.apply(StepKind::expire_at, 9000);
  EXPECT_EQ(b.apply(StepKind::remove_field, "old"), 0);
  exchange();
  EXPECT_EQ(b.texts(), (Texts{{"n", "100"}}));
  b.wall = {9000};
  b.apply(StepKind::put, "", "plain");
  EXPECT_EQ(b.object.siblings().size(), 2U);
}

TEST_F(StaleReplicaTest, ADeleteDoesNotReviveWhatItHasNotSeen) {
  a.apply(StepKind::put_field, "unseen", "v");
  EXPECT_EQ(b.apply(StepKind::clear), 0);
  exchange();
  EXPECT_EQ(b.texts(), Texts{});
}

TEST_F(StaleReplicaTest, AClockThatIsBehindWritesIntoTheNewestPeriod) {
  b.apply(StepKind::put_field, "new", "v");
  exchange();
  a.apply(StepKind::put_field, "newer", "v");
  EXPECT_EQ(a.texts(), (Texts{{"new", "v"}, {"newer", "v"}}));
}

TEST_F(StaleReplicaTest, ConditionsIgnoreHiddenEntries) {
  for (const auto condition : {TypedCondition::if_unchanged, TypedCondition::if_absent}) {
    EXPECT_TRUE(b.try_apply({condition, {{StepKind::expect_entries, {}, {}, 0}}}));
  }
}

TEST_F(StaleReplicaTest, OnlyWhatAllOwnersFoundExpiredIsErased) {
  b.erasable_until_ms = 1999;
  b.apply(StepKind::put_field, "new", "v");
  EXPECT_EQ(b.object.siblings().size(), 4U);
  Object reaped = b.object;
  EXPECT_EQ(drop_hidden_entries(reaped), 3U);
  b.erasable_until_ms = 2000;
  b.apply(StepKind::remove_field, "absent");
  EXPECT_EQ(b.object.siblings(), reaped.siblings());
}

TEST_F(StaleReplicaTest, ABusyKeyKeepsTheOldestPeriodAndFewOthers) {
  a.apply(StepKind::expire_at, 0);
  for (int window = 0; window < 50; ++window, b.wall.milliseconds += 100) {
    ASSERT_EQ(b.apply(StepKind::increment_field, 1, "n"), 1);
    b.apply(StepKind::expire_in, 100);
  }
  EXPECT_EQ(b.object.siblings().size(), 3 + 2 * kHiddenPeriodsMax);
  exchange();
  EXPECT_TRUE(b.texts().contains("old"));
}

TEST_F(TypedEditorTest, ADeadlineCoversAllThatItHasSeen) {
  b.wall = {9000};
  b.apply(StepKind::add_member, "from a clock that is ahead");
  exchange();
  a.apply(StepKind::expire_in, 10);
  exchange();
  EXPECT_TRUE(b.texts().empty());
  b.apply(StepKind::add_member, "again");
  b.apply(StepKind::expire_at, 1);
  EXPECT_TRUE(b.texts().empty());
}

TEST_F(TypedEditorTest, ADeleteByContextRemovesTheIncrementsThatWereRead) {
  a.apply(StepKind::increment_field, 100, "n");
  a.apply(StepKind::increment_field, 7, "untouched");
  const Context read = a.object.context();
  const auto seen = decode_observation(encode_observation(observe_read(a.object, a.wall))).value();
  a.apply(StepKind::increment_field, 1, "n");
  exchange();
  const auto remove = [&](TypedReplica& at, const Observation* observed) {
    const auto next_dot = [&at] { return Dot{at.actor, ++at.counter}; };
    return apply_operation({.steps = {{StepKind::clear}}},
                           {at.wall, next_dot, &read, true, observed}, at.object);
  };
  EXPECT_EQ(remove(a, nullptr).error().code, ErrorCode::condition_failed);
  // At the run's own actor and elsewhere, and more than once.
  for (TypedReplica* at : {&a, &b, &a}) ASSERT_TRUE(remove(*at, &seen).has_value());
  a.apply(StepKind::increment_field, 2, "n");
  exchange();
  EXPECT_EQ(a.texts(), (Texts{{"n", "3"}}));
}

TEST_F(TypedEditorTest, ExpectedEntriesDetectARemovalAfterTheRead) {
  a.apply(StepKind::add_member, "kept");
  a.apply(StepKind::add_member, "removed");
  const auto count = static_cast<std::int64_t>(read_typed(a.object, a.wall).entry_count);
  const TypedOperation checked{.steps = {{StepKind::expect_entries, {}, {}, count}}};
  EXPECT_TRUE(a.try_apply(checked));
  a.apply(StepKind::remove_member, "removed");
  EXPECT_EQ(a.error_of(checked), ErrorCode::condition_failed);
}

TEST_F(TypedEditorTest, EqualConcurrentIncrementsAddUp) {
  a.apply(StepKind::increment, 1);
  b.apply(StepKind::increment, 1);
  exchange();
  EXPECT_EQ(a.apply(StepKind::increment, -5), -3);
  EXPECT_EQ(a.object.siblings().size(), 2U);
}

TEST_F(TypedEditorTest, ADeleteRemovesOnlyTheIncrementsThatItSaw) {
  a.apply(StepKind::increment, 100);
  exchange();
  b.apply(StepKind::clear);
  a.apply(StepKind::increment, 1);
  exchange();
  EXPECT_EQ(b.scalar(), "1");
}

TEST_F(TypedEditorTest, ADeleteByTheOnlyWriterLeavesNoEntry) {
  a.apply(StepKind::increment, 100);
  a.apply(StepKind::expire_in, 5000);
  EXPECT_EQ(a.apply(StepKind::clear), 1);
  EXPECT_TRUE(a.object.siblings().empty());
  EXPECT_EQ(a.apply(StepKind::clear), 0);
}

TEST_F(TypedEditorTest, IncrementsAddToAnIntegerValueOnly) {
  a.apply(StepKind::put, "", "40");
  EXPECT_EQ(a.apply(StepKind::increment, 2), 42);
  for (const BytesView text : {"", "04", "+4", "4 ", "-0", "9223372036854775808"}) {
    a.apply(StepKind::put, "", text);
    EXPECT_EQ(a.error_of({.steps = {{StepKind::increment, {}, {}, 1}}}), ErrorCode::not_an_integer);
  }
}

TEST_F(TypedEditorTest, AFailedStepUndoesTheEarlierOnes) {
  a.apply(StepKind::increment_field, kLargest, "n");
  EXPECT_EQ(a.error_of({.steps = {{StepKind::put_field, "f", "v"},
                                  {StepKind::increment_field, "n", {}, 1}}}),
            ErrorCode::overflow);
  EXPECT_EQ(a.error_of({.steps = {{StepKind::add_member, "m"}}}), ErrorCode::wrong_type);
}

TEST_F(TypedEditorTest, AConcurrentOverflowSaturatesAndLosesNothing) {
  a.apply(StepKind::increment, kLargest);
  b.apply(StepKind::increment, kLargest);
  exchange();
  EXPECT_EQ(a.scalar(), std::to_string(kLargest));
  EXPECT_EQ(a.apply(StepKind::increment, -kLargest), kLargest);
  EXPECT_EQ(a.apply(StepKind::increment, -kLargest), 0);
}

TEST_F(TypedEditorTest, TheNewestOfTwoConcurrentTypesIsShownAndTheOtherNeverReturns) {
  a.apply(StepKind::increment, 7);
  b.wall.milliseconds += 1;
  b.apply(StepKind::add_member, "m");
  exchange();
  EXPECT_EQ(read_typed(a.object, a.wall).type_name(), "set");
  a.apply(StepKind::remove_member, "m");
  EXPECT_EQ(a.texts(), Texts{});
}

TEST_F(TypedEditorTest, AnExpiredKeyStartsEmptyAndPermanent) {
  a.apply(StepKind::add_member, "old");
  a.apply(StepKind::expire_in, 10);
  a.wall.milliseconds += 10;
  EXPECT_EQ(a.texts(), Texts{});
  EXPECT_EQ(a.apply(StepKind::expire_at, 0), 0);
  EXPECT_EQ(a.apply(StepKind::increment, 1), 1);
  EXPECT_EQ(read_typed(a.object, a.wall).expires_at_ms, 0);
}

TEST_F(TypedEditorTest, TheLongerOfConcurrentExpiriesWins) {
  a.apply(StepKind::put, "", "old");
  exchange();
  a.apply(StepKind::expire_at, 5000);
  b.apply(StepKind::expire_at, 9000);
  exchange();
  EXPECT_EQ(read_typed(a.object, a.wall).expires_at_ms, 9000);
  a.apply(StepKind::expire_at, 2000);
  b.apply(StepKind::put, "", "permanent");
  exchange();
  EXPECT_EQ(read_typed(a.object, a.wall).expires_at_ms, 0);
}

TEST_F(TypedEditorTest, AnExpiryDoesNotReviveAConcurrentlyDeletedKey) {
  a.apply(StepKind::add_member, "m");
  exchange();
  a.apply(StepKind::clear);
  b.apply(StepKind::expire_in, 5000);
  exchange();
  EXPECT_EQ(a.object.live_count(), 0U);
  EXPECT_FALSE(ObjectOutline(a.object).has_lasting);
}

TEST_F(TypedEditorTest, ASetThatAJoinMadeTooLargeCanShrinkButNotGrow) {
  std::vector<Bytes> names;
  for (std::size_t i = 0; i < kTypedCountMax; ++i) names.push_back(std::to_string(i));
  TypedOperation fill;
  for (const Bytes& name : names) fill.steps.push_back({StepKind::add_member, name});
  ASSERT_TRUE(a.try_apply(fill));
  const TypedOperation one_more{.steps = {{StepKind::add_member, "more"}}};
  EXPECT_EQ(a.error_of(one_more), ErrorCode::value_too_large);
  b.apply(StepKind::add_member, "x");
  b.apply(StepKind::add_member, "y");
  exchange();
  EXPECT_EQ(a.apply(StepKind::add_member, "x"), 0);
  EXPECT_EQ(a.apply(StepKind::remove_member, "y"), 1);
  EXPECT_EQ(a.error_of(one_more), ErrorCode::value_too_large);
}

TEST_F(TypedEditorTest, StatisticsCountNoSiblingsAndTakeMarksForATombstone) {
  a.apply(StepKind::increment, 1);
  b.apply(StepKind::increment, 1);
  exchange();
  EXPECT_TRUE(shape_of(encode_object(a.object)).has_value);
  EXPECT_FALSE(shape_of(encode_object(a.object)).has_siblings);
  a.apply(StepKind::clear);
  ASSERT_EQ(a.object.siblings().size(), 1U);
  EXPECT_FALSE(shape_of(encode_object(a.object)).has_value);
}

TEST_F(TypedEditorTest, OnlyUnusedMarksAreDropped) {
  a.apply(StepKind::increment_field, 100, "goes on");
  a.apply(StepKind::increment_field, 5, "ends");
  exchange();
  b.apply(StepKind::clear);
  a.apply(StepKind::increment_field, 1, "goes on");
  exchange();
  drop_unused_marks(a.object);
  EXPECT_EQ(a.object.siblings().size(), 2U);
  EXPECT_EQ(a.texts(), (Texts{{"goes on", "1"}}));
}

TEST_F(TypedEditorTest, AValueKeepsItsContentAndExpiryAcrossKinds) {
  Object plain;
  plain.put({}, {a.actor, 1}, {.value = "v", .expires_at_ms = 2000});
  b.object = as_kind(ObjectKind::crdt, plain);
  EXPECT_EQ(b.scalar(), "v");
  EXPECT_EQ(read_typed(b.object, b.wall).expires_at_ms, 2000);
  EXPECT_EQ(as_kind(ObjectKind::siblings, b.object), plain);
}

TEST_F(TypedEditorTest, MalformedEntriesAndOperationsAreRefused) {
  for (const BytesView entry : {"", "\x05", "\x81x", "\x02short", "\x04short"}) {
    Context context;
    context.advance({a.actor, 1});
    EXPECT_FALSE(Object::from_parts(ObjectKind::crdt, context, {{{a.actor, 1}, {Bytes(entry)}}}));
  }
  const Bytes good = encode_operation({.steps = {{StepKind::put_field, "f", "v"}}}).value();
  EXPECT_EQ(decode_operation(good).value().steps[0].value, "v");
  for (std::size_t size = 0; size < good.size(); ++size) {
    EXPECT_FALSE(decode_operation(BytesView(good).substr(0, size)));
  }
  EXPECT_FALSE(encode_operation({.steps = {{static_cast<StepKind>(99)}}}));
  EXPECT_FALSE(encode_operation({.steps = {{StepKind::expire_in, {}, {}, kLargest}}}));
}

/// A map whose field "n" is a counter and whose other fields act as members, beside the set of
/// events that each state includes.
class TypedSchedule {
 public:
  explicit TypedSchedule(std::uint64_t seed) : random_(seed) {}

  /// Whether the replica that took the step shows what its causal history implies.
  bool step() {
    State& state = states_.at(random_.below(states_.size()));
    const Bytes name = random_.chance(1, 2) ? "n" : random_.chance(1, 2) ? "a" : "b";
    const std::uint64_t action = random_.below(100);
    if (action < 36) {
      const std::int64_t amount = random_.between(-3, 100);
      state.replica.apply(name == "n" ? StepKind::increment_field : StepKind::put_field, amount,
                          name);
      state.history.insert(events_.size());
      events_.push_back({name, amount, {}});
    } else if (action < 54) {
      const bool clears_all = action < 40;
      state.replica.apply(clears_all ? StepKind::clear : StepKind::remove_field, name);
      Event removal;
      for (const std::size_t seen : state.history) {
        if (clears_all || events_[seen].name == name) removal.removes.insert(seen);
      }
      state.history.insert(events_.size());
      events_.push_back(removal);
    } else if (action < 56) {
      state = {TypedReplica(++actor_count_), {}};  // a lost disk
    } else if (!sent_.empty()) {
      const std::size_t window = random_.chance(4, 5) ? 8 : sent_.size();
      const State& other = sent_[sent_.size() - 1 - random_.below(std::min(window, sent_.size()))];
      state.replica.receive(other.replica);
      state.history.insert(other.history.begin(), other.history.end());
    }
    sent_.push_back(state);
    return state.replica.texts() == expected(state.history);
  }

 private:
  struct State {
    TypedReplica replica;
    std::set<std::size_t> history;
  };
  struct Event {
    /// Empty for a removal.
    Bytes name;
    std::int64_t amount = 0;
    std::set<std::size_t> removes;
  };

  Texts expected(const std::set<std::size_t>& history) const {
    std::set<std::size_t> alive = history;
    for (const std::size_t event : history) {
      for (const std::size_t removed : events_[event].removes) alive.erase(removed);
    }
    Texts texts;
    std::int64_t sum = 0;
    for (const std::size_t index : alive) {
      const Event& event = events_[index];
      if (event.name == "n") sum += event.amount;
      if (!event.name.empty()) texts[event.name] = event.name == "n" ? std::to_string(sum) : "";
    }
    return texts;
  }

  Random random_;
  std::array<State, 3> states_{State{TypedReplica(1)}, State{TypedReplica(2)},
                               State{TypedReplica(3)}};
  std::uint64_t actor_count_ = 3;
  std::vector<State> sent_;
  std::vector<Event> events_;
};

TEST(TypedScheduleTest, EachReplicaShowsTheWritesThatNoRemovalInItsHistorySaw) {
  for (std::uint64_t seed = 1; seed <= 3000; ++seed) {
    TypedSchedule schedule(seed);
    for (int step = 0; step < 60; ++step) {
      ASSERT_TRUE(schedule.step()) << "seed " << seed << ", step " << step;
    }
  }
}

}  // namespace
}  // namespace dynakv
