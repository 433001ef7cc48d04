// Operations at their owners, in a language that has nothing to do with Redis.
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/operations/encoded_partition.h"
#include "dynakv/protocol/operations/operation_runner.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/seeds.h"

namespace dynakv::testing {
namespace {

/// On the key "k", each letter is an instruction: append an x, fail, abort, or pad the reply. The
/// reply is the value afterwards.
class Letters final : public Interpreter {
 public:
  Result<OperationResult> run(BytesView operation, Partition& partition,
                              const OperationTerms& terms) const override {
    ++run_count;
    const auto value = [&] { return partition.find("k", {}).value_or(Element{}).value; };
    for (const char letter : operation) {
      if (letter == 'f') return fail(ErrorCode::invalid_argument, "failed");
      if (letter == 'a') return OperationResult{"aborted", true};
      if (letter == 'p' && terms.reply_bytes_max < (1U << 20))
        return fail(ErrorCode::value_too_large, "");
      if (letter != 'x') continue;
      const auto applied = partition.apply("k", {StepKind::put, {}, value() + "x"});
      if (!applied) return fail(applied.error());
    }
    return OperationResult{"=" + value()};
  }

  mutable int run_count = 0;
};

class Operations : public ::testing::Test {
 protected:
  static WriteOperation execution(Bytes operation, Dependence dependence = Dependence::majority) {
    return {.bucket = "typed",
            .key = "k",
            .kind = WriteKind::execute,
            .value = std::move(operation),
            .dependence = dependence};
  }
  Bytes execute(Bytes operation) {
    return get_as<WriteReply>(cluster.write(0, execution(std::move(operation))).outcome).result;
  }
  GetReply read(Bytes operation) {
    const GetOperation get{"typed", "k", {.quorum = QuorumSize::all()}, std::move(operation)};
    return get_as<GetReply>(cluster.finish(cluster.begin(1, get)).outcome);
  }
  std::vector<NodeId> owners() { return cluster.core(0).owners_of({"typed", "k"}); }

  Letters letters;
  CoreCluster cluster{5, {}, {{"typed", {.kind = ObjectKind::crdt}}}, {}, &letters};
};

TEST_F(Operations, ConcurrentOnesRunOnceEachAndSeeEachOther) {
  std::vector<OperationId> begun;
  begun.reserve(8);
  for (int client = 0; client < 8; ++client) begun.push_back(cluster.begin(client, execution("x")));
  std::set<Bytes> replies;
  for (const OperationId id : begun) {
    replies.insert(get_as<WriteReply>(cluster.finish(id).outcome).result);
  }
  EXPECT_EQ(replies.size(), 8U);
  EXPECT_EQ(letters.run_count, 8);
  EXPECT_EQ(read("r").object, "=xxxxxxxx");
}

TEST_F(Operations, ReadsSeeTheWritesOfTheirOwnOperation) { EXPECT_EQ(execute("xxx"), "=xxx"); }

TEST_F(Operations, OneThatFailsOrAbortsLeavesNothing) {
  execute("x");
  EXPECT_EQ(execute("xa"), "aborted");
  const auto failed = get_as<ErrorReply>(cluster.write(0, execution("xf")).outcome);
  EXPECT_EQ(failed.error.code, ErrorCode::invalid_argument);
  EXPECT_FALSE(failed.in_doubt);
  EXPECT_EQ(read("r").object, "=x");
}

TEST_F(Operations, OneWithoutEffectsIsNotReplicated) {
  execute("x");
  cluster.filter = [](const NodeId&, const NodeId&, const Message& message) {
    EXPECT_FALSE(holds_alternative<ReplicaPut>(message.body));
    return true;
  };
  EXPECT_EQ(execute("r"), "=x");
}

TEST_F(Operations, TheDependenceDecidesHowManyOwnersMustBeUp) {
  const std::vector<NodeId> all = owners();
  const auto error_with = [&](Dependence dependence) {
    return CoreCluster::error_of(cluster.write(0, execution("x", dependence)));
  };
  cluster.client(0);
  cluster.crash(cluster.index_of(all[0]));
  EXPECT_EQ(error_with(Dependence::majority), std::nullopt);
  cluster.crash(cluster.index_of(all[1]));
  EXPECT_EQ(error_with(Dependence::majority), ErrorCode::quorum_unavailable);
  EXPECT_EQ(error_with(Dependence::quorum), std::nullopt);
  cluster.crash(cluster.index_of(all[2]));
  EXPECT_EQ(error_with(Dependence::quorum), ErrorCode::quorum_unavailable);
  EXPECT_EQ(error_with(Dependence::none), std::nullopt);
}

TEST_F(Operations, AReadThatWritesFailsOrGrowsGetsTheObjectInstead) {
  execute("x");
  EXPECT_TRUE(read("r").is_result);
  for (const char* operation : {"", "x", "f", "p"}) {
    const GetReply reply = read(operation);
    EXPECT_FALSE(reply.is_result) << operation;
    EXPECT_TRUE(decode_object(reply.object).has_value());
  }
  EXPECT_EQ(read("r").object, "=x");
}

TEST_F(Operations, OtherBucketsRefuseThem) {
  WriteOperation write = execution("x");
  write.bucket = "default";
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, write)), ErrorCode::invalid_argument);
  EXPECT_EQ(letters.run_count, 0);
}

