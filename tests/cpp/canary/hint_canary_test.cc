// Planted bugs of hint records: what they take, a lost past at a node that coordinated as a
// fallback, or an owner that is away for hours, is too rare in seeds (DESIGN §4, B25).
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/refusing_replica.h"
#include "tests/cpp/support/samples.h"

namespace dynakv {
namespace {

const Now kNow{Instant{1'000'000'000}, WallTime{1'700'000'000'000}};

Dot write_as_fallback(HintTable& hints, MemoryStore& store) {
  auto draft = hints.open(kNow, NodeId{1, 1}, {"default", "k"}, ObjectKind::siblings).value();
  const Dot dot = hints.next_dot(draft, {});
  draft.object.put({}, dot, Payload{"v", "", {}, 0, 0});
  hints.save(Now{}, draft);
  EXPECT_TRUE(store.write_step().has_value());
  return dot;
}

/// Whether a node that came back on an old image gives out a dot that it gave out before.
bool a_restored_node_repeats_a_dot() {
  const HintOptions options;
  MemoryStore store;
  HintTable first(store, Random(1), options);
  EXPECT_TRUE(first.load(kNow, 1, true).has_value());
  write_as_fallback(first, store);
  MemoryStore backup = store;
  const Dot lost = write_as_fallback(first, store);
  HintTable second(backup, Random(2), options);
  EXPECT_TRUE(second.load(kNow, 2, false).has_value());
  return write_as_fallback(second, backup) == lost;
}

TEST(HintCanary, I4AHintActorThatOutlivesALostPastRepeatsItsDots) {
  EXPECT_FALSE(a_restored_node_repeats_a_dot());
  planted_canary = &row_of(Canary::hint_actor_outlives_loss);
  EXPECT_TRUE(a_restored_node_repeats_a_dot()) << "the planted bug is not caught";
  planted_canary = nullptr;
}

/// Whether a dot is given out again after the hint that it was counted for came home.
bool a_new_record_repeats_a_dot() {
  const HintOptions options;
  MemoryStore store;
  HintTable hints(store, Random(1), options);
  EXPECT_TRUE(hints.load(kNow, 1, true).has_value());
  const Dot first = write_as_fallback(hints, store);
  const auto held = hints.page(NodeId{1, 1}, {}, 10);
  for (const Hint& hint : held->hints) hints.erase_if_unchanged(kNow, NodeId{1, 1}, hint);
  return write_as_fallback(hints, store) == first;
}

TEST(HintCanary, I4AHintActorDiesWithItsRecord) {
  EXPECT_FALSE(a_new_record_repeats_a_dot());
  planted_canary = &row_of(Canary::hint_actor_outlives_record);
  EXPECT_TRUE(a_new_record_repeats_a_dot()) << "the planted bug is not caught";
  planted_canary = nullptr;
}

/// Whether hints are still accepted for an owner that has been away for longer than they may be
/// kept, because its key was written again and again (I23).
bool hints_are_accepted_for_ever() {
  const HintOptions options;
  MemoryStore store;
  HintTable hints(store, Random(1), options);
  EXPECT_TRUE(hints.load(kNow, 1, true).has_value());
  const std::int64_t age_max = options.age_max.milliseconds();
  std::uint64_t counter = 0;
  bool accepted = true;
  for (std::int64_t age = 0; age < 2 * age_max; age += age_max / 4) {
    Object object;
    object.put({}, Dot{ActorId{7}, ++counter}, Payload{"v", "", {}, 0, 0});
    const Now now{kNow.steady + milliseconds(age), kNow.wall};
    accepted = hints.keep(now, NodeId{1, 1}, {"default", "k"}, object).has_value();
    EXPECT_TRUE(store.write_step().has_value());
  }
  return accepted;
}

TEST(HintCanary, B25TheAgeOfAHintIsThatOfItsFirstWrite) {
  EXPECT_FALSE(hints_are_accepted_for_ever());
  planted_canary = &row_of(Canary::hint_age_restarts);
  EXPECT_TRUE(hints_are_accepted_for_ever()) << "the planted bug is not caught";
  planted_canary = nullptr;
}

/// How many hints come home behind as many as are sent at a time, all of which the owner refuses.
std::size_t hints_that_pass_refused_ones() {
  testing::CoreCluster cluster(2, {.n = 2, .r = QuorumSize::count(1), .w = QuorumSize::count(1)});
  std::map<Bytes, Bytes> keys;  // in the order of delivery
  for (int i = 0; i < 40; ++i) {
    const Bytes key = "k" + std::to_string(i);
    keys[object_key({"default", key})] = key;
  }
  cluster.crash(1);
  for (const auto& [stored, key] : keys) cluster.put(0, key, "v");
  std::set<Bytes> spoilt;
  for (const auto& [stored, key] : keys) {
    if (spoilt.size() < HintOptions{}.window) spoilt.insert(key);
  }
  testing::refuse_puts(cluster, 1, spoilt);
  cluster.start(1, 1);
  cluster.connect(1);
  for (int i = 0; i < 50; ++i) cluster.advance(milliseconds(100));
  return 40 - cluster.core(0).counters().at("hints_pending");
}

TEST(HintCanary, B47ARefusedHintHoldsUpNoOther) {
  EXPECT_EQ(hints_that_pass_refused_ones(), 40 - HintOptions{}.window);
  planted_canary = &row_of(Canary::refused_hint_stops_all);
  EXPECT_EQ(hints_that_pass_refused_ones(), 0u) << "the planted bug is not caught";
  planted_canary = nullptr;
}

}  // namespace
}  // namespace dynakv
