// A damaged object is fetched from the other owners, without any read of a client (I20).
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <utility>

#include "dynakv/protocol/messages/repair/handover_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/cluster/simulation.h"

namespace dynakv {
namespace {

constexpr int kDamagedCount = 30;

class Damage : public ::testing::Test {
 protected:
  Damage() : simulation_(options()) {
    simulation_.on_reply = [](int, const Reply&) {};
    simulation_.add_client();
    simulation_.run_for(seconds(5));
    for (int key = 0; key < 200; ++key) {
      WriteOperation write;
      write.bucket = Bytes(kDefaultBucket);
      write.key = "k" + std::to_string(key);
      write.value = "v";
      simulation_.start(0, std::move(write));
      simulation_.run_for(milliseconds(20));
    }
    simulation_.run_for(seconds(10));
  }
  static SimulationOptions options() {
    SimulationOptions options;
    options.node_count = 3;
    options.seed = 4;
    options.protocol.objects.cache_bytes = 0;
    options.protocol.hints.bytes_max = 0;
    return options;
  }
  const MemoryStore& store(int node) { return simulation_.node(node).disk().written(); }
  void damage(int node, std::uint64_t seed = 1) {
    Random random(seed);
    for (int i = 0; i < kDamagedCount; ++i) {
      ASSERT_TRUE(simulation_.node(node).disk().damage_object(random));
    }
  }

  Simulation simulation_;
};

TEST_F(Damage, I20IsFoundByAStartAndMended) {
  damage(0);
  simulation_.crash(0);
  ASSERT_TRUE(simulation_.restart(0));
  simulation_.run_for(seconds(30));
  EXPECT_FALSE(simulation_.node(0).disk().has_damage());
  EXPECT_FALSE(simulation_.node(0).core().is_recovering());
  EXPECT_EQ(store(0).written(Space::objects), store(1).written(Space::objects));
  // Few slots were fetched, not all.
  EXPECT_LT(simulation_.node(0).core().counters().at("recovered_records"), 3u * kDamagedCount);
}

TEST_F(Damage, I20IsFoundByReadsAndMended) {
  damage(1);
  for (int key = 0; key < 200; ++key) {
    simulation_.start(
        0, GetOperation{.bucket = Bytes(kDefaultBucket), .key = "k" + std::to_string(key)});
  }
  simulation_.run_for(seconds(10));
  EXPECT_FALSE(simulation_.node(1).disk().has_damage());
  EXPECT_EQ(store(0).written(Space::objects), store(1).written(Space::objects));
}

TEST_F(Damage, I20IsFoundByAFormerOwnersQuestionAndMended) {
  damage(0);
  HandoverRequest request{.layout = simulation_.node(0).core().stamp()};
  for (const auto& [key, object] : store(0).written(Space::objects)) {
    request.objects.push_back({.store_key = key});
  }
  simulation_.node(0).deliver(simulation_.node(1).id(), {RequestId{}, std::move(request)});
  simulation_.run_for(seconds(30));
  EXPECT_FALSE(simulation_.node(0).disk().has_damage());
}

// The other one asks for some slots, and what is read for that goes over others (seed 2600027).
TEST_F(Damage, I20IsFoundWhileAnotherNodeIsHelpedAndMended) {
  damage(0);
  damage(1, 2);
  simulation_.crash(1);
  ASSERT_TRUE(simulation_.restart(1));
  simulation_.run_for(seconds(60));
  EXPECT_FALSE(simulation_.node(1).disk().has_damage());
  EXPECT_TRUE(simulation_.node(0).disk().known_damage().empty());
}

// No owner could replace the object, so a recovery has given the slot up. Then the others get it
// again, and this node neither hears of the write nor reads the object (seed 6011063).
TEST_F(Damage, I20IsMendedAlsoWhenOthersHaveTheObjectOnlyLater) {
  for (int node = 0; node < 3; ++node) {
    Random same(1);
    ASSERT_TRUE(simulation_.node(node).disk().damage_object(same));
    simulation_.crash(node);
  }
  for (int node = 0; node < 3; ++node) ASSERT_TRUE(simulation_.restart(node));
  simulation_.run_for(seconds(30));
  const std::set<Bytes> damaged = simulation_.node(0).disk().known_damage();
  ASSERT_EQ(damaged.size(), 1u);
  ASSERT_EQ(simulation_.node(1).disk().known_damage(), damaged);
  ASSERT_FALSE(simulation_.node(0).core().is_recovering());

  simulation_.partition({0}, {1, 2, 3});
  WriteOperation write;
  write.bucket = Bytes(kDefaultBucket);
  write.key = Bytes(parse_object_key(*damaged.begin())->key);
  write.value = "v";
  simulation_.start(0, std::move(write));
  simulation_.run_for(seconds(30));
  ASSERT_FALSE(simulation_.node(1).disk().has_damage());
  simulation_.heal();
  simulation_.run_for(seconds(60));
  EXPECT_FALSE(simulation_.node(0).disk().has_damage());
  EXPECT_TRUE(store(0).written(Space::objects) == store(1).written(Space::objects));
}

}  // namespace
}  // namespace dynakv
