// The order in which suspended executions get their slices.
#include "dynakv/protocol/strong/proposer/slice_scheduler.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv::strong {
namespace {

/// Each letter is a partition.
void suspend_all(SliceScheduler& slices, BytesView names, std::size_t held_bytes,
                 bool is_in_script = false) {
  for (const char name : names)
    slices.note_suspended({"db", Bytes(1, name)}, held_bytes, is_in_script);
}

std::string next_turns(SliceScheduler& slices, int count) {
  std::string names;
  for (int turn = 0; turn < count; ++turn) {
    slices.handle_timer();
    names += slices.take_turn().value_or(PartitionName{}).key;
    EXPECT_FALSE(slices.take_turn());
  }
  return names;
}

TEST(SliceScheduler, AnyNumberOfSmallExecutionsTakeTurns) {
  SliceScheduler slices;
  suspend_all(slices, "abcdef", SliceScheduler::kLargeBytes);
  EXPECT_EQ(next_turns(slices, 12), "abcdefabcdef");
}

TEST(SliceScheduler, OnlyFourLongScriptsContinueButALongReadPassesThem) {
  SliceScheduler slices;
  for (int count = 1; count <= SliceScheduler::kScriptSliceCount; ++count) {
    suspend_all(slices, "ABCDE", 0, true);
    suspend_all(slices, "r", 0);
    EXPECT_EQ(next_turns(slices, 6),
              count < SliceScheduler::kScriptSliceCount ? "ABCDEr" : "ABCDrA");
  }
}

TEST(SliceScheduler, FurtherLargeExecutionsWaitInOrderAndSmallOnesPassThem) {
  SliceScheduler slices;
  suspend_all(slices, "ABCDEF", SliceScheduler::kLargeBytes + 1);
  suspend_all(slices, "s", 0);
  EXPECT_EQ(next_turns(slices, 10), "ABCDsABCDs");
  suspend_all(slices, "s", SliceScheduler::kLargeBytes + 1);
  EXPECT_EQ(next_turns(slices, 8), "ABCDABCD");
  slices.remove({"db", "B"});
  EXPECT_EQ(next_turns(slices, 8), "EACDEACD");
}

}  // namespace
}  // namespace dynakv::strong
