// The names of a table are bounded, and a busy one gets a place however late it comes.
#include "dynakv/node/observe/traffic_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace dynakv {
namespace {

TEST(TrafficTable, NamesALateHeavySenderAmongManyAndLosesNoRequest) {
  TrafficTable table;
  Instant now = Instant{} + seconds(100);
  for (int i = 0; i < 8000; ++i, now = now + milliseconds(1)) {
    const bool is_heavy = i > 2000 && i % 100 == 0;
    table.add_request(now, is_heavy ? "heavy" : std::to_string(i % 1000), is_heavy ? 1 << 20 : 9);
  }
  std::uint64_t requests = 0;
  for (const Traffic& each : table.totals()) requests += each.requests;
  EXPECT_EQ(requests, 8000U);
  EXPECT_EQ(table.totals().size(), kTrafficNameCountMax + 1);
  EXPECT_EQ(std::ranges::max(table.rates(now), {}, &Traffic::bytes_received).name, "heavy");
  EXPECT_TRUE(table.rates(now + seconds(10)).empty());
}

TEST(TrafficTable, NeverTakesAnEarlierRequestForOneOfTheNameThatGotItsRow) {
  TrafficTable table;
  const Instant now = Instant{} + seconds(100);
  const TrafficTable::Place place = table.add_request(now, "secrets", 0);
  for (std::size_t i = 1; i < kTrafficNameCountMax; ++i)
    table.add_request(now, std::to_string(i), 1 << 16);
  table.add_request(now, "files", 1 << 20);
  EXPECT_EQ(table.name_at(place), "secrets");
  EXPECT_EQ(table.name_at(table.add_request(now + seconds(1), "files", 0)), "files");
  EXPECT_EQ(table.name_at(place), "");
}

}  // namespace
}  // namespace dynakv
