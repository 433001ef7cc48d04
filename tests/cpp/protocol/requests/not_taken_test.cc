// What a node does not take: requests of others than the table of messages allows, answers that
// nobody asked for, and those that come from another node than the one that was asked. They change
// nothing, whoever sends them (INVARIANTS I23, I26).
#include <gtest/gtest.h>

#include "dynakv/adapters/wire/wire_sampler.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/membership/layout_messages.h"
#include "dynakv/protocol/messages/repair/recovery_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/request_id.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

constexpr std::array kWaiters = {Waiter::get_coordinator,  Waiter::write_coordinator,
                                 Waiter::forwarder,        Waiter::gossip,
                                 Waiter::hinted_handoff,   Waiter::recovery,
                                 Waiter::anti_entropy,     Waiter::layout_election,
                                 Waiter::scan_coordinator, Waiter::multi_get_coordinator};

bool is_answer(const MessageRow& row) {
  static const std::set<std::string_view> kAnswers = {
      "GetReply",        "WriteReply",          "ErrorReply",  "ReplicaGetReply",
      "ReplicaPutReply", "ReplicaError",        "LayoutReply", "StatusReply",
      "RecoveryPage",    "GossipDelta",         "TreeReply",   "LeafPage",
      "RangeReply",      "LayoutVote",          "ScanReply",   "ReplicaScanPage",
      "MultiGetReply",   "ReplicaMultiGetReply"};
  return kAnswers.contains(row.name);
}

/// Everything that a node knows, as far as it can be seen from outside.
struct Knowledge {
  Knowledge(CoreCluster& cluster, int i)
      : store(*cluster.node(i).store),
        layout(encode_layout(*cluster.core(i).layout())),
        counters(cluster.core(i).counters()),
        members(cluster.core(i).membership().digest()),
        progress(cluster.core(i).progress()) {
    for (std::size_t j = 0; j < cluster.nodes.size(); ++j) {
      seen.push_back(cluster.core(i).hello_for(cluster.id(static_cast<int>(j))).progress_seen);
    }
    seen.push_back(cluster.core(i).hello_for(kNoMember).progress_seen);
  }

  static constexpr NodeId kNoMember{7, 7};

  bool operator==(const Knowledge& other) const {
    for (const Space space : {Space::objects, Space::hints, Space::node_state}) {
      if (store.written(space) != other.store.written(space)) return false;
    }
    return layout == other.layout && counters == other.counters && members == other.members &&
           progress == other.progress && seen == other.seen;
  }

  MemoryStore store;
  Bytes layout;
  std::map<std::string, std::uint64_t> counters;
  std::vector<MemberVersion> members;
  Progress progress;
  std::vector<std::vector<Progress>> seen;
};

class NotTaken : public ::testing::Test {
 protected:
  NotTaken() : cluster_(5) {
    EXPECT_EQ(CoreCluster::error_of(cluster_.put(0, "k", "v")), std::nullopt);
    cluster_.advance(seconds(1));
    next_ = cluster_.layout;
    next_.version = static_cast<LayoutVersion>(2);
    next_.members.resize(3);
  }

  /// Fields that would do harm, if they were believed.
  void aggravate(Body& body) {
    if (auto* layout = get_if<LayoutReply>(&body)) layout->layout = encode_layout(next_);
    if (auto* put = get_if<ReplicaPutReply>(&body)) {
      put->highest_counter = 1'000'000;
      put->progress = {1, 1, 1'000'000};
    }
    if (auto* gossip = get_if<GossipDelta>(&body)) {
      gossip->head = {next_.cluster, next_.version, digest_of(next_)};
      gossip->delta.states = {{{.id = cluster_.id(3), .incarnation = kLeftIncarnation}}};
    }
    if (auto* page = get_if<RecoveryPage>(&body)) {
      page->next.slot = kSlotCount;
    }
  }

