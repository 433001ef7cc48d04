// How old a node takes its hints to be, and what it does with those that it cannot read.
#include "dynakv/protocol/storage/hint_table.h"

#include <gtest/gtest.h>

#include <string>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr NodeId kAway{1, 1};

class HintAge : public ::testing::Test {
 protected:
  HintAge() { restart(); }

  void restart() {
    table.emplace(store, Random(++run), options);
    // The steady clock begins anywhere with each boot of the machine.
    now.steady = Instant{static_cast<std::int64_t>(run % 3) * 1'000'000'000'000};
    ASSERT_TRUE(table->load(now, run, true).has_value());
  }
  void pass(Duration time) {
    const Instant end = now.steady + time;
    while (now.steady < end) {
      now.steady = now.steady + seconds(60);
      table->save_clock(now);
      ASSERT_TRUE(store.write_step().has_value());
    }
  }
  bool keep(const Bytes& key, HintNeed need = HintNeed::optional) {
    Object object;
    object.put({}, Dot{ActorId{7}, ++counter}, Payload{"v", "", {}, 0, 0});
    const bool kept = table->keep(now, kAway, {"default", key}, object, need).has_value();
    EXPECT_TRUE(store.write_step().has_value());
    return kept;
  }
  std::vector<Hint> held() { return table->page(kAway, {}, 100)->hints; }

  const HintOptions options;
  MemoryStore store;
  std::optional<HintTable> table;
  Now now{Instant{0}, WallTime{1'700'000'000'000}};
  std::uint64_t run = 0;
  std::uint64_t counter = 0;
};

TEST_F(HintAge, IsNoLimitForAQuorumUntilTheDiskIsNearlyFull) {
  ASSERT_TRUE(keep("first"));
  pass(options.age_max + seconds(60));
  EXPECT_FALSE(keep("optional"));
  EXPECT_TRUE(keep("needed", HintNeed::for_quorum));
  store.set_condition(StoreCondition::healthy, {.headroom_percent = 25});
  EXPECT_TRUE(keep("still needed", HintNeed::for_quorum));
  store.set_condition(StoreCondition::healthy, {.headroom_percent = 24});
  EXPECT_FALSE(keep("too much", HintNeed::for_quorum));
}

TEST_F(HintAge, DoesNotMatterOnADiskThatIsNearlyFull) {
  store.set_condition(StoreCondition::healthy, {.headroom_percent = 25});
  EXPECT_TRUE(keep("first"));
  store.set_condition(StoreCondition::healthy, {.headroom_percent = 24});
  EXPECT_FALSE(keep("second", HintNeed::for_quorum));
}

TEST_F(HintAge, I25TheCalendarHasNoSay) {
  EXPECT_TRUE(keep("a"));
  for (const std::int64_t hours : {4, -8, 100'000}) {
    now.wall.milliseconds += hours * 3'600'000;
    EXPECT_TRUE(keep("b"));
  }
  pass(options.age_max + seconds(60));
  EXPECT_FALSE(keep("c"));
}

TEST_F(HintAge, B25ItGoesOnThroughRestarts) {
  EXPECT_TRUE(keep("a"));
  for (int i = 0; i < 10; ++i) {
    pass(options.age_max / 8);
    restart();
  }
  EXPECT_FALSE(keep("b"));
}

TEST_F(HintAge, ItIsThatOfTheOldestHintThereIs) {
  // A trickle: there is always some hint, and none is old.
  EXPECT_TRUE(keep("0"));
  for (int i = 1; i < 20; ++i) {
    pass(options.age_max / 4);
    EXPECT_TRUE(keep(std::to_string(i))) << i;
    for (const Hint& hint : held()) {
      if (hint.key != std::to_string(i)) table->erase_if_unchanged(now, kAway, hint);
    }
  }
}

TEST_F(HintAge, WhatIsLeftOfADeliveredHintIsNew) {
  EXPECT_TRUE(keep("a"));
  for (int i = 1; i < 20; ++i) {
    const std::vector<Hint> sent = held();
    pass(options.age_max / 4);
    EXPECT_TRUE(keep("a")) << i;
    table->erase_if_unchanged(now, kAway, sent.at(0));
  }
  EXPECT_EQ(table->total_count(), 1u);
}

TEST_F(HintAge, B47AHintThatCannotBeReadHidesNoOther) {
  for (const char* key : {"a", "b", "c", "d"}) EXPECT_TRUE(keep(key));
  const Hint damaged = held().at(1);
  store.put(Space::hints, damaged.store_key, "?");
  EXPECT_EQ(held().size(), 3u);
  // Two at a time: the pages go on behind it.
  const HintPage first = table->page(kAway, {}, 2).value();
  const HintPage second = table->page(kAway, first.next, 2).value();
  EXPECT_EQ(first.hints.size() + second.hints.size(), 3u);
}

TEST_F(HintAge, B47AHintThatCannotBeReadKeepsNoNodeFromStarting) {
  for (const char* key : {"a", "b", "c"}) EXPECT_TRUE(keep(key));
  store.put(Space::hints, held().at(1).store_key, "?");
  store.put(Space::hints, "no key of a hint", "?");
  ASSERT_TRUE(store.write_step().has_value());
  restart();
  EXPECT_EQ(table->total_count(), 2u);
  EXPECT_EQ(table->malformed_count(), 2u);
}

// Found by ./dev fuzz: its age was more than fits a duration.
TEST(HintRecord, WithATimeThatCannotBeIsDamaged) {
  Bytes record(5 * sizeof(std::uint64_t), '\xff');
  record += '\0';  // no object
  EXPECT_FALSE(object_of_hint(record));
}

}  // namespace
}  // namespace dynakv
