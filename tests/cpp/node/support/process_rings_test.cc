#include "dynakv/node/support/process_rings.h"

#include <gtest/gtest.h>

#include <memory>

#include "tests/cpp/support/ring_layouts.h"

namespace dynakv {
namespace {

TEST(ProcessRings, OnlyLayoutsWithTheSamePlacesShareARing) {
  const Layout layout = test::make_layout(3, 1, {}, {100});
  Layout weighted = layout;
  weighted.members[0].capacity_percent = 300;
  const auto ring = process_ring(layout);
  const auto other = process_ring(weighted);
  EXPECT_EQ(process_ring(layout), ring);
  EXPECT_EQ(test::table_digest(*ring), test::table_digest(Ring::build(layout)));
  EXPECT_EQ(test::table_digest(*other), test::table_digest(Ring::build(weighted)));
  EXPECT_NE(other, ring);
}

TEST(ProcessRings, ARingEndsWithItsLastUser) {
  const std::weak_ptr<const Ring> ring = process_ring(test::make_layout(3, 2, {}, {100}));
  EXPECT_TRUE(ring.expired());
}

}  // namespace
}  // namespace dynakv
