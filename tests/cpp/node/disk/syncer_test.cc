#include "dynakv/node/disk/syncer.h"

#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <thread>

#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

/// A disk whose syncs take as long as the test says, on a clock of its own.
struct Disk {
  std::atomic<std::int64_t> now = 0;
  Duration takes = microseconds(100);
  std::thread::id synced_by;

  Status sync() {
    synced_by = std::this_thread::get_id();
    now += takes.nanoseconds;
    return {};
  }
};

class SyncerTest : public ::testing::Test {
 protected:
  /// Syncs once. True when it was done on this thread.
  bool sync_here() {
    std::optional<Status> result = syncer_.begin();
    const bool is_over = result.has_value();
    EXPECT_TRUE(wait_until([&] {
      if (!result) result = syncer_.take_result();
      return result.has_value();
    }));
    const bool is_here = disk_.synced_by == std::this_thread::get_id();
    EXPECT_EQ(is_over, is_here);
    return is_here;
  }

  Disk disk_;
  Syncer syncer_{[this] { return disk_.sync(); }, [this] { return Instant{disk_.now}; }, [] {}};
};

TEST_F(SyncerTest, SyncsOnTheLoopWhileTheDiskIsQuick) {
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(sync_here());
}

TEST_F(SyncerTest, AFewSlowSyncsAreNoSlowDisk) {
  EXPECT_TRUE(sync_here());
  disk_.takes = milliseconds(20);
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(sync_here());
}

TEST_F(SyncerTest, LeavesTheLoopFreeWhileTheDiskIsSlow) {
  disk_.takes = milliseconds(5);
  EXPECT_TRUE(sync_here());  // nothing is known of the disk yet
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(sync_here());
  disk_.takes = microseconds(100);
  EXPECT_FALSE(sync_here());
  EXPECT_TRUE(sync_here());
}

}  // namespace
}  // namespace dynakv
