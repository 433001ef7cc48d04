// A bucket that has keys gets another N in three layouts, and reads go on to meet every write.
#include "dynakv/domain/layout/bucket_copies.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "dynakv/domain/layout/layout_steps.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv::test {
namespace {

BucketProperties properties_with(int n, QuorumSize r = QuorumSize::majority(),
                                 QuorumSize w = QuorumSize::majority()) {
  return {.n = n, .r = r, .w = w};
}

QuorumSize count(int number) { return QuorumSize::count(static_cast<std::int16_t>(number)); }

Layout cluster_of(std::size_t count, int n = 3) {
  return first_layout(make_layout(count, 1, {1}, {100}).members, properties_with(n), {}).value();
}

std::string error_of(const Result<Layout>& layout) {
  return layout ? std::string() : layout.error().message;
}

/// Goes through all stages, and checks that each is agreed to and survives its byte form.
Layout settled(const Layout& parent, const Layout& begun) {
  const Layout switched = with_next_stage(begun);
  const Layout after = with_next_stage(switched);
  const Layout* before = &parent;
  for (const Layout* next : {&begun, &switched, &after}) {
    const Status agreed = check_next(*before, *next);
    EXPECT_TRUE(agreed) << agreed.error().message;
    EXPECT_EQ(decode_layout(encode_layout(*next)).value(), *next);
    EXPECT_EQ(decode_next(*before, encode_next(*before, *next)).value(), *next);
    before = next;
  }
  return after;
}

TEST(BucketCopies, MoreOwnersCopyBeforeTheyAreRead) {
  const Layout first = cluster_of(8);
  const Layout moving = with_copies(first, "carts", properties_with(5)).value();
  EXPECT_EQ(moving.properties_of("carts").n, 3);
  EXPECT_EQ(moving.other_properties_of("carts").n, 5);
  EXPECT_EQ(moving.copies_of("carts"), 5);
  EXPECT_EQ(moving.copies_of("others"), 3);
  const Layout switched = with_next_stage(moving);
  EXPECT_EQ(switched.properties_of("carts").n, 5);
  EXPECT_EQ(switched.other_properties_of("carts").n, 3);
  const Layout after = settled(first, moving);
  EXPECT_EQ(after.properties_of("carts"), properties_with(5));
  EXPECT_TRUE(after.move.buckets.empty());

  const Ring before = Ring::build(first);
  const Ring ring = Ring::build(after);
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    ASSERT_EQ(ring.preference_list(slot, 3), before.preference_list(slot, 3));
  }
  const std::vector<std::uint32_t> owned = ring.slots_owned(5);
  const auto [fewest, most] = std::minmax_element(owned.begin(), owned.end());
  EXPECT_LE(*most - *fewest, kSlotCount * 5 / 8 / 50) << "they hold about the same";
}

TEST(BucketCopies, FewerOwnersAreReadBeforeTheOthersLetGo) {
  const Layout first = cluster_of(6, 4);
  const Layout moving = with_copies(first, "carts", properties_with(3)).value();
  EXPECT_EQ(moving.copies_of("carts"), 4);
  const Layout after = settled(first, moving);
  EXPECT_EQ(after.copies_of("carts"), 3);
  EXPECT_EQ(after.copies_max(), 4) << "other buckets keep theirs";
  const Layout given_up = without_move(moving);
  EXPECT_TRUE(check_next(moving, given_up));
  EXPECT_EQ(given_up.properties_of("carts"), first.defaults());
}

TEST(BucketCopies, TheDefaultsAreThoseOfAllOtherBuckets) {
  const Layout named = with_bucket(cluster_of(6), "carts", properties_with(3, count(3))).value();
  const Layout moving = with_copies(named, Bytes(kOtherBuckets), properties_with(5)).value();
  EXPECT_EQ(moving.copies_of("any"), 5);
  EXPECT_EQ(moving.other_properties_of("any").n, 5);
  EXPECT_EQ(moving.copies_of("carts"), 3);
  const Layout after = settled(named, moving);
  EXPECT_EQ(after.defaults(), properties_with(5));
  EXPECT_EQ(after.properties_of("carts"), named.properties_of("carts"));
  // A new bucket may have keys already, which are on their way.
  EXPECT_NE(
      error_of(with_bucket(moving, "new", properties_with(3))).find("a change of n is in progress"),
      std::string::npos);
  BucketProperties registers = properties_with(3);
  registers.kind = ObjectKind::last_write_wins;
  EXPECT_NE(error_of(with_bucket(named, Bytes(kOtherBuckets), registers))
                .find("the defaults: the conflict policy can no longer be changed"),
            std::string::npos);
}

