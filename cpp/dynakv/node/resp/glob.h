// The patterns of KEYS and SCAN: *, ?, [a-c], [^a], and a backslash that escapes the next byte.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// A bit-parallel automaton. State i means that the first i elements of the pattern have matched;
/// a star keeps its state active.
class Glob {
 public:
  explicit Glob(BytesView pattern);

  /// Takes one step for each byte of the text and each 64 elements of the pattern.
  bool matches(BytesView text) const;

 private:
  std::size_t word_count_;
  std::size_t element_count_ = 0;
  /// For each byte, `word_count_` words: the states that the byte may enter.
  std::vector<std::uint64_t> entered_by_;
  std::vector<std::uint64_t> starred_;
};

/// A prefix of every text that matches.
BytesView glob_prefix(BytesView pattern);

}  // namespace dynakv
