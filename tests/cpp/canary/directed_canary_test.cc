// Planted bugs that need an exact course of events, each caught by a scenario of its own.
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "dynakv/domain/canary.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/handshake.h"
#include "tests/cpp/support/check_guard.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

using testing::CoreCluster;

class DirectedCanary : public ::testing::Test {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

BucketProperties one_copy() {
  BucketProperties properties;
  properties.n = 1;
  properties.r = properties.w = QuorumSize::count(1);
  return properties;
}

/// Two keys of one slot, whose events one actor counts.
std::pair<Bytes, Bytes> keys_of_one_slot() {
  const Bytes first = "k";
  const Slot slot = slot_of(token_of_key(first));
  for (int i = 0;; ++i) {
    Bytes other = "other" + std::to_string(i);
    if (slot_of(token_of_key(other)) == slot) return {first, std::move(other)};
  }
}

/// Whether a put with the context of another key destroys a value that its writer never saw (I3).
bool a_foreign_context_destroys_a_value() {
  CoreCluster cluster(1, one_copy());
  const auto [k, other] = keys_of_one_slot();
  cluster.put(0, other, "unread");
  cluster.put(0, k, "1");
  WriteOperation put = CoreCluster::put_of(other, "2");
  put.has_context = true;
  put.context = CoreCluster::object_of(cluster.get(0, k)).context();
  put.context_scope = context_scope("default", k);
  cluster.write(1, put);
  return !CoreCluster::values_of(cluster.get(2, other)).contains("unread");
}

TEST_F(DirectedCanary, I3AContextIsBoundToItsKey) {
  EXPECT_FALSE(a_foreign_context_destroys_a_value());
  planted_canary = &row_of(Canary::foreign_context_accepted);
  EXPECT_TRUE(a_foreign_context_destroys_a_value()) << "the planted bug is not caught";
}

/// A core as connections see it.
class CoreGreeter final : public Greeter {
 public:
  explicit CoreGreeter(const NodeCore& core) : core_(core) {}
  NodeId own_id() const override { return core_.id(); }
  Hello hello_for(const NodeId& peer) const override { return core_.hello_for(peer); }
  Status check_hello(const Hello& hello) const override { return core_.check_hello(hello); }
  bool may_stay(const Hello& hello) const override { return core_.may_stay(hello); }
  bool believes(const NodeId& peer) const override { return core_.believes(peer); }
  Refusal refusal_for(const Hello& hello, const Error& error) const override {
    return core_.refusal_for(hello, error);
  }