  /// Sends every kind of answer under this id, and expects that nothing comes of it.
  void send_all(const NodeId& from, RequestId id) {
    for (std::size_t type = 0; type < kMessageRows.size(); ++type) {
      if (!is_answer(kMessageRows[type])) continue;
      SCOPED_TRACE(kMessageRows[type].name);
      Message message = sampler_.message(type);
      message.id = id;
      aggravate(message.body);
      const Knowledge before(cluster_, 0);
      Outbox out;
      cluster_.core(0).handle_message(cluster_.now, from, std::move(message), out);
      EXPECT_TRUE(out.empty());
      cluster_.end_step(0, out);
      EXPECT_TRUE(before == Knowledge(cluster_, 0));
      EXPECT_EQ(cluster_.core(0).failure(), std::nullopt);
    }
  }

  CoreCluster cluster_;
  Layout next_;
  MessageSampler sampler_{5};
};

TEST_F(NotTaken, WhatOnlyMembersMaySendIsRefusedOfOtherNodes) {
  int refused = 0;
  for (std::size_t type = 0; type < kMessageRows.size(); ++type) {
    if (kMessageRows[type].may_come_from(Sender::node)) continue;
    SCOPED_TRACE(kMessageRows[type].name);
    const Knowledge before(cluster_, 0);
    Outbox out;
    cluster_.core(0).handle_message(cluster_.now, Knowledge::kNoMember, sampler_.message(type),
                                    out);
    ASSERT_EQ(out.effects().size(), 1u);
    const auto& answer = std::get<Send>(out.effects().front());
    ASSERT_TRUE(holds_alternative<ReplicaError>(answer.message.body));
    EXPECT_EQ(get_as<ReplicaError>(answer.message.body).error.code, ErrorCode::auth);
    cluster_.end_step(0, out);
    EXPECT_TRUE(before == Knowledge(cluster_, 0));
    ++refused;
  }
  EXPECT_EQ(refused, 19);
}

TEST_F(NotTaken, AnAnswerToAQuestionThatNobodyAskedChangesNothing) {
  for (const NodeId& from : {cluster_.id(1), Knowledge::kNoMember}) {
    for (const Waiter waiter : kWaiters) {
      const auto kind = std::uint64_t{static_cast<std::uint8_t>(waiter)} << 56;
      SCOPED_TRACE(to_string(from) + " to waiter " + std::to_string(kind >> 56));
      send_all(from, static_cast<RequestId>(kind | 12345));
    }
  }
}

TEST_F(NotTaken, AnAnswerOfAnotherNodeThanTheOneThatWasAskedChangesNothing) {
  // Whatever node 0 asks from now on stays without an answer.
  std::map<RequestId, std::set<NodeId>> asked;
  const NodeId self = cluster_.id(0);
  cluster_.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    const bool is_question = from == self && cluster_.index_of(to) >= 0;
    if (is_question) asked[message.id].insert(to);
    return cluster_.index_of(from) < 0;
  };
  for (int key = 0; key < 20; ++key) {
    for (const bool is_read : {true, false}) {
      Message request{RequestId{1000u + 2 * static_cast<unsigned>(key) + (is_read ? 1 : 0)}, {}};
      const RequestHead head{"default", "k" + std::to_string(key), cluster_.layout.version,
                             seconds(5), false};
      if (is_read) {
        request.body = GetRequest{.head = head};
      } else {
        request.body = WriteRequest{.head = head, .value = "v"};
        if (key % 2 == 0) get_as<WriteRequest>(request.body).precondition = Precondition::overwrite;
      }
      Outbox out;
      cluster_.core(0).handle_message(cluster_.now, {5, 5}, std::move(request), out);
      cluster_.end_step(0, out);
    }
  }
  cluster_.run();
  std::set<Waiter> waiters;
  for (const auto& [id, nodes] : asked) {
    waiters.insert(RequestIds::waiter_of(id));
    SCOPED_TRACE("request " + std::to_string(to_number(id)));
    for (int i = 1; i < 5; ++i) {
      if (!nodes.contains(cluster_.id(i))) send_all(cluster_.id(i), id);
    }
    send_all(Knowledge::kNoMember, id);
  }
  EXPECT_EQ(waiters.size(), 3u) << "gets, writes, and those that were passed on";
}

}  // namespace
}  // namespace dynakv::testing
