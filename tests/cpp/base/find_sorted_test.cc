#include "dynakv/base/find_sorted.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace dynakv {
namespace {

TEST(FindSorted, FindsEachKeyAndNoOtherAmongFewAndMany) {
  using Item = std::pair<std::size_t, char>;
  std::vector<Item> odd;
  for (std::size_t count = 0; count < 3 * kFewItems; ++count) {
    for (std::size_t key = 0; key <= 2 * count + 1; ++key) {
      const auto place =
          static_cast<std::size_t>(find_sorted(odd, key, &Item::first) - odd.begin());
      EXPECT_EQ(place, key % 2 == 1 ? key / 2 : count) << key << " among " << count;
    }
    odd.emplace_back(2 * count + 1, 'x');
  }
}

}  // namespace
}  // namespace dynakv
