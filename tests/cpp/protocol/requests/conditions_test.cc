// Writes with a precondition, and writes that come a second time: what they find, what they do, and
// what they say that they did (DESIGN §4, §10).
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

using Values = std::multiset<Bytes>;

constexpr std::uint64_t kWriteId = 4711;

BucketProperties last_write_wins() {
  BucketProperties properties;
  properties.kind = ObjectKind::last_write_wins;
  return properties;
}

class Conditions : public ::testing::Test {
 protected:
  /// One try of a write, sent to this node; a client that tries again keeps the write id.
  Body attempt(int node, WriteRequest request) {
    const NodeId client{9, 9};
    std::optional<Body> answer;
    cluster.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
      if (to == client) answer = message.body;
      return true;
    };
    request.head.bucket = bucket;
    request.head.key = "k";
    request.head.layout = cluster.layout.version;
    request.head.time_left = seconds(5);
    request.context_scope = context_scope(bucket, "k");
    if (request.write_id == 0) request.write_id = kWriteId;
    const auto id = static_cast<RequestId>(++request_count);
    cluster.queue.push_back({client, cluster.id(node), {id, std::move(request)}});
    cluster.run();
    cluster.filter = nullptr;
    EXPECT_TRUE(answer.has_value());
    return std::move(*answer);
  }
  static WriteRequest put(const Bytes& value, Precondition precondition, Context context = {}) {
    WriteRequest request;
    request.value = value;
    request.precondition = precondition;
    request.context = std::move(context);
    return request;
  }
  /// The request of another writer.
  static WriteRequest by_another(WriteRequest request) {
    request.write_id = kWriteId + 1;
    return request;
  }
  Values values() {
    OperationOptions all;
    all.quorum = QuorumSize::all();
    return CoreCluster::values_of(cluster.get(0, "k", all, bucket));
  }
  static bool is_refused(const Body& body) {
    const auto* error = get_if<ErrorReply>(&body);
    return error != nullptr && error->error.code == ErrorCode::condition_failed;
  }

  CoreCluster cluster{3, {}, {{"lww", last_write_wins()}}};
  Bytes bucket = "default";
  std::uint64_t request_count = 0;
};

// The tries may come to the same owner, or to another one.
class RetriedConditions : public Conditions, public ::testing::WithParamInterface<int> {};

INSTANTIATE_TEST_SUITE_P(At, RetriedConditions, ::testing::Values(0, 1));

TEST_P(RetriedConditions, B50AWriterKeepsWhatItsRetriedOverwriteFoundAndLeft) {
  attempt(0, by_another(put("old", Precondition::none)));
  attempt(0, put("new", Precondition::overwrite));
  attempt(0, by_another(put("unread", Precondition::none)));
  const Body again = attempt(GetParam(), put("new", Precondition::overwrite));
  EXPECT_EQ(values(), (Values{"new", "unread"}));

  const auto& reply = get_as<WriteReply>(again);
  WriteRequest next = put("next", Precondition::none, reply.context);
  next.write_id = kWriteId + 2;
  attempt(0, next);
  EXPECT_EQ(values(), (Values{"next", "unread"}));
}

TEST_P(RetriedConditions, AConditionThatHeldForTheFirstTryHoldsForTheSecond) {
  const auto first = get_as<WriteReply>(attempt(0, put("new", Precondition::if_absent)));
  attempt(0, by_another(put("unread", Precondition::none)));
  for (const Precondition condition : {Precondition::if_absent, Precondition::if_context}) {
    const Body again = attempt(GetParam(), put("new", condition));
    ASSERT_FALSE(is_refused(again));
    EXPECT_EQ(get_as<WriteReply>(again).dot, first.dot) << "one write is one event";
    EXPECT_EQ(get_as<WriteReply>(again).context, first.context);
  }
  EXPECT_EQ(values(), (Values{"new", "unread"}));
  WriteRequest other = put("other", Precondition::if_absent);
  other.write_id = kWriteId + 2;
  EXPECT_TRUE(is_refused(attempt(0, other)));
}

