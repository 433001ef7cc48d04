// Each rule for the histories of Redis and HTTP clients, with a history on either side of it.
#include "sim_run/frontends/access_history.h"

#include <gtest/gtest.h>

namespace dynakv::frontend_sim {
namespace {

using Kind = Access::Kind;

class AccessHistoryTest : public ::testing::Test {
 protected:
  /// Acknowledged, on a connection of its own, and a second after the one before.
  Access& add(Kind kind, std::optional<Bytes> value = {}) {
    const std::size_t number = history_.size();
    const Instant at = Instant{} + seconds(static_cast<std::int64_t>(number));
    return history_.emplace_back(Access{.kind = kind,
                                        .key = key_,
                                        .value = std::move(value),
                                        .connection = static_cast<int>(number),
                                        .number = number,
                                        .begun = at,
                                        .ended = at + milliseconds(1),
                                        .outcome = AccessOutcome::acknowledged});
  }

  std::string problem(bool do_quorums_intersect = true) const {
    const auto walls_at = [this](Instant at) {
      const std::int64_t now = (at - Instant{}).milliseconds();
      return checks::WallRange{{now - skew_ms_}, {now + skew_ms_}};
    };
    const auto violations = check_accesses(history_, {do_quorums_intersect, walls_at});
    return violations.empty() ? "" : violations[0].invariant + " " + violations[0].detail;
  }

  Bytes key_ = "s";
  std::int64_t skew_ms_ = 0;
  AccessHistory history_;
};

TEST_F(AccessHistoryTest, AValueNeedsAWriteThatWasNotRefused) {
  Access& write = add(Kind::write, "a");
  Access& read = add(Kind::read, "a");
  write.outcome = AccessOutcome::in_doubt;
  EXPECT_EQ(problem(), "");
  write.outcome = AccessOutcome::failed;
  EXPECT_TRUE(problem(false).starts_with("I13 ")) << problem(false);
  read.value = "b";
  EXPECT_EQ(problem(false),
            "I34 s as read by connection 1 at 1000 ms shows \"b\", which no client wrote");
}

TEST_F(AccessHistoryTest, AnAcknowledgedWriteSurvivesUntilARemovalThatMayHaveSeenIt) {
  Access& removal = add(Kind::remove);
  add(Kind::write, "a");
  Access& read = add(Kind::read);
  EXPECT_TRUE(problem().ends_with("lacks the acknowledged write of connection 1 at 1000 ms"));
  EXPECT_EQ(problem(false), "");
  read.is_of_disks = true;
  EXPECT_NE(problem(false), "");
  removal.outcome = AccessOutcome::in_doubt;
  EXPECT_EQ(problem(), "");
}

TEST_F(AccessHistoryTest, AReplacedValueStaysAwayIfQuorumsIntersect) {
  add(Kind::write, "a");
  Access& removal = add(Kind::remove);
  add(Kind::read, "a");
  EXPECT_TRUE(problem().ends_with("which an acknowledged write had replaced"));
  EXPECT_EQ(problem(false), "");
  removal.found_nothing = true;
  EXPECT_EQ(problem(), "");
}

TEST_F(AccessHistoryTest, APipelineKeepsItsOrder) {
  Access& read = add(Kind::read, "a");
  Access& write = add(Kind::write, "a");
  write.begun = read.begun;
  EXPECT_EQ(problem(), "");
  write.connection = read.connection;
  EXPECT_NE(problem(false).find("which was written later"), std::string::npos);
}

TEST_F(AccessHistoryTest, AValueLivesForItsTtlWithinTheSkewOfTheClocks) {
  key_ = "e";
  Access& write = add(Kind::write, "a");
  Access& read = add(Kind::read, "a");
  write.ttl = milliseconds(900);
  EXPECT_TRUE(problem().starts_with("I32 "));
  skew_ms_ = 100;
  EXPECT_EQ(problem(), "");
  read.value.reset();
  write.ttl = milliseconds(1100);
  EXPECT_EQ(problem(), "");
  skew_ms_ = 0;
  EXPECT_TRUE(problem().starts_with("I34 "));
}

TEST_F(AccessHistoryTest, ASuffixIsAppendedOnce) {
  key_ = "a";
  add(Kind::append, "1,");
  add(Kind::append, "2,");
  Access& read = add(Kind::read, "1,2,");
  EXPECT_EQ(problem(), "");
  read.value = "1,2,2,";
  EXPECT_TRUE(problem().ends_with("repeats \"2,\""));
  read.value = "1,2";
  EXPECT_TRUE(problem().ends_with("which no client wrote"));
}

TEST_F(AccessHistoryTest, ACounterHasEachIncrementOnce) {
  key_ = "c";
  add(Kind::increment, "1").amount = 1;
  Access& second = add(Kind::increment, "5");
  second.amount = 4;
  EXPECT_EQ(problem(), "");
  for (const char* sum : {"1", "4", "6", "five"}) {
    second.value = sum;
    EXPECT_TRUE(problem().starts_with("I30 ")) << sum;
  }
}

}  // namespace
}  // namespace dynakv::frontend_sim
