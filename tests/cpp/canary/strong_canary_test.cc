// Injected bugs of strong buckets that random seeds rarely reveal, each with a schedule of its own.
// A scenario returns what a last read finds, which must be right without the bug and wrong with it.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/protocol/messages/recovery_messages.h"
#include "dynakv/protocol/messages/strong_messages.h"
#include "dynakv/protocol/messages/write_request.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/sim/cluster/simulation.h"
#include "dynakv/sim/workloads/strong_caller.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/layout_changes.h"

namespace dynakv {
namespace {

using strong::StrongCanary;
using testing::CoreCluster;

/// The owners of one partition, numbered in the order of the ring.
class StrongOwners {
 public:
  using Rule = std::function<bool(int from, int to, const Body& body)>;

  explicit StrongOwners(bool is_collection, int n = 3, int spare_count = 0)
      : is_collection_(is_collection),
        cluster_(n + spare_count, {}, {{"s", properties(n)}}, options()) {
    const Ring ring = Ring::build(cluster_.layout);
    for (const std::uint16_t owner : ring.owners(slot_of(token_of_key("p")), n)) {
      ids_.push_back(ring.node(owner));
      nodes_.push_back(cluster_.index_of(ids_.back()));
    }
    cluster_.filter = [this](const NodeId& from, const NodeId& to, const Message& message) {
      return passes({from, to, message});
    };
  }

  /// Messages between owners that match are held back.
  Rule holds;
  /// Ordinary recovery brings nothing, as if it had ended before the write was decided.
  bool empties_recovery = false;

  void deliver_first_held() {
    cluster_.queue.push_back(held_.at(0));
    holds = nullptr;
    cluster_.run();
  }
  void wait(Duration span) {
    for (const Instant end = cluster_.now.steady + span; cluster_.now.steady < end;) {
      cluster_.advance(milliseconds(50));
    }
  }
  void shift_wall(Duration span) { cluster_.now.wall.milliseconds += span.milliseconds(); }
  void crash(int owner) { cluster_.crash(node(owner)); }
  void wipe(int owner) {
    testing::wipe(cluster_, node(owner), {node(0)});
    wait(seconds(10));
  }
  void begin_to_set_n(int n) {
    const Layout present = *cluster_.core(node(0)).layout();
    testing::begin_change(cluster_, node(0), with_copies(present, "s", properties(n)).value());
  }
  void set_n(int n) {
    begin_to_set_n(n);
    wait(seconds(30));
    ASSERT_EQ(cluster_.core(node(0)).layout()->properties_of("s").n, n);
  }

  /// An empty value deletes. The write may remain in flight.
  void write(int proposer, BytesView item, const Bytes& value, Duration ttl = {}) {
    send(proposer, WriteRequest{.head = head(proposer, item),
                                .kind = value.empty() ? WriteKind::remove : WriteKind::put,
                                .precondition = Precondition::overwrite,
                                .value = value,
                                .ttl = ttl,
                                .is_strong = true});
  }
  bool is_write_acknowledged() const { return holds_alternative<WriteReply>(reply_); }
  /// The value, "absent" or "unavailable".
  Bytes read(int proposer, BytesView item) {
    send(proposer, GetRequest{head(proposer, item)});
    for (int turn = 0; turn < 60 && !holds_alternative<GetReply>(reply_); ++turn) {
      cluster_.advance(milliseconds(50));
    }
    const auto* got = get_if<GetReply>(&reply_);
    if (got == nullptr) return "unavailable";
    return got->object.empty() ? "absent" : strong_value_of(got->object).first;
  }

 private:
  static constexpr NodeId kCaller{7, 7};

