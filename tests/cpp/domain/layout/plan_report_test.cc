// The report on a plan, read off assignments made by hand.
#include "dynakv/domain/layout/plan_report.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/domain/layout/shares.h"

namespace dynakv {
namespace {

constexpr NodeId kAnn{0, 1};
constexpr NodeId kBob{0, 2};
constexpr NodeId kCem{0, 3};

/// Every slot has the same owners.
Assignment owned_by(std::vector<NodeId> members, const std::vector<std::uint16_t>& owners) {
  Assignment assignment{std::move(members), owners.size(), {}};
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    assignment.owners.insert(assignment.owners.end(), owners.begin(), owners.end());
  }
  return assignment;
}

TEST(PlanReport, CountsWhatMovesFromWhomToWhom) {
  const std::vector<Place> places{{kAnn, 0, 100}, {kBob, 0, 100}, {kCem, 1, 100}};
  const Assignment parent = owned_by({kAnn, kBob}, {0, 1});
  Assignment next = owned_by({kAnn, kBob, kCem}, {0, 1});
  for (std::size_t slot = 0; slot < 10; ++slot) {
    next.owners[slot * 2 + (slot < 7)] = 2;  // Cem takes 7 slots from Bob and 3 from Ann
  }
  const PlanReport report = report_plan(parent, next, {{places, 2}});
  EXPECT_EQ(report.moved, 10U);
  EXPECT_EQ(report.moves, (std::map<std::pair<NodeId, NodeId>, std::uint32_t>{{{kAnn, kCem}, 3},
                                                                              {{kBob, kCem}, 7}}));
  EXPECT_EQ(report.moved_least, kSlotCount) << "a copy of each slot belongs into Cem's zone";
  EXPECT_EQ(report.heaviest, kAnn);
  EXPECT_EQ(report.heaviest_slots, kSlotCount - 3);
  EXPECT_EQ(report.heaviest_share, kSlotCount * kPartsPerSlot / 2);
  EXPECT_EQ(report.slots_sharing_zone, kSlotCount - 10);
}

TEST(PlanReport, ACopyThatNobodyGivesUpComesFromTheFirstOwner) {
  const std::vector<Place> places{{kAnn, 0, 100}, {kBob, 1, 100}};
  const PlanReport report =
      report_plan(owned_by({kBob}, {0}), owned_by({kAnn, kBob}, {1, 0}), {{places, 2}});
  EXPECT_EQ(report.moves,
            (std::map<std::pair<NodeId, NodeId>, std::uint32_t>{{{kBob, kAnn}, kSlotCount}}));
  EXPECT_EQ(report.moved, report.moved_least);
  EXPECT_EQ(report.slots_sharing_zone, 0U);
}

TEST(PlanReport, ANewClusterMovesNothingFromAnybody) {
  const std::vector<Place> places{{kAnn, 0, 100}};
  const PlanReport report = report_plan({}, owned_by({kAnn}, {0}), {{places, 1}});
  EXPECT_TRUE(report.moves.empty());
  EXPECT_EQ(report.moved, kSlotCount);
}

}  // namespace
}  // namespace dynakv
