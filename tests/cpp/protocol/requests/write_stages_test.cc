// The stages of a write, each without its coordinator.
#include <gtest/gtest.h>

#include <variant>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/node_core_options.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/requests/writes/owner_progress.h"
#include "dynakv/protocol/requests/writes/prior_read.h"
#include "dynakv/protocol/requests/writes/write_copies.h"
#include "dynakv/protocol/requests/writes/write_plan.h"
#include "dynakv/protocol/routing/cluster_view.h"

namespace dynakv {
namespace {

constexpr NodeId kSecondOwner{0, 2};
constexpr NodeId kThirdOwner{0, 3};
constexpr NodeId kFallbackNode{0, 4};

TEST(OwnerProgress, AnOwnerIsBehindOnlyWhileItAcknowledgesEarlierWrites) {
  OwnerProgress owners(seconds(1));
  const Instant start;
  EXPECT_FALSE(owners.is_behind(start, kSecondOwner, RequestId{5}));
  owners.note_acknowledged(start, kSecondOwner, RequestId{4});
  EXPECT_TRUE(owners.is_behind(start, kSecondOwner, RequestId{5}));
  EXPECT_FALSE(owners.is_behind(start + seconds(1), kSecondOwner, RequestId{5}));
  owners.note_acknowledged(start, kSecondOwner, RequestId{6});
  owners.note_acknowledged(start, kSecondOwner, RequestId{3});
  EXPECT_FALSE(owners.is_behind(start, kSecondOwner, RequestId{5})) << "write 5 was lost";
  owners.forget(kSecondOwner);
  EXPECT_FALSE(owners.is_behind(start, kSecondOwner, RequestId{7}));
}

/// The first of three owners, with one fallback. N, R and W are 3, 2 and 2.
class WriteStages : public ::testing::Test {
 protected:
  WriteStages() {
    Random ids(1);
    EXPECT_TRUE(identity.start({.name = "n0"}, {"boot", "place"}, ids).has_value());
    route.hashes = hashes_of("default", "k");
    route.is_sloppy = true;
    route.owners = {identity.id(), kSecondOwner, kThirdOwner};
    route.fallbacks = {kFallbackNode};
    for (const NodeId& node : {kSecondOwner, kThirdOwner, kFallbackNode}) view.set_up(node);
    request.head = {.bucket = "default", .key = "k"};
    request.value = "v";
  }

  std::variant<WritePlan, ErrorReply> plan() {
    return WritePlanner{identity.id(), view}.plan(now, request, route);
  }
  PendingWrite pending() {
    return {RequestId{7}, WriteRequest(request), Route(route), LocalWrite(local_needs, true)};
  }
  /// Stores the write here, and sends it on.
  void send(PendingWrite& write) {
    WriteReply reply;
    Bytes object = write.local.apply(now, {write.request, write.route, reply}).value();
    copies.send(now, write, QuorumSize::count(2), std::move(object), out);
  }
  /// Who was sent such a message since the last call.
  template <typename M>
  std::vector<NodeId> receivers() {
    std::vector<NodeId> nodes;
    for (const Effect& effect : out.take()) {
      const auto* sent = std::get_if<Send>(&effect);
      if (sent == nullptr || !holds_alternative<M>(sent->message.body)) continue;
      nodes.insert(nodes.end(), sent->to.begin(), sent->to.end());
    }
    return nodes;
  }

