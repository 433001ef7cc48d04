#include "dynakv/protocol/requests/writes/earlier_attempts.h"

#include <gtest/gtest.h>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/typed_editor.h"
#include "tests/cpp/support/samples.h"

namespace dynakv::test {
namespace {

class EarlierAttemptsTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kWrite = 0xabcd'ef00;

  static WriteRequest attempt(std::uint64_t number) {
    WriteRequest request{.write_id = kWrite + number};
    request.is_numbered = true;
    return request;
  }
  /// Another coordinator has stored the attempt, and this node merges the result.
  void receive(std::uint64_t number, const Dot& at) {
    const Bytes before = encode_object(object);
    object.put({}, at, {.value = "v", .written_at = {at.counter}, .write_id = kWrite + number});
    recent.note_news(encode_object(object), before);
  }
  Dot adopted_by(const WriteRequest& request) {
    return attempts.to_adopt(request, object, &key).value().dot;
  }
  StoredAttempt operate(const WriteRequest& request, ActorId actor, ShortList<TypedStep> steps) {
    TypedWriter writer{.next_dot = [&] { return Dot{actor, ++dot_count}; }};
    writer.write_id = request.write_id;
    results = apply_operation({.steps = std::move(steps)}, writer, object).value();
    return attempts.replace(request, object);
  }

  MemoryStore store;
  ClusterView view;
  ReapFence fence{store, view};
  RecentWrites recent;
  EarlierAttempts attempts{recent, fence};
  KeyRef key{"default", "k"};
  Object object;
  std::uint64_t dot_count = 0;
  StepResults results;
};

TEST_F(EarlierAttemptsTest, OnlyTheAttemptImmediatelyBeforeIsAdopted) {
  receive(0, dot(1, 1));
  EXPECT_EQ(adopted_by(attempt(1)), dot(1, 1));
  EXPECT_EQ(adopted_by(attempt(2)), Dot{});
  WriteRequest unnumbered = attempt(1);
  unnumbered.is_numbered = false;
  EXPECT_EQ(adopted_by(unnumbered), Dot{});
}

TEST_F(EarlierAttemptsTest, AReplacedAttemptIsAdoptedWhileTheNodeOrTheClientRemembersIt) {
  receive(0, dot(1, 1));
  object.remove(Context(object.context()));
  WriteRequest retry = attempt(1);
  EXPECT_EQ(adopted_by(retry), dot(1, 1));
  recent.clear();
  EXPECT_EQ(adopted_by(retry), Dot{});
  retry.previous.dot = dot(1, 1);
  EXPECT_EQ(adopted_by(retry), dot(1, 1));
  retry.previous.dot = dot(1, 2);
  EXPECT_EQ(adopted_by(retry), Dot{}) << "that attempt has not arrived";
}

TEST_F(EarlierAttemptsTest, AReapedTombstoneCountsOnlyForAnAttemptThatWasStoredHere) {
  receive(0, dot(1, 1));
  fence.note_forgotten(key, object.context());
  object = Object();
  WriteRequest retry = attempt(1);
  retry.previous.dot = dot(1, 1);
  EXPECT_EQ(adopted_by(retry), dot(1, 1));
  EXPECT_FALSE(attempts.to_adopt(retry, object, nullptr)->is_known());
  recent.clear();
  EXPECT_EQ(adopted_by(retry), Dot{});
}

TEST_F(EarlierAttemptsTest, ARegisterAdoptsOnlyWhatItsTimestampHasPassed) {
  object = Object(ObjectKind::last_write_wins);
  object.put({}, dot(2, 1), {.value = "other", .written_at = {5}});
  WriteRequest retry = attempt(1);
  for (const std::uint64_t stamp : {4, 6}) {
    retry.previous = {dot(1, 1), {stamp}};
    EXPECT_EQ(adopted_by(retry), stamp == 4 ? dot(1, 1) : Dot{}) << stamp;
  }
}

TEST_F(EarlierAttemptsTest, AVoidAttemptIsRefused) {
  receive(1, dot(1, 1));
  attempts.replace(attempt(1), object);
  EXPECT_FALSE(attempts.to_adopt(attempt(0), object, &key).has_value());
  EXPECT_EQ(adopted_by(attempt(2)), dot(1, 1));
}

TEST_F(EarlierAttemptsTest, ALargeContextGetsNoMarkerAndIsCounted) {
  for (const std::size_t size : {kMarkedContextSizeMax - 1, kMarkedContextSizeMax}) {
    Context wide;
    for (std::uint64_t actor = 2; actor <= size; ++actor) wide.advance(dot(actor, 1));
    object = Object();
    object.remove(wide);
    receive(0, dot(1, 1));
    receive(2, dot(1, 2));
    attempts.replace(attempt(2), object);
    EXPECT_EQ(object.live_count(), 1U);
    EXPECT_EQ(has_markers(object.context()), size < kMarkedContextSizeMax);
    EXPECT_EQ(attempts.unmarked_count(), size < kMarkedContextSizeMax ? 0U : 1U);
  }
}

TEST_F(EarlierAttemptsTest, AnExpiryThatFindsNoKeyLeavesItsFirstAttemptInForce) {
  object = Object(ObjectKind::crdt);
  EXPECT_FALSE(operate(attempt(1), ActorId{1}, {{StepKind::expire_in, {}, {}, 5}}).is_known());
  EXPECT_FALSE(has_markers(object.context()));
}

TEST_F(EarlierAttemptsTest, AThirdAttemptCountsTheNamesThatTheFirstHasAdded) {
  object = Object(ObjectKind::crdt);
  operate({}, ActorId{1}, {{StepKind::add_member, "old"}});
  const ShortList<TypedStep> adds{
      {StepKind::add_member, "old"}, {StepKind::add_member, "new"}, {StepKind::add_member, "new"}};
  for (const std::uint64_t number : {0, 2}) {
    EXPECT_EQ(operate(attempt(number), ActorId{2 + number}, adds).added_count, 1U);
    EXPECT_EQ(results, (StepResults{0, 1, 0}));
    EXPECT_EQ(object.live_count(), 2U);
  }
}

TEST(RecentWrites, KeepAFixedNumberOfTheLatest) {
  constexpr std::uint64_t kKept = RecentWrites::kRingCount * RecentWrites::kRingLength;
  RecentWrites recent;
  for (std::uint64_t i = 1; i <= 2 * kKept; ++i) recent.note(i << 8, {dot(1, i)});
  EXPECT_FALSE(recent.find(kKept << 8).is_known());
  EXPECT_EQ(recent.find((kKept + 1) << 8).dot, dot(1, kKept + 1));
  EXPECT_EQ(recent.find(2 * kKept << 8).dot, dot(1, 2 * kKept));
}

}  // namespace
}  // namespace dynakv::test
