#include "dynakv/node/net/dial_schedule.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dynakv {
namespace {

class DialScheduleTest : public ::testing::Test {
 protected:
  /// Fails one dial, and returns the pause before the next.
  Duration pause_after_failure(const NodeId& peer) {
    schedule_.dial_after_pause(peer, now_);
    const Instant due = schedule_.next_timer();
    EXPECT_EQ(schedule_.take_due_peer(due), peer);
    return due - now_;
  }

  const Instant now_{1'000'000'000};
  DialSchedule schedule_{Random(1)};
};

TEST_F(DialScheduleTest, ThePauseOfAPeerDoublesUpToASecondUntilItsFailuresAreForgotten) {
  const NodeId peer{0, 1};
  for (const int least : {50, 100, 200, 400, 800, 1000, 1000, 1000}) {
    const Duration pause = pause_after_failure(peer);
    EXPECT_GE(pause, milliseconds(least));
    EXPECT_LE(pause, milliseconds(least * 3 / 2));
  }
  EXPECT_LE(pause_after_failure(NodeId{0, 2}), milliseconds(75));
  schedule_.forget_failures(peer);
  EXPECT_LE(pause_after_failure(peer), milliseconds(75));
}

TEST_F(DialScheduleTest, ContactsAreDueAfterLongerPausesUntilTheyChange) {
  const std::vector<std::string> contacts{"a:1", "b:1"};
  schedule_.set_contacts(contacts, now_);
  Instant due = now_;
  for (const int pause : {100, 200, 400, 800, 1000, 1000}) {
    EXPECT_EQ(schedule_.take_due_contacts(due), contacts);
    EXPECT_TRUE(schedule_.take_due_contacts(due).empty());
    due = due + milliseconds(pause);
    EXPECT_EQ(schedule_.next_timer(), due);
  }
  schedule_.set_contacts({"c:1"}, due);
  EXPECT_EQ(schedule_.take_due_contacts(due), std::vector<std::string>{"c:1"});
  EXPECT_EQ(schedule_.next_timer(), due + kContactPause);
  schedule_.set_contacts({}, due);
  EXPECT_EQ(schedule_.next_timer(), Instant::far_future());
}

}  // namespace
}  // namespace dynakv
