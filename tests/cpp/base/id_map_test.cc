#include "dynakv/base/id_map.h"

#include <gtest/gtest.h>

#include <string>

namespace dynakv {
namespace {

TEST(IdMap, GoesFromTheOldestToTheNewest) {
  IdMap<RequestId, char> map;
  for (const char name : {'c', 'a', 'd', 'b'}) map.add(RequestId(name), name);
  EXPECT_EQ(map.erase(map.find(RequestId{'a'}))->second, 'd');
  map.erase(RequestId{'a'});
  EXPECT_TRUE(map.find(RequestId{'a'}) == map.end());
  map.add(RequestId{'a'}, 'A');
  std::string order;
  for (const auto& [id, name] : map) order += name;
  EXPECT_EQ(order, "cdbA");
}

TEST(IdMap, KeepsAnEntryInItsPlaceWhileOthersComeAndGo) {
  IdMap<RequestId, std::uint64_t> map;
  const std::uint64_t* first = &map.add(RequestId{})->second;
  for (std::uint64_t id = 1; id <= 5000; ++id) {
    map.add(RequestId{id}, id);
    if (id % 2 != 0) continue;
    ASSERT_EQ(map.at(RequestId{id / 2}), id / 2);
    map.erase(RequestId{id / 2});
  }
  EXPECT_EQ(map.size(), 2501u);
  EXPECT_EQ(&map.at(RequestId{}), first);
}

}  // namespace
}  // namespace dynakv
