// What every message under one layout says of it, and that it is checked before any machine acts.
#include <gtest/gtest.h>

#include "dynakv/protocol/messages/messages.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

constexpr RequestId kRequest{8};

LayoutStamp earlier_layout(const CoreCluster& cluster) {
  return {static_cast<LayoutVersion>(to_number(cluster.layout.version) - 1)};
}

/// What node 0 answers to a message of node 1; null when it sends nothing or something else.
std::optional<Error> refusal_of(CoreCluster& cluster, const Body& body) {
  Outbox out;
  cluster.core(0).handle_message(cluster.now, cluster.id(1), {kRequest, body}, out);
  for (const Effect& effect : out.take()) {
    const auto* send = std::get_if<Send>(&effect);
    const auto* error = send ? get_if<ReplicaError>(&send->message.body) : nullptr;
    if (error == nullptr) continue;
    EXPECT_EQ(send->message.id, kRequest);
    EXPECT_EQ(send->to, ShortList<NodeId>{cluster.id(1)});
    return error->error;
  }
  return std::nullopt;
}

Object written() {
  Object object;
  object.put({}, Dot{ActorId{7}, 1}, Payload{"v", "", {}, 0, 0});
  return object;
}

TEST(EnvelopeTest, AMessageUnderAnEarlierLayoutIsRefusedAndChangesNothing) {
  CoreCluster cluster(3);
  const Envelope envelope{"default", "k", earlier_layout(cluster)};
  const Bytes object = encode_object(written());
  const std::vector<Body> bodies = {
      ReplicaGet{envelope}, ReplicaPut{envelope, object}, HintPut{envelope, cluster.id(2), object},
      HintGet{envelope, {cluster.id(2)}}, RecoveryRequest{earlier_layout(cluster), {}, {}}};
  const auto before = cluster.core(0).counters();
  for (const Body& body : bodies) {
    SCOPED_TRACE(row_of(body).name);
    const auto refusal = refusal_of(cluster, body);
    ASSERT_TRUE(refusal.has_value());
    EXPECT_EQ(refusal->code, ErrorCode::stale_layout);
  }
  EXPECT_EQ(cluster.core(0).counters(), before);
  EXPECT_FALSE(cluster.node(0).store->has_pending());
}

TEST(EnvelopeTest, AMessageUnderALaterLayoutWaitsUntilTheNodeHasIt) {
  CoreCluster cluster(3);
  const auto later = static_cast<LayoutVersion>(to_number(cluster.layout.version) + 1);
  Outbox out;
  const ReplicaPut put{{"default", "k", {later}}, encode_object(written())};
  cluster.core(0).handle_message(cluster.now, cluster.id(1), {kRequest, put}, out);
  ASSERT_EQ(out.effects().size(), 1u);
  const auto& asked = std::get<Send>(out.effects().front());
  EXPECT_TRUE(holds_alternative<LayoutRequest>(asked.message.body));
  EXPECT_EQ(asked.to, ShortList<NodeId>{cluster.id(1)});
  EXPECT_FALSE(cluster.node(0).store->has_pending());
}

TEST(EnvelopeTest, TheSameLayoutIsAccepted) {
  CoreCluster cluster(3);
  const Envelope envelope{"default", "k", {cluster.layout.version}};
  EXPECT_EQ(refusal_of(cluster, ReplicaGet{envelope}), std::nullopt);
  EXPECT_EQ(refusal_of(cluster, ReplicaPut{envelope, encode_object(written())}), std::nullopt);
  EXPECT_EQ(refusal_of(cluster, RecoveryRequest{envelope.layout, {}, {{0, 1}}}), std::nullopt);
}

std::vector<Body> one_of_each() {
#define DYNAKV_DEFAULT_MESSAGE(type, ...) type(),
  return {DYNAKV_MESSAGES(DYNAKV_DEFAULT_MESSAGE)};
#undef DYNAKV_DEFAULT_MESSAGE
}

// What only members may send is about their common layout. A new such message without a stamp would
// pass unchecked. Requests of clients are checked by Admission, which has more to say about them.
TEST(EnvelopeTest, WhatOnlyMembersSendCarriesAStamp) {
  for (const Body& body : one_of_each()) {
    const MessageRow& row = row_of(body);
    // A node's progress is the same under every layout.
    const bool needs_stamp =
        row.senders == senders::members && !holds_alternative<ProgressNotice>(body);
    EXPECT_EQ(stamp_of(body) != nullptr, needs_stamp) << row.name;
  }
}

}  // namespace
}  // namespace dynakv::testing
