// A slot that is gained for one bucket counts for the others, but only while nothing else is lost.
#include "dynakv/protocol/storage/incomplete_slots.h"

#include <gtest/gtest.h>

#include <optional>

#include "dynakv/adapters/memory/memory_store.h"

namespace dynakv {
namespace {

constexpr Slot kGained{5};

class SparedBuckets : public ::testing::Test {
 protected:
  SparedBuckets() { gain_for_cache(); }

  void gain_for_cache() {
    const SlotSet gained = SlotSet().set(to_number(kGained));
    slots->gain(gained, {{"", gained}, {"cache", {}}});
  }
  void restart(std::uint64_t previous_run = 1) {
    slots->save(1);
    ASSERT_TRUE(store.write_step().has_value());
    ASSERT_TRUE(slots.emplace(store).load(previous_run).has_value());
  }
  bool is_spared() { return slots->spares(kGained, "carts"); }

  MemoryStore store;
  std::optional<IncompleteSlots> slots{store};
};

TEST_F(SparedBuckets, StayThroughARestart) {
  restart();
  EXPECT_TRUE(slots->contains(kGained));
  EXPECT_TRUE(is_spared());
  EXPECT_FALSE(slots->spares(kGained, "cache"));
}

TEST_F(SparedBuckets, AreNotBelievedAfterARunThatIgnoredThem) {
  restart(2);
  EXPECT_FALSE(is_spared());
}

TEST_F(SparedBuckets, EndWithDamageAndDoNotReturnWithAnotherGain) {
  restart();
  slots->lose(kGained);
  restart();
  gain_for_cache();
  EXPECT_FALSE(is_spared());
}

TEST_F(SparedBuckets, EndWithARollback) {
  slots->add_all();
  restart();
  EXPECT_FALSE(is_spared());
}

}  // namespace
}  // namespace dynakv
