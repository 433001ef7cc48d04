#include "dynakv/protocol/machine/send_windows.h"

#include <gtest/gtest.h>

#include "dynakv/protocol/machine/long_links.h"
#include "dynakv/protocol/storage/hint_age.h"

namespace dynakv {
namespace {

class SendWindowsTest : public ::testing::Test {
 protected:
  static constexpr NodeId kPeer{1, 1};

  SendWindowsTest() { peers_.set_up(kPeer); }

  static Origin message(std::uint64_t number) { return {kPeer, RequestId{number}}; }
  /// Fills the window, has everything answered after `delay`, and returns the bytes.
  std::size_t send_round(Duration delay) {
    std::size_t count = 0;
    while (windows_.has_room(now_, kPeer)) windows_.note_sent(now_, message(++count), 10'000);
    now_ = now_ + delay;
    for (std::size_t i = 1; i <= count; ++i) windows_.note_answered(now_, message(i));
    return count * 10'000;
  }

  Instant now_;
  Reachability peers_;
  SendWindows windows_{peers_, 1'000'000};
};

TEST_F(SendWindowsTest, GrowsToItsLimitAndRecoversAfterTheRouteHasBecomeLonger) {
  for (int i = 0; i < 20; ++i) send_round(milliseconds(10));
  EXPECT_EQ(send_round(milliseconds(10)), 980'000U);
  for (int i = 0; i < 10; ++i) send_round(milliseconds(600));
  EXPECT_LT(send_round(milliseconds(600)), 200'000U);
  for (int i = 0; i < 40; ++i) send_round(milliseconds(600));
  EXPECT_EQ(send_round(milliseconds(600)), 980'000U);
}

TEST_F(SendWindowsTest, AMessageIsInTransitWhileBytesFlowUnlessALaterOneHasArrived) {
  windows_.note_sent(now_, message(1), 1'000'000);
  now_ = now_ + seconds(3);
  EXPECT_FALSE(windows_.is_in_transit(now_, message(1), seconds(1)));
  peers_.note_transfer(now_, kPeer);
  EXPECT_TRUE(windows_.is_in_transit(now_, message(1), seconds(1)));
  EXPECT_EQ(windows_.oldest_age(now_, kPeer), seconds(3));
  windows_.note_sent(now_, message(2), 1);
  windows_.note_answered(now_, message(2));
  EXPECT_FALSE(windows_.is_in_transit(now_, message(1), seconds(1)));
  EXPECT_FALSE(windows_.has_room(now_, kPeer));
  EXPECT_TRUE(windows_.has_room(now_ + SendWindows::kLostAfter, kPeer));
}

TEST(LongLinksTest, EndlessHintsDoNotStopAntiEntropyForever) {
  const ClusterView view;
  SendWindows windows(view, 1);
  LongLinks links(view, windows);
  int paused_count = 0;
  for (Instant now; now < Instant{} + seconds(1200); now = now + seconds(1)) {
    links.note_backlog(now);
    paused_count += links.pauses_anti_entropy(now) ? 1 : 0;
  }
  EXPECT_EQ(paused_count, 960);
}

TEST(HintAgesTest, AreNeverTooLowAndStayCloseForHours) {
  constexpr int kSeconds = 3 * 3600;
  HintAges ages;
  for (int i = 0; i < kSeconds; ++i) ages.add(seconds(i));
  for (int i = 0; i < kSeconds; ++i) {
    ASSERT_GE(ages.oldest(seconds(i)), Duration{});
    ASSERT_LE(ages.oldest(seconds(i)), seconds(i < 60 ? 0 : 20));
    ages.remove(seconds(i));
  }
  EXPECT_EQ(ages.oldest(seconds(kSeconds)), Duration{});
}

}  // namespace
}  // namespace dynakv