TEST(BucketCopies, SlotsGiveUpPlacesThatNoBucketNeeds) {
  const Layout first = cluster_of(7);
  const Layout more = settled(first, with_copies(first, "carts", properties_with(4)).value());
  EXPECT_EQ(more.assignment.copies, 4U);
  const Layout fewer = settled(more, with_copies(more, "carts", properties_with(3)).value());
  EXPECT_EQ(fewer.assignment.copies, 3U);
  EXPECT_EQ(fewer.assignment, assignment_of(first));
}

// I10: a write from before the change is on some W of the owners until then; owners that come have
// copied it. So only a read of owners that stay can miss it.
TEST(BucketCopies, I10ReadsMeetWhatWasWrittenBefore) {
  for (int before = 1; before <= 4; ++before) {
    const Layout first = cluster_of(4, before);
    const Ring ring = Ring::build(first);
    for (int after = 1; after <= 4; ++after) {
      if (before == after) continue;
      // A majority has it; all that stay may be others.
      const int without_write = std::min(after, before - (before / 2 + 1));
      for (int r = 1; r <= after; ++r) {
        const BucketProperties wanted = properties_with(after, count(r), count(after - r + 1));
        // A request may also ask for a majority.
        const bool is_met = std::min(r, after / 2 + 1) > without_write;
        EXPECT_EQ(with_copies(first, "carts", wanted, &ring).has_value(), is_met)
            << before << " to " << after << " with r=" << r;
      }
    }
  }
}

TEST(BucketCopies, WhatWouldHarmDataIsRefused) {
  const Layout first = cluster_of(6, 5);
  const auto refusal = [&](const BucketProperties& wanted) {
    return error_of(with_copies(first, "carts", wanted));
  };
  EXPECT_NE(refusal(properties_with(3)).find("smaller steps"), std::string::npos);
  EXPECT_NE(refusal(properties_with(6, count(3), count(3))).find("\"quorum\""), std::string::npos);
  BucketProperties blocking = first.defaults();
  blocking.read_repair = ReadRepair::blocking;
  blocking.w = QuorumSize::all();
  const Layout patient = with_bucket(first, "carts", blocking).value();
  EXPECT_NE(error_of(with_copies(patient, "carts", properties_with(4, count(2), count(3))))
                .find("no longer be monotonic"),
            std::string::npos);
  BucketProperties register_of = properties_with(4);
  register_of.kind = ObjectKind::last_write_wins;
  EXPECT_NE(refusal(register_of).find("the conflict policy can no longer be changed"),
            std::string::npos);

  const Layout moving = with_copies(first, "carts", properties_with(4)).value();
  EXPECT_FALSE(with_copies(moving, "others", properties_with(4)));
  EXPECT_FALSE(with_bucket(moving, "carts", properties_with(5, count(4))));
  EXPECT_TRUE(with_bucket(moving, "new", properties_with(2)));

  Layout stolen = moving;
  std::swap(stolen.assignment.owners[0], stolen.assignment.owners[4]);
  stolen.move.others = stolen.assignment;
  EXPECT_FALSE(check_next(first, stolen)) << "slots go to others by moves only";
  Layout two = moving;
  two.buckets["others"] = first.defaults();
  two.move.buckets["others"] = properties_with(4);
  EXPECT_FALSE(check_next(first, two));
}

// As many copies in each datacenter, and a majority in each meets the one before.
TEST(BucketCopies, DatacentersGetEquallyMany) {
  std::vector<Member> members = make_layout(10, 1, {1}, {100}).members;
  for (std::size_t i = 0; i < members.size(); i += 2) members[i].zone = "dc2/r1";
  const Layout first = first_layout(members, properties_with(4), {}).value();
  const Layout after = settled(first, with_copies(first, "carts", properties_with(6)).value());
  const Ring ring = Ring::build(after);
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto owners = ring.owners(static_cast<Slot>(i), 6);
    ASSERT_EQ(std::count_if(owners.begin(), owners.end(),
                            [&](std::uint16_t owner) { return ring.datacenter_of(owner) == 0; }),
              3);
  }
  EXPECT_TRUE(with_copies(after, "carts", properties_with(4)));
  EXPECT_FALSE(with_copies(after, "carts", properties_with(3)));
}

}  // namespace
}  // namespace dynakv::test