  static BucketProperties properties(int n) {
    return {.n = n,
            .r = QuorumSize::majority(),
            .w = QuorumSize::majority(),
            .kind = ObjectKind::strong,
            .mode = QuorumMode::strict};
  }
  static ProtocolOptions options() {
    ProtocolOptions options;
    options.anti_entropy.is_on = false;
    options.strong.page_record_count = 2;
    return options;
  }
  int node(int owner) const { return nodes_.at(static_cast<std::size_t>(owner)); }
  int owner_of(const NodeId& id) const {
    return static_cast<int>(std::ranges::find(ids_, id) - ids_.begin());
  }
  RequestHead head(int proposer, BytesView item) {
    return {.bucket = is_collection_ ? item_keyspace_of("s") : Bytes("s"),
            .key = is_collection_ ? item_key("p", item) : Bytes("p"),
            .layout = cluster_.core(node(proposer)).layout()->version,
            .time_left = seconds(2),
            .forwarded = true,
            .is_delegated = true};
  }
  void send(int proposer, Body request) {
    reply_ = {};
    const auto id = static_cast<RequestId>(++request_count_);
    cluster_.queue.push_back({kCaller, cluster_.id(node(proposer)), {id, std::move(request)}});
    cluster_.run();
  }
  bool passes(CoreCluster::Envelope envelope) {
    Body& body = envelope.message.body;
    if (envelope.to == kCaller && to_number(envelope.message.id) == request_count_) reply_ = body;
    auto* page = get_if<RecoveryPage>(&body);
    if (empties_recovery && page != nullptr && !page->records.empty()) {
      page->records.clear();
      cluster_.queue.push_front(std::move(envelope));
      return false;
    }
    if (!holds || !holds(owner_of(envelope.from), owner_of(envelope.to), body)) return true;
    held_.push_back(std::move(envelope));
    return false;
  }

