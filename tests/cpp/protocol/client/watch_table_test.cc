#include "dynakv/protocol/client/watch_table.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "tests/cpp/support/core_cluster.h"

namespace dynakv {
namespace {

class WatchTableTest : public ::testing::Test {
 protected:
  static constexpr WatchId kWatch{1};

  WatchTableTest() {
    cluster_.run();
    cluster_.filter = [this](const NodeId& from, const NodeId& to, const Message& message) {
      const bool is_notice = to == client_.id() && WatchTable::is_for_watch(message.id);
      if (is_notice) in_flight_.emplace_back(from, message);
      return !is_notice;
    };
  }

  /// What the step sends arrives; the answers stay in flight.
  template <typename Step>
  void run(Step step) {
    Outbox out;
    step(out);
    cluster_.take_effects(client_.id(), out);
    cluster_.run();
  }
  void wait() {
    run([&](Outbox& out) {
      table_.wait(cluster_.now, {kWatch, "default", "k", seconds(60)}, out);
    });
  }
  void deliver_answers() {
    while (!in_flight_.empty()) {
      for (const auto& each : std::exchange(in_flight_, {})) {
        run([&](Outbox& out) {
          table_.handle_message(cluster_.now, each.first, each.second, out);
        });
      }
    }
  }
  bool is_woken() { return !table_.take_woken().empty(); }

  testing::CoreCluster cluster_{3};
  ClientSession& client_ = cluster_.client(0);
  WatchTable table_{client_.layouts()};
  std::vector<std::pair<NodeId, Message>> in_flight_;
};

TEST_F(WatchTableTest, I39AConfirmationThatCrossesANewLayoutStillLeadsToANotice) {
  wait();
  run([&](Outbox& out) { table_.handle_timer({TimerKind::watch, to_number(kWatch)}, out); });
  ASSERT_TRUE(is_woken());
  Layout next = cluster_.layout;
  next.version = LayoutVersion{to_number(next.version) + 1};
  run([&](Outbox& out) {
    client_.layouts().adopt(cluster_.now, next, out);
    table_.follow_layout(cluster_.now, out);
  });
  deliver_answers();
  wait();
  ASSERT_TRUE(is_woken());
  wait();
  deliver_answers();
  ASSERT_FALSE(is_woken());

  cluster_.put(1, "k", "v");
  deliver_answers();
  EXPECT_TRUE(is_woken());
}

}  // namespace
}  // namespace dynakv
