// An owner that lacks effects of a large partition: what it costs, and what goes on meanwhile.
#include <gtest/gtest.h>

#include <string>

#include "tests/cpp/support/strong_scenarios.h"

namespace dynakv::testing {
namespace {

/// Owner 2 is down, and has missed three writes to a hundred items.
void miss_three_writes(StrongOwners& owners) {
  for (int i = 0; i < 100; ++i) owners.write(0, std::to_string(i), "old");
  owners.crash(2);
  owners.write(0, "10", "new");
  owners.write(0, "50", {});
  owners.write(0, "99", "new");
}

int pages_to_catch_up(const StrongOptions& options) {
  StrongOwners owners(kCollection, 3, 0, options);
  miss_three_writes(owners);
  int count = 0;
  owners.holds = [&count](int, int, const Body& body) {
    const auto* request = get_if<PartitionPageRequest>(&body);
    count += request != nullptr && !request->envelope.bucket.empty() ? 1 : 0;
    return false;
  };
  owners.start(2);
  EXPECT_EQ(owners.read(2, "10") + owners.read(2, "50") + owners.read(2, "99"), "newabsentnew");
  return count;
}

TEST(StrongCatchUp, CostsWhatWasMissed) {
  EXPECT_LE(pages_to_catch_up({.large_item_count = 10}), 4);
}

TEST(StrongCatchUp, ScansIfTheNamesWereEvicted) {
  EXPECT_GE(pages_to_catch_up({.large_item_count = 10, .recent_name_bytes = 500}), 50);
}

TEST(StrongCatchUp, PrecedesReadinessWithoutAnyRequest) {
  StrongOwners owners(kCollection, 3, 0, {.large_item_count = 10});
  miss_three_writes(owners);
  owners.holds = [](int, int, const Body& body) {
    const auto* page = get_if<StrongPage>(&body);
    return page != nullptr && !page->records.empty();
  };
  owners.start(2);
  EXPECT_FALSE(owners.core(2).has_caught_up());
  EXPECT_EQ(owners.core(2).counters().at("strong_partitions_behind"), 1U);
  owners.deliver_first_held();
  EXPECT_TRUE(owners.core(2).has_caught_up());
  EXPECT_EQ(owners.core(2).partitions_behind(), 0U);
}

TEST(StrongCatchUp, LeavesASickSourceForAHealthyOne) {
  StrongOwners owners(kCollection);
  owners.write(0, "a", "1");
  owners.holds = isolating(2);
  for (const char* item : {"b", "c", "d"}) owners.write(0, item, "1");
  // Its heartbeats keep the first owner from being suspected.
  owners.holds = [](int, int to, const Body& body) {
    return to == 0 && !holds_alternative<GossipDigest>(body) &&
           !holds_alternative<GossipDelta>(body);
  };
  owners.report_first_as_late(2);
  owners.write(1, "e", "1");
  owners.wait(seconds(5));
  EXPECT_EQ(owners.core(2).counters().at("strong_partitions_behind"), 0U);
  EXPECT_EQ(owners.record_of(2, "b"), owners.record_of(1, "b"));
}

TEST(StrongCatchUp, DoesNotHoldUpTheStartOfAWholeCluster) {
  StrongOwners owners(kCollection, 3, 0, {.large_item_count = 10});
  miss_three_writes(owners);
  owners.crash(0);
  owners.crash(1);
  for (const int owner : {2, 1, 0}) {
    owners.start(owner);
    owners.wait(seconds(3));
    EXPECT_TRUE(owners.core(owner).has_caught_up()) << owner;
  }
}

TEST(StrongCatchUp, OfNewOwnersDoesNotStopWrites) {
  StrongOwners owners(kCollection, 1, 2);
  owners.write(0, "a", "1");
  owners.write(0, "b", "1");
  owners.holds = is_page_with_marks;
  owners.begin_to_set_n(3);
  owners.wait(seconds(5));
  ASSERT_EQ(owners.core(0).layout()->move.stage, MoveStage::moving);
  owners.write(0, "c", "1");
  EXPECT_TRUE(owners.is_write_acknowledged());
}

TEST(StrongCatchUp, OfItsSuccessorDelaysTheStopOfAProposer) {
  StrongOwners owners(PartitionKind::database);
  owners.holds = isolating(1);
  for (const char* key : {"a", "b", "c"}) owners.write(0, key, "1");
  owners.holds = is_page_with_marks;
  owners.begin_stop(0);
  EXPECT_FALSE(owners.core(0).is_settled());
  owners.holds = nullptr;
  owners.release(is_page_with_marks);
  owners.wait(milliseconds(100));
  EXPECT_TRUE(owners.core(0).is_settled());
  owners.crash(0);
  owners.holds = [](int, int, const Body& body) { return asks(body, AskKind::open); };
  EXPECT_EQ(owners.read(1, "a"), "1");
}

TEST(StrongCatchUp, DoesNotDelayTheStopOfAnotherOwner) {
  StrongOwners owners(PartitionKind::database);
  owners.write(0, "a", "1");
  owners.holds = is_any;
  owners.begin_stop(1);
  EXPECT_TRUE(owners.core(1).is_settled());
}

TEST(StrongDecision, IsAnnouncedAfterTheDelayOrUnderANewLayout) {
  StrongOwners owners(kCollection, 3, 0, {.announce_after = milliseconds(500)});
  owners.keeps_receipts = true;
  owners.write(0, "a", "1");
  owners.wait(milliseconds(400));
  EXPECT_EQ(owners.record_of(1, "a"), "");
  owners.wait(milliseconds(200));
  EXPECT_NE(owners.record_of(1, "a"), "");
  owners.write(0, "b", "1");
  owners.begin_to_add_bucket();
  owners.wait(milliseconds(100));
  EXPECT_NE(owners.record_of(1, "b"), "");
}

constexpr int kManyItems = 4000;

void write_many(StrongOwners& owners) {
  std::vector<Bytes> items;
  for (int i = 0; i < kManyItems; ++i) {
    items.push_back(std::to_string(i));
    if (items.size() == 100) owners.write_all(0, std::exchange(items, {}), "1");
  }
}

TEST(StrongCatchUp, AfterAWipeCopiesALargePartitionOnce) {
  StrongOwners owners(kCollection);
  write_many(owners);
  // The sources differ, as they always do in a busy partition.
  owners.holds = isolating(1);
  owners.write(0, "0", "2");
  std::ptrdiff_t count = 0;
  owners.holds = [&count](int from, int to, const Body& body) {
    if (const auto* page = get_if<StrongPage>(&body)) count += std::ssize(page->records);
    if (const auto* page = get_if<RecoveryPage>(&body)) count += std::ssize(page->records);
    return without(1)(from, to, body);
  };
  owners.wipe(2);
  EXPECT_FALSE(owners.core(2).is_recovering());
  EXPECT_EQ(owners.record_of(2, "999"), owners.record_of(0, "999"));
  EXPECT_LT(count, kManyItems * 3 / 2);
}

TEST(StrongCatchUp, ContinuesAfterAnUnrelatedChangeOfTheLayout) {
  StrongOwners owners(kCollection);
  write_many(owners);
  std::ptrdiff_t count = 0;
  std::ptrdiff_t count_max = kManyItems * 3 / 4;
  owners.holds = [&](int, int, const Body& body) {
    const auto* page = get_if<StrongPage>(&body);
    if (page != nullptr) count += std::ssize(page->records);
    return page != nullptr && count > count_max;
  };
  owners.wipe(2);
  ASSERT_GT(owners.core(2).counters().at("strong_slots_to_copy"), 0U);
  EXPECT_EQ(owners.core(2).counters().at("strong_slots_blocked"), 0U);
  owners.begin_to_add_bucket();
  count_max = PTRDIFF_MAX;
  owners.release([](int, int, const Body&) { return true; });
  owners.wait(seconds(20));
  EXPECT_EQ(owners.core(2).counters().at("strong_slots_to_copy"), 0U);
  EXPECT_LT(count, kManyItems * 5 / 4);
}

TEST(StrongHandover, DoesNotAskForEachItemOfAPartitionThatHasChanged) {
  StrongOwners owners(kCollection, 4);
  write_many(owners);
  int count = 0;
  owners.holds = [&count](int from, int to, const Body& body) {
    count += to == 0 && holds_alternative<ReplicaGet>(body) ? 1 : 0;
    return without(3)(from, to, body) || holds_alternative<HandoverRequest>(body);
  };
  owners.write(0, "0", "2");
  owners.set_n(3);
  EXPECT_EQ(owners.core(3).counters().at("leftovers"), 0U);
  EXPECT_EQ(owners.record_of(3, "999"), "");
  EXPECT_LT(count, kManyItems / 10);
}

bool is_strong_page(int /*from*/, int /*to*/, const Body& body) {
  return holds_alternative<StrongPage>(body);
}

// An owner that lacks earlier effects is still not whole after the last slice of later ones.
TEST(SlicedEffects, ALaggingOwnerWhoseCopyFailedCatchesUpForTheNextVote) {
  StrongOwners owners(kCollection, 3, 0, {.applied_work = 1});
  owners.holds = isolating(2);
  owners.write(0, "a", "1");
  owners.holds = is_strong_page;
  owners.write_all(0, {"b", "c", "d"}, "1");
  owners.wait(seconds(60));
  ASSERT_EQ(owners.record_of(2, "a"), "");
  ASSERT_NE(owners.record_of(2, "d"), "");

  owners.crash(1);
  owners.holds = nullptr;
  owners.write(0, "e", "1");
  owners.wait(seconds(1));
  EXPECT_TRUE(owners.is_write_acknowledged());
  for (const char* item : {"a", "b", "c", "d", "e"}) EXPECT_EQ(owners.read(2, item), "1") << item;
}

TEST(SlicedEffects, NewOwnersKeepVotingWhileTheyCopy) {
  StrongOwners owners(kCollection, 1, 2, {.applied_work = 1});
  owners.write(0, "a", "1");
  owners.write(0, "b", "1");
  owners.holds = is_strong_page;
  owners.begin_to_set_n(3);
  owners.wait(seconds(10));
  for (const char* value : {"2", "3", "4"}) {
    owners.write_all(0, {"b", "c", "d"}, value);
    owners.wait(seconds(1));
    EXPECT_TRUE(owners.is_write_acknowledged()) << value;
  }
  ASSERT_EQ(owners.core(0).layout()->move.stage, MoveStage::moving);

  owners.holds = nullptr;
  owners.wait(seconds(60));
  owners.crash(0);
  EXPECT_EQ(owners.read(1, "a"), "1");
  for (const char* item : {"b", "c", "d"}) EXPECT_EQ(owners.read(1, item), "4") << item;
}

}  // namespace
}  // namespace dynakv::testing
