// The directed schedules of strong buckets, without their injected bugs.
#include "tests/cpp/support/strong_scenarios.h"

#include <gtest/gtest.h>

namespace dynakv {
namespace {

class DirectedStrong : public ::testing::TestWithParam<testing::StrongScenario> {};

TEST_P(DirectedStrong, EndsRight) { EXPECT_EQ(GetParam().run(), GetParam().right); }

INSTANTIATE_TEST_SUITE_P(Strong, DirectedStrong, ::testing::ValuesIn(testing::kStrongScenarios),
                         testing::name_of_scenario);

}  // namespace
}  // namespace dynakv