  bool is_collection_;
  CoreCluster cluster_;
  std::vector<NodeId> ids_;
  std::vector<int> nodes_;
  std::vector<CoreCluster::Envelope> held_;
  std::uint64_t request_count_ = 0;
  Body reply_;
};

constexpr bool kCollection = true;
constexpr bool kSingleKey = false;

bool asks(const Body& body, AskKind kind) {
  const auto* request = get_if<StrongRequest>(&body);
  return request != nullptr && std::ranges::count(request->asks, kind, &StrongAsk::kind) != 0;
}

/// That owner is not asked to vote.
StrongOwners::Rule without(int owner) {
  return [owner](int, int to, const Body& body) {
    return to == owner && holds_alternative<StrongRequest>(body);
  };
}

// The other owners vote in turn, so that each would lack every second write.
Bytes votes_of_a_lagging_owner() {
  StrongOwners owners(kCollection);
  int absent = 2;
  owners.holds = [&](int from, int to, const Body& body) {
    return without(absent)(from, to, body) || holds_alternative<StrongPage>(body);
  };
  for (const char* item : {"a", "b", "c", "d", "e", "f"}) {
    owners.write(0, item, "1");
    absent = 3 - absent;
  }
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(1, "a");
}

// Owner 1 learns that the first write was decided only from the head that replaces it.
Bytes a_head_that_replaces_effects() {
  StrongOwners owners(kCollection);
  owners.holds = [](int, int to, const Body& body) {
    return without(2)(0, to, body) || asks(body, AskKind::decided) ||
           holds_alternative<StrongPage>(body);
  };
  owners.write(0, "a", "1");
  owners.write(0, "b", "2");
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(1, "a");
}

// An item changes after the page that had it was copied.
Bytes a_write_between_pages() {
  StrongOwners owners(kCollection);
  owners.holds = without(2);
  for (const char* item : {"a", "b", "c", "d"}) owners.write(0, item, "old");
  const auto is_later_page = [](int, int, const Body& body) {
    const auto* request = get_if<PartitionPageRequest>(&body);
    return request != nullptr && !request->from.empty();
  };
  owners.holds = is_later_page;
  owners.write(0, "e", "old");
  owners.holds = [&](int from, int to, const Body& body) {
    return is_later_page(from, to, body) || without(2)(from, to, body);
  };
  owners.write(0, "a", "1");
  owners.holds = without(2);
  owners.wait(seconds(1));
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(2, "a");
}

// Owner 2 forgets its promise to owner 1, and is then asked to confirm the ballot of owner 0.
Bytes a_forgotten_promise() {
  StrongOwners owners(kSingleKey);
  owners.write(0, {}, "old");
  owners.holds = without(0);
  owners.write(1, {}, "1");
  owners.holds = [](int, int to, const Body& body) {
    return without(1)(0, to, body) || holds_alternative<LayoutProposal>(body);
  };
  owners.wipe(2);
  const Bytes first = owners.read(0, {});
  owners.holds = nullptr;
  return first == "unavailable" ? owners.read(0, {}) : first;
}

Bytes a_lost_vote() {
  StrongOwners owners(kSingleKey);
  owners.empties_recovery = true;
  owners.holds = without(1);
  owners.write(0, {}, "1");
  owners.wipe(2);
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(1, {});
}

Bytes disks_that_are_lost_in_turn() {
  StrongOwners owners(kCollection);
  owners.write(0, "a", "1");
  owners.wait(seconds(60));
  owners.wipe(2);
  owners.wipe(1);
  owners.crash(0);
  return owners.read(1, "a");
}

Bytes n_that_shrinks_twice() {
  StrongOwners owners(kSingleKey, 5);
  owners.empties_recovery = true;
  owners.holds = [](int, int to, const Body& body) {
    return without(1)(0, to, body) || without(2)(0, to, body);
  };
  owners.write(0, {}, "1");
  owners.holds = [](int, int, const Body& body) {
    return holds_alternative<HandoverRequest>(body) || holds_alternative<ReplicaPut>(body);
  };
  owners.set_n(4);
  owners.set_n(3);
  owners.crash(0);
  return owners.read(1, {});
}

// The new owners have copied the slot, and only two of the old ones vote before the switch.
Bytes a_write_while_n_grows() {
  StrongOwners owners(kSingleKey, 3, 2);
  owners.empties_recovery = true;
  owners.begin_to_set_n(5);
  owners.wait(milliseconds(50));
  owners.holds = [](int, int to, const Body& body) {
    return holds_alternative<LayoutProposal>(body) ||
           (to >= 2 && holds_alternative<StrongRequest>(body));
  };
  owners.wait(seconds(10));
  owners.write(0, {}, "1");
  const bool was_acknowledged = owners.is_write_acknowledged();
  owners.wait(seconds(3));
  owners.holds = nullptr;
  owners.wait(seconds(60));
  if (!was_acknowledged) owners.write(0, {}, "1");
  owners.crash(0);
  owners.crash(1);
  return owners.read(2, {});
}

// Owner 2 holds a put in its head, and hears of its decision after the item was deleted.
Bytes a_put_that_is_applied_late() {
  StrongOwners owners(kCollection);
  owners.write(0, "kept", "1");
  owners.holds = [](int, int to, const Body& body) {
    return to == 2 && asks(body, AskKind::decided);
  };
  owners.write(0, "a", "old");
  owners.holds = [](int, int to, const Body& body) {
    return without(2)(0, to, body) || holds_alternative<StrongPage>(body);
  };
  owners.write(0, "a", {});
  owners.wait(seconds(60));
  owners.deliver_first_held();
  owners.write(0, "b", "1");
  owners.wait(seconds(2));
  return owners.read(2, "a");
}

Bytes a_proposal_that_outlives_the_tombstone() {
  StrongOwners owners(kSingleKey);
  owners.holds = [](int, int to, const Body& body) {
    return to == 2 && asks(body, AskKind::accept);
  };
  owners.write(0, {}, "old");
  owners.holds = nullptr;
  owners.write(0, {}, {});
  owners.wait(seconds(60));
  owners.deliver_first_held();
  return owners.read(2, {});
}

Bytes a_clock_that_is_set_back() {
  StrongOwners owners(kSingleKey);
  owners.write(0, {}, "old", seconds(100));
  owners.shift_wall(seconds(200));
  const Bytes first = owners.read(0, {});
  owners.shift_wall(seconds(-200));
  return first == "absent" ? owners.read(0, {}) : first;
}

Bytes read_after_power_loss(std::uint64_t seed) {
  const BucketProperties bucket = apply_properties({}, {{"conflict", "strong"}}).value();
  Simulation simulation({.node_count = 3,
                         .seed = seed,
                         .defaults = bucket,
                         .sync_before_effects = false,
                         .sync_delay_mean = seconds(5)});
  const int client = simulation.add_client();
  const auto perform = [&](SimOperation operation) {
    simulation.run_for(seconds(20));
    const OperationId id = simulation.start(client, std::move(operation));
    std::optional<Reply> reply;
    simulation.run_until([&] { return reply || (reply = simulation.take_reply(id)); }, seconds(60));
    return std::move(reply).value_or(Reply{}).outcome;
  };
  perform(WriteOperation{.bucket = "s", .key = "k", .value = "1"});
  for (int node = 0; node < 3; ++node) simulation.crash(node, true);
  for (int node = 0; node < 3; ++node) EXPECT_TRUE(simulation.restart(node));
  const Body read = perform(GetOperation{"s", "k"});
  const auto* got = get_if<GetReply>(&read);
  return got != nullptr ? strong_value_of(got->object).first : "unavailable";
}

// A power loss spares a random part of what was not synced.
Bytes a_power_loss_with_os_durability() {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    if (Bytes found = read_after_power_loss(seed); found != "1") return found;
  }
  return "1";
}

struct StrongScenario {
  StrongCanary bug;
  Bytes (*run)();
  const char* right;
};

using StrongScenarios =
    std::array<StrongScenario, strong::kStrongCanaries.size() - strong::kSeededCanaryCount>;
constexpr StrongScenarios kStrongScenarios = {{
    {StrongCanary::lagging_acceptor_votes, votes_of_a_lagging_owner, "1"},
    {StrongCanary::replaced_head_is_dropped, a_head_that_replaces_effects, "1"},
    {StrongCanary::copy_proves_last_page, a_write_between_pages, "1"},
    {StrongCanary::lost_votes_need_no_layout, a_forgotten_promise, "1"},
    {StrongCanary::copy_skips_heads, a_lost_vote, "1"},
    {StrongCanary::copy_skips_marks, disks_that_are_lost_in_turn, "1"},
    {StrongCanary::shrinking_copies_nothing, n_that_shrinks_twice, "1"},
    {StrongCanary::move_needs_one_majority, a_write_while_n_grows, "1"},
    {StrongCanary::reaping_ignores_lag, a_put_that_is_applied_late, "absent"},
    {StrongCanary::old_accepts_are_not_fenced, a_proposal_that_outlives_the_tombstone, "absent"},
    {StrongCanary::votes_are_not_synced, a_power_loss_with_os_durability, "1"},
    {StrongCanary::expiry_is_not_decided, a_clock_that_is_set_back, "absent"},
}};
static_assert(kStrongScenarios.back().run != nullptr, "a bug has no scenario");

class DirectedStrongCanary : public ::testing::TestWithParam<StrongScenario> {
 protected:
  void TearDown() override { planted_canary = nullptr; }
};

TEST_P(DirectedStrongCanary, IsCaught) {
  const auto [bug, run, right] = GetParam();
  EXPECT_EQ(run(), right);
  planted_canary = &row_of(bug);
  EXPECT_NE(run(), right) << "the injected bug is not caught";
}

INSTANTIATE_TEST_SUITE_P(Strong, DirectedStrongCanary, ::testing::ValuesIn(kStrongScenarios),
                         [](const auto& each) { return std::string(row_of(each.param.bug).name); });

}  // namespace
}  // namespace dynakv