TEST_F(Operations, AnOwnerThatDoesNotKnowOneIsNotPassedOver) {
  const int first = cluster.index_of(owners().front());
  cluster.crash(first);
  cluster.interpreter = nullptr;
  cluster.start(first, 1);
  cluster.connect(first);
  cluster.advance(seconds(1));
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, execution("x"))), ErrorCode::version_mismatch);
  EXPECT_EQ(letters.run_count, 0);
}

TEST(OperationRunner, AStepRunsReadsOnlyUpToItsBudget) {
  const Letters letters;
  OperationRunner runner(&letters, kStepReadBytes);
  std::uint64_t counter = 0;
  const TypedWriter writer{{}, [&] { return Dot{ActorId{1}, ++counter}; }};
  const Bytes value(kStepReadBytes / 2, 'v');
  Object object(ObjectKind::crdt);
  ASSERT_TRUE(apply_operation({.steps = {{StepKind::put, {}, value}}}, writer, object).has_value());
  const auto runs = [&] {
    GetReply reply{.object = encode_object(object)};
    runner.read("r", "k", {}, reply);
    return reply.is_result;
  };
  EXPECT_TRUE(runs());
  EXPECT_TRUE(runs());
  EXPECT_FALSE(runs());
  runner.end_step();
  EXPECT_TRUE(runs());
}

/// The join of three replicas that were edited apart, with skewed clocks.
Object random_typed_object(Random& random) {
  constexpr std::array kKinds = {
      StepKind::put_field, StepKind::increment_field, StepKind::remove_field, StepKind::add_member,
      StepKind::expire_in, StepKind::clear,           StepKind::put_field,    StepKind::increment};
  const Bytes large(5000, 'v');
  std::vector<Object> replicas(3, Object(ObjectKind::crdt));
  std::uint64_t counter = 0;
  for (int i = 0; i < 30; ++i) {
    const std::uint64_t actor = random.below(3);
    const TypedWriter writer{{random.between(1, 100)}, [&] {
                               return Dot{ActorId{actor + 1}, ++counter};
                             }};
    const Bytes name = std::to_string(random.below(6));
    const TypedStep step{kKinds[random.below(kKinds.size())], name, large, random.between(1, 60)};
    (void)apply_operation({.steps = {step}}, writer, replicas[actor]);
    if (random.chance(1, 5)) replicas[actor].join(Object(replicas[random.below(3)]));
  }
  replicas[0].join(replicas[1]);
  replicas[0].join(replicas[2]);
  return replicas[0];
}

TEST(EncodedPartition, ShowsWhatTheWholeObjectShows) {
  const std::uint64_t seed = test::seed_from_environment().value_or(1);
  SCOPED_TRACE(test::replay_command(seed));
  Random random(seed);
  int found_count = 0;
  for (int round = 0; round < 2000; ++round) {
    const Object object = random_typed_object(random);
    const Bytes encoded = encode_object(object);
    const WallTime wall{random.between(1, 150)};
    ObjectSnapshot whole("k", object, wall, 0);
    EncodedPartition narrowed("k", encoded, wall, 0);
    for (int i = 0; i < 6; ++i) {
      const Bytes name = i == 2 ? "" : std::to_string(random.below(6));
      ASSERT_EQ(narrowed.type("k"), whole.partition().type("k"));
      ASSERT_EQ(narrowed.expires_at_ms("k"), whole.partition().expires_at_ms("k"));
      const auto expected = whole.partition().find("k", name);
      ASSERT_EQ(narrowed.find("k", name).value_or(Element{"none"}).value,
                expected.value_or(Element{"none"}).value);
      found_count += expected && encoded.size() > 4096 ? 1 : 0;
    }
    ASSERT_EQ(narrowed.size("k"), whole.partition().size("k"));
  }
  EXPECT_GT(found_count, 500);
}

TEST(ObjectPartition, FindsEveryNameBeforeAndAfterItIndexesAll) {
  ObjectSnapshot snapshot("k", Object(), {}, 10);
  Partition& partition = snapshot.partition();
  for (int round = 1; round <= 2; ++round) {
    for (int i = 0; i < 100; ++i) {
      const Bytes name = std::to_string(i);
      EXPECT_EQ(partition.apply("k", {StepKind::increment_field, name, {}, i}).value(), round * i);
    }
  }
  EXPECT_EQ(partition.apply("k", {StepKind::remove_field, "7"}).value(), 1);
  EXPECT_EQ(partition.size("k"), 99U);
  EXPECT_FALSE(partition.find("k", "7"));
  EXPECT_TRUE(partition.apply("k", {StepKind::put, {}, "plain"}).has_value());
  EXPECT_EQ(partition.find("k", {}).value_or(Element{}).value, "plain");
  EXPECT_EQ(partition.apply("k", {StepKind::put, {}, "beyond ten bytes"}).error().code,
            ErrorCode::value_too_large);
}

}  // namespace
}  // namespace dynakv::testing
