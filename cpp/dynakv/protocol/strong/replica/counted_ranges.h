// Disjoint ranges of store keys, each with its number of live records. It is a cache, which empties
// itself when it exceeds its memory.
#pragma once

#include <cstddef>
#include <functional>
#include <map>

#include "dynakv/base/bytes.h"

namespace dynakv::strong {

class CountedRanges {
 public:
  struct Extent {
    Bytes last;
    std::size_t count = 0;
  };
  /// By their first keys.
  using Map = std::map<Bytes, Extent, std::less<>>;
  using Iterator = Map::iterator;

  explicit CountedRanges(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  bool empty() const { return ranges_.empty(); }
  Iterator end() { return ranges_.end(); }
  Iterator containing(BytesView key);
  /// Some range begins or ends there.
  bool has_bound(BytesView key);
  /// The first range that a scan from this bound would enter, or is in.
  Iterator first_from(BytesView bound, bool is_reversed);
  Iterator next(Iterator range, bool is_reversed);

  /// Joins it with adjacent ranges while the count stays within `count_max`. REQUIRES: if it
  /// overlaps others, all their counts are zero.
  void add(Bytes first, Extent extent, std::size_t count_max);
  Iterator erase(Iterator range);
  void clear();

 private:
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  Map ranges_;
};

}  // namespace dynakv::strong
