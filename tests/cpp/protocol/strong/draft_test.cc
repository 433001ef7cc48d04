// Scans, flushes and garbage of a draft at real sizes, with the default thresholds.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/containers/list.h"
#include "tests/cpp/support/strong_table.h"

namespace dynakv::strong {
namespace {

/// Around the sizes at which each stride of a scan reaches its bytes.
class DraftOfSize : public ::testing::TestWithParam<std::size_t> {
 protected:
  std::size_t count() const { return (std::size_t{3} << 19) / GetParam() + 20; }
  void put_keys() {
    table.run([this](KeyTable& keys) {
      const Bytes value(GetParam(), 'v');
      for (std::size_t i = 0; i < count(); ++i) {
        ASSERT_TRUE(keys.apply("k" + std::to_string(i), {StepKind::put, {}, value}));
      }
    });
  }

  testing::StrongTable table;
};

TEST_P(DraftOfSize, AScanFindsEveryKeyInBothDirections) {
  put_keys();
  for (const bool is_reversed : {false, true}) {
    table.run([&](KeyTable& keys) {
      std::size_t found = 0;
      const auto count_key = [&found](BytesView, DataType) { return ++found != 0; };
      EXPECT_EQ(keys.scan({{}, {}, is_reversed}, SIZE_MAX, count_key), "");
      EXPECT_EQ(found, count());
    });
  }
}

TEST_P(DraftOfSize, AFlushErasesEveryKey) {
  put_keys();
  table.run([](KeyTable& keys) { keys.flush(); });
  EXPECT_EQ(table.live_records(kKeyTag), 0U);
}

TEST_P(DraftOfSize, ADeletedListLeavesNoElement) {
  table.run([this](KeyTable& keys) {
    const List list(keys.container("l", DataType::list));
    for (std::size_t i = 0; i < count(); ++i) list.push(ListEnd::tail, Bytes(GetParam(), 'v'));
  });
  EXPECT_EQ(table.live_records(kElementTag), count());
  table.run([](KeyTable& keys) { EXPECT_TRUE(keys.apply("l", {StepKind::clear})); });
  EXPECT_EQ(table.live_records(kElementTag), 0U);
}

INSTANTIATE_TEST_SUITE_P(Bytes, DraftOfSize, ::testing::Values(1000, 2048, 8100, 32'700, 524'200));

TEST(Draft, AnOperationRunsAlthoughTheHeadAloneFillsAProposal) {
  testing::StrongTable table({.batch_work = 1});
  Bytes reply(4000, 'r');
  table.run([&](KeyTable& keys) { EXPECT_TRUE(keys.apply("k", {StepKind::put, {}, reply})); });
  table.run(
      [&](KeyTable& keys) { EXPECT_EQ(keys.find("k", {}).value_or(Element{}).value, reply); });
}

TEST(Draft, AFlushThatIsUndoneKeepsTheKeysAndTheirCount) {
  testing::StrongTable table;
  table.run([](KeyTable& keys) { EXPECT_TRUE(keys.apply("old", {StepKind::put, {}, "1"})); });
  table.run([](KeyTable& keys) {
    keys.flush();
    EXPECT_TRUE(keys.apply("new", {StepKind::put, {}, "1"}));
    EXPECT_EQ(keys.type("old"), DataType::none);
    keys.roll_back(0);
    EXPECT_EQ(keys.type("old"), DataType::scalar);
    EXPECT_EQ(keys.type("new"), DataType::none);
    EXPECT_EQ(keys.key_count(), 1U);
  });
}

}  // namespace
}  // namespace dynakv::strong
