// The parts of a node's loop, each without the loop.
#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/node/disk/disk_driver.h"
#include "dynakv/node/server/node_board.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

TEST(SharedBoard, AWaiterOnAnotherThreadSeesWhatIsPublished) {
  SharedBoard board;
  const auto is_ready = [](const NodeBoard& seen) { return seen.ready; };
  EXPECT_FALSE(board.wait(Duration{}, is_ready));
  std::thread node([&] { board.publish({0, 1}, true, 2); });
  EXPECT_TRUE(board.wait(kTestTimeout, is_ready));
  node.join();
  EXPECT_EQ(board.read().connected_peer_count, 2U);
}

/// A node whose first step is written and not synced.
class DiskDriverTest : public ::testing::Test {
 protected:
  class FallibleStore : public MemoryStore {
   public:
    Status sync() override {
      return fails ? fail(ErrorCode::storage, "the disk is gone") : MemoryStore::sync();
    }
    std::atomic<bool> fails = false;
  };

  DiskDriverTest() {
    EXPECT_TRUE(runner.start(clock.now(), {"boot", "place"}).has_value());
    EXPECT_TRUE(runner.end_step(clock.now()).has_value());
  }

  NodeOptions options{.name = "n0"};
  FallibleStore store;
  TurnClock clock;
  StepRunner runner{{.name = "n0"}, store, Random(1)};
  DiskDriver disk{options, store, runner, clock, [] {}};
};

TEST_F(DiskDriverTest, AStepIsReleasedAfterOneSync) {
  EXPECT_FALSE(runner.take_released());
  EXPECT_TRUE(wait_until([&] { return disk.advance() && runner.take_released(); }));
  EXPECT_TRUE(disk.advance().has_value());
  EXPECT_EQ(disk.sync_count(), 1U);
}

TEST_F(DiskDriverTest, AFailedSyncIsAnErrorAndReleasesNothing) {
  store.fails = true;
  EXPECT_TRUE(wait_until([&] { return !disk.advance(); }));
  EXPECT_FALSE(runner.take_released());
}

}  // namespace
}  // namespace dynakv
