#include "dynakv/node/resp/glob.h"

#include <algorithm>
#include <bitset>

namespace dynakv {
namespace {

constexpr std::size_t kByteValueCount = 256;
constexpr std::size_t kStatesPerWord = 64;
using ByteSet = std::bitset<kByteValueCount>;

/// Takes a class from behind its bracket. One that is not closed ends with the pattern.
ByteSet take_class(BytesView& pattern) {
  const bool is_negated = pattern.starts_with('^');
  if (is_negated) pattern.remove_prefix(1);
  ByteSet members;
  while (!pattern.empty() && pattern.front() != ']') {
    const bool is_escaped = pattern.front() == '\\' && pattern.size() > 1;
    if (is_escaped) pattern.remove_prefix(1);
    const bool is_range = !is_escaped && pattern.size() > 2 && pattern[1] == '-';
    const std::size_t first = static_cast<unsigned char>(pattern[0]);
    const std::size_t last = static_cast<unsigned char>(pattern[is_range ? 2 : 0]);
    for (auto byte = std::min(first, last); byte <= std::max(first, last); ++byte)
      members.set(byte);
    pattern.remove_prefix(is_range ? 3 : 1);
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return is_negated ? ~members : members;
}

/// Takes the element that matches one byte. REQUIRES: the pattern begins with one.
ByteSet take_element(BytesView& pattern) {
  char first = pattern.front();
  pattern.remove_prefix(1);
  if (first == '?') return ~ByteSet();
  if (first == '[') return take_class(pattern);
  if (first == '\\' && !pattern.empty()) {
    first = pattern.front();
    pattern.remove_prefix(1);
  }
  return ByteSet().set(static_cast<unsigned char>(first));
}

std::uint64_t bit_of_state(std::size_t state) { return std::uint64_t{1} << state % kStatesPerWord; }

}  // namespace

Glob::Glob(BytesView pattern)
    : word_count_(pattern.size() / kStatesPerWord + 1),
      entered_by_(kByteValueCount * word_count_),
      starred_(word_count_) {
  while (!pattern.empty()) {
    if (pattern.front() == '*') {
      pattern.remove_prefix(1);
      starred_[element_count_ / kStatesPerWord] |= bit_of_state(element_count_);
      continue;
    }
    const ByteSet accepted = take_element(pattern);
    const std::size_t state = ++element_count_;
    for (std::size_t byte = 0; byte < kByteValueCount; ++byte) {
      if (!accepted[byte]) continue;
      entered_by_[byte * word_count_ + state / kStatesPerWord] |= bit_of_state(state);
    }
  }
}

bool Glob::matches(BytesView text) const {
  const std::size_t last_word = element_count_ / kStatesPerWord;
  const std::uint64_t final_bit = bit_of_state(element_count_);
  std::vector<std::uint64_t> active(word_count_);
  active.front() = 1;
  for (const char byte : text) {
    if ((active[last_word] & starred_[last_word] & final_bit) != 0) return true;
    const std::size_t row = static_cast<unsigned char>(byte) * word_count_;
    std::uint64_t carry = 0;
    std::uint64_t any = 0;
    for (std::size_t i = 0; i < word_count_; ++i) {
      const std::uint64_t before = active[i];
      active[i] = ((before << 1 | carry) & entered_by_[row + i]) | (before & starred_[i]);
      carry = before >> (kStatesPerWord - 1);
      any |= active[i];
    }
    if (any == 0) return false;
  }
  return (active[last_word] & final_bit) != 0;
}

BytesView glob_prefix(BytesView pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

}  // namespace dynakv
