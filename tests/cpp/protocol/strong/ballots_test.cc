// The ballots of a proposer.
#include "dynakv/protocol/strong/proposer/ballots.h"

#include <gtest/gtest.h>

#include "dynakv/adapters/memory/memory_store.h"

namespace dynakv::strong {
namespace {

class BallotsOfASlot : public ::testing::Test {
 protected:
  static constexpr Slot kSlot{7};

  Stamp take(std::uint64_t stamp_count = 1, LayoutVersion layout = LayoutVersion{1}) {
    return ballots.take(kSlot, layout, stamp_count)->ballot();
  }

  MemoryStore store;
  Promises promises{store};
  Ballots ballots{promises};
};

TEST_F(BallotsOfASlot, AreKeptUntilTheyAreLost) {
  const Stamp first = take();
  EXPECT_EQ(take(), first);
  ballots.lose(kSlot, first, first + 5 * kBallotStep);
  const Stamp second = take();
  EXPECT_GT(second, first + 5 * kBallotStep);
  ballots.lose(kSlot, first, 0);
  EXPECT_EQ(take(), second) << "a late refusal of the first one";
}

TEST_F(BallotsOfASlot, ExceedWhatThisNodeHasPromised) {
  const Stamp rival = take() + 3 * kBallotStep;
  promises.raise(kSlot, {rival, 9});
  EXPECT_GT(take(), rival);
}

TEST_F(BallotsOfASlot, EndBeforeTheirStampsDo) {
  const Stamp first = take();
  ballots.establish(kSlot, first, 3);
  ballots.take(kSlot, LayoutVersion{1}, 1)->last_stamp += kBallotStep - 10;
  EXPECT_EQ(take(9), first);
  const Ballots::Held* next = ballots.take(kSlot, LayoutVersion{1}, 10);
  EXPECT_GT(next->ballot(), first);
  EXPECT_FALSE(next->is_established(3));
}

TEST_F(BallotsOfASlot, NeverReachIntoAnotherLayout) {
  promises.raise(kSlot, {start_of(LayoutVersion{2}) - kBallotStep, 9});
  EXPECT_EQ(ballots.take(kSlot, LayoutVersion{1}, 1), nullptr);
  EXPECT_EQ(layout_of(take(1, LayoutVersion{2})), 2U);
}

}  // namespace
}  // namespace dynakv::strong
