// One hint or object that cannot be delivered holds up nobody (B47).
#include <map>

#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/refusing_replica.h"

namespace dynakv::testing {
namespace {

/// Three nodes that all own everything; n2 is away while keys are written.
class HeldUp : public ::testing::Test {
 protected:
  void write_while_away(int count) {
    cluster.crash(2);
    for (int i = 0; i < count; ++i) {
      const Bytes key = "k" + std::to_string(i);
      keys[object_key({"default", key})] = key;
    }
    for (const auto& [stored, key] : keys) {
      ASSERT_FALSE(CoreCluster::error_of(cluster.put(0, key, "v")));
    }
  }
  /// Makes n2 refuse every `each`-th key from the first on, in the order of delivery.
  std::uint64_t spoil(std::size_t each, std::size_t count_max) {
    std::size_t place = 0;
    for (const auto& [stored, key] : keys) {
      if (place++ % each != 0 || spoilt.size() >= count_max) continue;
      spoilt.insert(key);
    }
    refuse_puts(cluster, 2, spoilt);
    return spoilt.size();
  }
  void come_back() {
    cluster.start(2, 1);
    cluster.connect(2);
    cluster.run();
  }
  std::uint64_t pending() {
    return cluster.core(0).counters().at("hints_pending") +
           cluster.core(1).counters().at("hints_pending");
  }
  void pass(Duration time) {
    for (Duration passed; passed < time; passed = passed + milliseconds(100)) {
      cluster.advance(milliseconds(100));
    }
  }

  /// Without a memory of objects, so that a copy can be changed under a running node.
  CoreCluster cluster{3, {}, {}, {.objects = {.cache_bytes = 0}}};
  std::map<Bytes, Bytes> keys;
  std::set<Bytes> spoilt;
};

TEST_F(HeldUp, AFewRefusedHintsAmongManySlowNobody) {
  write_while_away(1000);
  const std::uint64_t refused = spoil(50, 1000);
  come_back();
  EXPECT_EQ(pending(), refused) << "all others came home without any pause";
}

TEST_F(HeldUp, AWindowOfRefusedHintsInFrontIsPassed) {
  write_while_away(300);
  const std::uint64_t refused = spoil(1, 2 * cluster.protocol.hints.window);
  come_back();
  pass(seconds(5));
  EXPECT_EQ(pending(), refused);
  // Hints that come later do not wait for them either.
  cluster.crash(2);
  cluster.put(0, "later", "v");
  come_back();
  pass(seconds(5));
  EXPECT_EQ(pending(), refused);
  // The refused ones are tried again, and come home when the owner takes them.
  spoilt.clear();
  pass(seconds(60));
  EXPECT_EQ(pending(), 0u);
}

TEST_F(HeldUp, ARecoveryGoesOnBehindWhatItCannotMerge) {
  cluster.protocol.recovery.rate_max = 0;  // or hints bring most of it
  write_while_away(300);
  for (const int source : {0, 1}) {
    cluster.node(source).store->put(Space::objects, keys.begin()->first, "?");
  }
  // It forgot everything while the power was off.
  *cluster.node(2).store = MemoryStore();
  cluster.node(2).contact_points = {"n0:1", "n1:1"};
  cluster.start(2, 7);
  pass(seconds(6));
  const Hello hello = cluster.core(2).hello_for(cluster.id(0));
  const Status checked = cluster.core(0).check_hello(hello);
  ASSERT_FALSE(checked.has_value());
  Outbox out;
  cluster.core(2).handle_refusal(cluster.now, cluster.core(0).refusal_for(hello, checked.error()),
                                 out);
  cluster.end_step(2, out);
  cluster.connect(2);
  cluster.run();
  EXPECT_EQ(cluster.core(2).counters().at("recovered_records"), 2 * (keys.size() - 1));
  EXPECT_FALSE(cluster.core(2).is_recovering());
}

}  // namespace
}  // namespace dynakv::testing