 private:
  const NodeCore& core_;
};

/// Whether somebody who dials a node can end it, by saying that its identity lives on elsewhere.
bool a_caller_ends_a_node() {
  CoreCluster cluster(3);
  const IdentityClaim lie{.by = cluster.id(1),
                          .cluster = cluster.layout.cluster,
                          .node = cluster.id(0),
                          .directory = {1, 1},
                          .incarnation = 1u << 20};
  const auto outcome = Handshake::accepted().handle_message(CoreGreeter(cluster.core(0)),
                                                            Refusal{.error = {}, .claim = lie});
  Outbox out;
  cluster.core(0).handle_refusal(cluster.now, outcome.refusal, out);
  return cluster.core(0).failure().has_value();
}

TEST_F(DirectedCanary, I26WhoDialsANodeCannotEndIt) {
  EXPECT_FALSE(a_caller_ends_a_node());
  planted_canary = &row_of(Canary::claims_of_anybody_count);
  EXPECT_TRUE(a_caller_ends_a_node()) << "the planted bug is not caught";
}

/// Whether a node takes data for lost because it started with an earlier clock.
bool an_early_clock_costs_a_recovery() {
  CoreCluster cluster(3);
  cluster.advance(seconds(1));
  cluster.crash(0);
  cluster.now.wall.milliseconds -= 60'000;
  cluster.start(0, 1);
  cluster.connect(0);
  for (int i = 0; i < 50; ++i) cluster.advance(milliseconds(100));
  return cluster.counter(0, "rollbacks_found") != 0;
}

TEST_F(DirectedCanary, B39AClockThatWentBackCostsNothing) {
  EXPECT_FALSE(an_early_clock_costs_a_recovery());
  planted_canary = &row_of(Canary::incarnation_from_clock);
  EXPECT_TRUE(an_early_clock_costs_a_recovery()) << "the planted bug is not caught";
}

/// Whether a value comes back that one copy let go when its time was over, and the other has yet.
bool an_expired_value_comes_back() {
  Object expired;
  Payload payload{"short", "", {}, 1000, 1};
  expired.put({}, Dot{ActorId{7}, 1}, payload);
  const Object late = expired;
  expired.expire(WallTime{2000});
  expired.join(late);
  return expired.live_count() != 0;
}

TEST_F(DirectedCanary, B20AnExpiredValueStaysAway) {
  EXPECT_FALSE(an_expired_value_comes_back());
  planted_canary = &row_of(DomainCanary::expiry_forgets_context);
  EXPECT_TRUE(an_expired_value_comes_back()) << "the planted bug is not caught";
}

/// How many events a write has that was tried again after its acknowledgement was lost, at a node
/// that holds it already.
std::size_t events_of_a_repeated_write() {
  CoreCluster cluster(3);
  ClientSession& client = cluster.client(0);
  NodeId coordinator;
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    if (to != client.id() || !holds_alternative<WriteReply>(message.body)) return true;
    coordinator = from;
    return false;
  };
  const OperationId put = cluster.begin_write(0, CoreCluster::put_of("k", "v"));
  cluster.run();
  cluster.filter = nullptr;
  cluster.crash(cluster.index_of(coordinator));
  const Reply reply = cluster.finish(put);
  EXPECT_TRUE(holds_alternative<WriteReply>(reply.outcome));
  return CoreCluster::object_of(cluster.get(1, "k")).siblings().size();
}

TEST_F(DirectedCanary, B11AWriteThatIsTriedAgainIsOneEvent) {
  EXPECT_EQ(events_of_a_repeated_write(), 1u);
  planted_canary = &row_of(Canary::retry_is_new_event);
  EXPECT_EQ(events_of_a_repeated_write(), 2u) << "the planted bug is not caught";
}

/// Whether a flow destroys a value that it never read, because its overwrite was tried again when
/// that value had come. The overwrite is sent as by a client of release f8612e8, which leaves the
/// read to the coordinator.
bool a_retried_overwrite_destroys_a_value() {
  CoreCluster cluster(3);
  ClientSession& client = cluster.client(0);
  NodeId coordinator;
  cluster.filter = [&](const NodeId& from, const NodeId& to, const Message& message) {
    const auto* write = get_if<WriteRequest>(&message.body);
    if (write != nullptr && write->value == "mine" && write->precondition == Precondition::none) {
      Message overwrite = message;
      get_as<WriteRequest>(overwrite.body).precondition = Precondition::overwrite;
      cluster.queue.push_front({from, to, std::move(overwrite)});
      return false;
    }
    const bool is_reply = to == client.id() && holds_alternative<WriteReply>(message.body);
    if (!is_reply || !coordinator.is_nil()) return true;
    coordinator = from;
    return false;
  };
  OperationOptions flow;
  flow.flow = FlowId{1};
  const OperationId first = cluster.begin_write(0, CoreCluster::put_of("k", "mine", flow));
  cluster.run();
  cluster.put(1, "k", "unread");
  cluster.crash(cluster.index_of(coordinator));
  EXPECT_FALSE(CoreCluster::error_of(cluster.finish(first)));
  cluster.put(0, "k", "next", flow);
  return !CoreCluster::values_of(cluster.get(2, "k")).contains("unread");
}

