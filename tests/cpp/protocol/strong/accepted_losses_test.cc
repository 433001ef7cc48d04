#include "dynakv/protocol/strong/replica/accepted_losses.h"

#include <gtest/gtest.h>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/domain/layout/bucket_copies.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/domain/layout/slot_moves.h"
#include "tests/cpp/support/ring_layouts.h"

namespace dynakv::strong {
namespace {

TEST(AcceptedLosses, OneDuringAChangeOfNOutlastsItAndARestart) {
  BucketProperties bucket = apply_properties({}, {{"conflict", "strong"}}).value();
  const auto members = test::make_layout(5, 1, {1}, {100}).members;
  const Layout first = first_layout(members, {}, {{"s", bucket}, {"t", bucket}}).value();
  bucket.n = 5;
  const Layout accepted = with_accepted_loss(with_copies(first, "s", bucket).value(), "s").value();
  const Layout switched = with_next_stage(accepted);
  const Layout settled = with_next_stage(switched);
  for (const Layout* seen : {&accepted, &switched}) {
    MemoryStore store;
    AcceptedLosses(store).follow(*seen);
    AcceptedLosses losses(store);
    ASSERT_TRUE(losses.load());
    EXPECT_EQ(losses.of(settled, "s"), to_number(accepted.version));
    EXPECT_EQ(losses.of(settled, "t"), 0U);
    const Layout again = with_accepted_loss(settled, "s").value();
    EXPECT_EQ(losses.of(again, "s"), to_number(again.version));
  }
}

}  // namespace
}  // namespace dynakv::strong
