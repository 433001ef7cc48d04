#include "dynakv/base/hash_index.h"

#include <gtest/gtest.h>

#include <set>

#include "dynakv/base/hash.h"
#include "dynakv/base/random.h"

namespace dynakv {
namespace {

// Few hashes make long runs of cells, which go round the end of the table.
TEST(HashIndex, FindsWhatASetFindsHoweverHashesCollide) {
  constexpr std::uint64_t kItems = 60;
  for (std::uint64_t hash_count = 1; hash_count <= kItems; ++hash_count) {
    SCOPED_TRACE(hash_count);
    const auto hash_of = [&](std::uint64_t item) {
      return item % hash_count * hash64_of_pair(hash_count, item % hash_count);  // zero is one too
    };
    Random random(hash_count);
    HashIndex<std::uint64_t> index;
    std::set<std::uint64_t> model;
    for (int step = 0; step < 300; ++step) {
      for (std::uint64_t item = 0; item < kItems; ++item) {
        const auto* found =
            index.find(hash_of(item), [&](std::uint64_t each) { return each == item; });
        ASSERT_EQ(found != nullptr, model.contains(item)) << item << " at step " << step;
      }
      const std::uint64_t item = random.below(kItems);
      if (model.insert(item).second) {
        index.insert(hash_of(item), item);
      } else {
        model.erase(item);
        index.erase(hash_of(item), item);
      }
    }
  }
}

}  // namespace
}  // namespace dynakv