TEST_F(DirectedCanary, B50ARetriedOverwriteClaimsOnlyWhatItApplied) {
  EXPECT_FALSE(a_retried_overwrite_destroys_a_value());
  planted_canary = &row_of(Canary::retry_claims_what_it_read);
  EXPECT_TRUE(a_retried_overwrite_destroys_a_value()) << "the planted bug is not caught";
}

/// Whether a register can be written after a clock that was an hour ahead was set right.
bool a_corrected_clock_leaves_the_key_writable() {
  BucketProperties properties = one_copy();
  properties.kind = ObjectKind::last_write_wins;
  CoreCluster cluster(1, properties);
  cluster.now.wall.milliseconds += 3'600'000;
  cluster.put(0, "k", "ahead");
  cluster.now.wall.milliseconds -= 3'600'000;
  cluster.put(0, "k", "now");
  return CoreCluster::values_of(cluster.get(1, "k")).contains("now");
}

TEST_F(DirectedCanary, B51NoClockMakesARegisterUnwritable) {
  EXPECT_TRUE(a_corrected_clock_leaves_the_key_writable());
  planted_canary = &row_of(DomainCanary::stamp_is_of_wall_only);
  EXPECT_FALSE(a_corrected_clock_leaves_the_key_writable()) << "the planted bug is not caught";
}

/// Whether a node that forgot its last event gives its dot out again, although the client's context
/// tells of that event. Its peers, who could say so too, are out of reach.
bool a_forgotten_dot_is_given_out_again() {
  CoreCluster cluster(1, one_copy());
  cluster.put(0, "k", "1");
  const MemoryStore backup = cluster.restart_cleanly(0);
  cluster.put(0, "k", "2");
  const Object lost = CoreCluster::object_of(cluster.get(0, "k"));
  cluster.crash(0);
  // The backup went over the directory: its place and its boot say nothing of it.
  *cluster.node(0).store = backup;
  cluster.start(0, 1);
  cluster.connect(0);
  WriteOperation put = CoreCluster::put_of("k", "3");
  put.has_context = true;
  put.context = lost.context();
  put.context_scope = context_scope("default", "k");
  const test::CheckGuard checks_throw;
  try {
    const Reply reply = cluster.write(1, put);
    return lost.context().covers(get_as<WriteReply>(reply.outcome).dot);
  } catch (const test::CheckFailed&) {
    return true;  // Object::put's own
  }
}

TEST_F(DirectedCanary, B3AContextThatKnowsMoreRetiresTheActor) {
  EXPECT_FALSE(a_forgotten_dot_is_given_out_again());
  planted_canary = &row_of(Canary::past_not_checked);
  EXPECT_TRUE(a_forgotten_dot_is_given_out_again()) << "the planted bug is not caught";
}

/// Whether a node that lost its last event with the power, before it was synced, gives its dot out
/// again. It has no peers who could tell it.
bool a_lost_dot_is_given_out_again() {
  CoreCluster cluster(1, one_copy());
  cluster.crash(0);
  cluster.effects_wait_for_sync = false;
  cluster.start(0, 1);
  cluster.connect(0);
  cluster.put(0, "k", "1");
  const MemoryStore synced = *cluster.node(0).store;
  const Reply lost = cluster.put(1, "k", "2");
  cluster.crash(0);
  *cluster.node(0).store = synced;
  cluster.node(0).evidence.boot_id = "boot-2";
  cluster.start(0, 2);
  cluster.connect(0);
  const Reply next = cluster.put(2, "k", "3");
  return get_as<WriteReply>(next.outcome).dot == get_as<WriteReply>(lost.outcome).dot;
}

TEST_F(DirectedCanary, B7ALossOfPowerRetiresTheActors) {
  EXPECT_FALSE(a_lost_dot_is_given_out_again());
  planted_canary = &row_of(Canary::actor_outlives_power_loss);
  EXPECT_TRUE(a_lost_dot_is_given_out_again()) << "the planted bug is not caught";
}

}  // namespace
}  // namespace dynakv
