// A list of candidates either has all that is due, or says that it has not.
#include "dynakv/protocol/storage/reap_candidates.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv {
namespace {

TEST(ReapCandidates, FollowTheLastTimeOfEachKeyUpToTheHorizon) {
  ReapCandidates candidates(10'000);
  candidates.begin(Slot{1});
  candidates.note(Slot{1}, "renewed", 10);
  EXPECT_FALSE(candidates.covers(Slot{1}, 0));
  candidates.complete(Slot{1}, 100);
  candidates.note(Slot{1}, "deleted", 0);
  candidates.note(Slot{1}, "renewed", 100);
  EXPECT_EQ(candidates.due_at(Slot{1}, 99), std::vector<Bytes>{"deleted"});
  candidates.erase(Slot{1}, "deleted");
  EXPECT_TRUE(candidates.has_any(Slot{1}) && candidates.covers(Slot{1}, 99));
  EXPECT_FALSE(candidates.covers(Slot{1}, 100));
}

TEST(ReapCandidates, EvictTheLatestOfTheLongestList) {
  ReapCandidates candidates(2000);
  for (const Slot slot : {Slot{1}, Slot{2}}) {
    candidates.begin(slot);
    candidates.complete(slot, 1000);
  }
  for (int due = 100; due > 0; --due) candidates.note(Slot{1}, std::to_string(due), due);
  candidates.note(Slot{2}, "late", 900);
  EXPECT_TRUE(candidates.covers(Slot{2}, 999));
  int time = 0;
  for (; candidates.covers(Slot{1}, time); ++time) {
    EXPECT_EQ(std::ssize(candidates.due_at(Slot{1}, time)), time);
  }
  EXPECT_TRUE(time > 5 && time < 15) << time;
}

TEST(ReapCandidates, KeepExpiriesWhileTombstonesAccumulate) {
  ReapCandidates candidates(2000);
  candidates.begin(Slot{1});
  candidates.complete(Slot{1}, 1000);
  candidates.note(Slot{1}, "session", 500);
  EXPECT_FALSE(candidates.lacks_tombstones(Slot{1}));
  for (int i = 0; i < 100; ++i) candidates.note(Slot{1}, std::to_string(i), 0);
  EXPECT_TRUE(candidates.covers(Slot{1}, 999) && candidates.lacks_tombstones(Slot{1}));
  EXPECT_EQ(candidates.due_at(Slot{1}, 500).back(), "session");
}

}  // namespace
}  // namespace dynakv