TEST_P(RetriedConditions, ARetryWhoseFirstTryOnlyTheOthersKnowIsNoOtherEvent) {
  cluster.crash(0);
  const auto first = get_as<WriteReply>(attempt(1, put("new", Precondition::overwrite)));
  cluster.start(0, 1);
  cluster.connect(0);
  cluster.filter = nullptr;
  cluster.queue.clear();  // the hint is still on its way
  const Body again = attempt(0, put("new", Precondition::overwrite));
  EXPECT_EQ(get_as<WriteReply>(again).dot, first.dot);
}

// Whatever a get calls absent is absent for conditions, in buckets of either kind.
class AbsentConditions : public Conditions, public ::testing::WithParamInterface<const char*> {
 protected:
  AbsentConditions() { bucket = GetParam(); }
};

INSTANTIATE_TEST_SUITE_P(In, AbsentConditions, ::testing::Values("default", "lww"));

TEST_P(AbsentConditions, AValueWhoseLifetimeIsOverStopsNoCondition) {
  for (const Precondition condition : {Precondition::if_absent, Precondition::if_context}) {
    WriteRequest lock = put("lock", Precondition::overwrite);
    lock.ttl = milliseconds(200);
    lock.write_id = ++request_count + 100;
    attempt(0, lock);
    EXPECT_TRUE(is_refused(attempt(1, by_another(put("other", condition)))));
    cluster.advance(milliseconds(200));
    EXPECT_EQ(values(), Values{});
    WriteRequest next = put("next", condition);
    next.write_id = ++request_count + 100;
    EXPECT_FALSE(is_refused(attempt(2, next)));
    EXPECT_EQ(values(), Values{"next"});
  }
}

TEST_P(AbsentConditions, ADeletedValueStopsNoCondition) {
  for (const Precondition condition : {Precondition::if_absent, Precondition::if_context}) {
    attempt(0, by_another(put("old", Precondition::overwrite)));
    WriteRequest remove = put("", Precondition::overwrite);
    remove.kind = WriteKind::remove;
    remove.write_id = ++request_count + 100;
    attempt(1, remove);
    EXPECT_EQ(values(), Values{});
    WriteRequest next = put("next", condition);
    next.write_id = ++request_count + 100;
    EXPECT_FALSE(is_refused(attempt(2, next)));
    EXPECT_EQ(values(), Values{"next"});
  }
}

// An owner whose clock is behind, and which missed the newest write, still overwrites it.
TEST_F(Conditions, AnOverwriteOfARegisterWinsOverWhatItsReadFound) {
  bucket = "lww";
  cluster.crash(0);
  cluster.now.wall.milliseconds += 400;
  attempt(1, by_another(put("old", Precondition::none)));
  cluster.now.wall.milliseconds -= 400;
  cluster.start(0, 1);
  cluster.connect(0);
  cluster.queue.clear();  // the hint is still on its way
  attempt(0, put("new", Precondition::overwrite));
  EXPECT_EQ(values(), Values{"new"});
}

// One node's clock was an hour ahead. When it is set right, what it wrote can be written and
// deleted at once, by every node, and so can all else.
TEST_F(Conditions, B51NoClockMakesARegisterUnwritable) {
  bucket = "lww";
  const std::int64_t hour = 3'600'000;
  std::uint64_t id = kWriteId;
  const auto write = [&](int node, WriteRequest request) {
    request.write_id = ++id;
    return holds_alternative<WriteReply>(attempt(node, std::move(request)));
  };
  WriteRequest remove = put("", Precondition::none);
  remove.kind = WriteKind::remove;
  cluster.now.wall.milliseconds += hour;
  EXPECT_TRUE(write(0, put("ahead", Precondition::none)));
  cluster.now.wall.milliseconds -= hour;
  for (const int node : {0, 1, 2}) {
    EXPECT_TRUE(write(node, put("now", Precondition::none)));
    EXPECT_EQ(values(), Values{"now"});
    EXPECT_TRUE(write(node, remove));
    EXPECT_EQ(values(), Values{});
    cluster.now.wall.milliseconds -= 1000;
  }
}

}  // namespace
}  // namespace dynakv::testing