  Now now;
  Outbox out;
  ProtocolOptions options;
  MemoryStore store;
  Identity identity{store};
  ActorTable actors{store, Random(2)};
  ClusterView view;
  MerkleTrees trees{store, view, options.summaries};
  TombstoneSlots tombstones{store, options.reaping};
  ReapFence fence{store, view};
  ObjectTable objects{{store, actors, identity.incomplete(), trees, tombstones, options.objects,
                       options.summaries}};
  HintTable hints{store, Random(3), options.hints};
  OperationRunner operations{nullptr, 0};
  EarlierAttempts attempts{objects.recent_writes(), fence};
  LocalWrite::Needs local_needs{identity,   view,    objects, actors, hints, options.coordinators,
                                operations, attempts};
  SendWindows windows{view, options.hints.window_bytes};
  WriteCopies::Shared shared{identity, view, actors, fence, options.coordinators, windows};
  WriteCopies copies{shared};
  WriteRequest request;
  Route route;
};

TEST_F(WriteStages, OnlyAConditionOrADataTypeNeedsARead) {
  EXPECT_FALSE(std::get<WritePlan>(plan()).must_read);
  route.bucket.kind = ObjectKind::crdt;
  EXPECT_TRUE(std::get<WritePlan>(plan()).reads_best_effort);
  request.precondition = Precondition::if_absent;
  const WritePlan conditional = std::get<WritePlan>(plan());
  EXPECT_TRUE(conditional.must_read && conditional.need.is_strict);
  EXPECT_FALSE(conditional.reads_best_effort);
}

TEST_F(WriteStages, AFallbackCountsForAWriteButNotForItsCondition) {
  view.set_down(kSecondOwner);
  view.set_down(kThirdOwner);
  EXPECT_TRUE(std::holds_alternative<WritePlan>(plan()));
  request.precondition = Precondition::if_absent;
  const ErrorReply refusal = std::get<ErrorReply>(plan());
  EXPECT_EQ(refusal.error.code, ErrorCode::quorum_unavailable);
  EXPECT_FALSE(refusal.in_doubt);
}

TEST_F(WriteStages, AReadAsksAgainForAnObjectThatDiffers) {
  PendingWrite write = pending();
  PriorRead read(now, {identity, view, objects}, {.r = QuorumSize::count(2)}, write, out);
  EXPECT_EQ(receivers<ReplicaGet>(), (std::vector{kSecondOwner, kThirdOwner}));
  EXPECT_FALSE(read.add_reply(now, write, kFallbackNode, {}, out));
  EXPECT_TRUE(read.add_reply(now, write, kSecondOwner, {.digest = {1, 1}}, out));
  EXPECT_EQ(receivers<ReplicaGet>(), std::vector{kSecondOwner});
  EXPECT_EQ(read.state(), QuorumState::waiting);
  EXPECT_TRUE(read.add_reply(now, write, kThirdOwner, {}, out));
  EXPECT_EQ(read.state(), QuorumState::met);
}

TEST_F(WriteStages, ABestEffortReadWaitsForEveryOwnerAndNeverFails) {
  for (const bool is_best_effort : {false, true}) {
    PendingWrite write = pending();
    const WritePlan all{.r = QuorumSize::count(3), .reads_best_effort = is_best_effort};
    PriorRead read(now, {identity, view, objects}, all, write, out);
    read.add_error(now, write, kSecondOwner, ErrorCode::storage);
    EXPECT_EQ(read.state(), is_best_effort ? QuorumState::waiting : QuorumState::failed);
    read.add_reply(now, write, kThirdOwner, {}, out);
    EXPECT_EQ(read.state(), is_best_effort ? QuorumState::met : QuorumState::failed);
  }
}

TEST_F(WriteStages, AFallbackStandsInForAnOwnerThatFails) {
  PendingWrite write = pending();
  send(write);
  EXPECT_EQ(receivers<ReplicaPut>(), (std::vector{kSecondOwner, kThirdOwner}));
  EXPECT_TRUE(copies.add_error(now, write, kSecondOwner, {{ErrorCode::storage, ""}}, out));
  EXPECT_EQ(receivers<HintPut>(), std::vector{kFallbackNode});
  EXPECT_TRUE(copies.add_acknowledgement(now, write, kFallbackNode, {}));
  EXPECT_FALSE(copies.add_acknowledgement(now, write, kFallbackNode, {}));
  ASSERT_EQ(copies.progress().state(), QuorumState::met);
  WriteReply reply;
  copies.describe(reply);
  EXPECT_EQ(reply.hinted, (std::vector<StandIn>{{kFallbackNode, kSecondOwner}}));
  EXPECT_FALSE(reply.is_strict);
}

TEST_F(WriteStages, TheCoordinatorKeepsTheHintWhenNoFallbackIsLeft) {
  PendingWrite write = pending();
  send(write);
  copies.add_silent(now, write, std::vector{kSecondOwner, kThirdOwner}, out);
  EXPECT_EQ(receivers<HintPut>(), std::vector{kFallbackNode});
  EXPECT_FALSE(copies.has_fallbacks_left(write.route));
  EXPECT_EQ(shared.hinted_count, 2U);
  EXPECT_TRUE(copies.failure(write, true).in_doubt);
}

}  // namespace
}  // namespace dynakv
