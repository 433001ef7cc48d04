#include "dynakv/node/resp/glob.h"

#include <algorithm>
#include <cstddef>

namespace dynakv {
namespace {

/// Takes a class from behind its bracket. One that is not closed ends with the pattern.
bool take_class(BytesView& pattern, unsigned char byte) {
  const bool is_negated = pattern.starts_with('^');
  if (is_negated) pattern.remove_prefix(1);
  bool is_member = false;
  while (!pattern.empty() && pattern.front() != ']') {
    const bool is_escaped = pattern.front() == '\\' && pattern.size() > 1;
    if (is_escaped) pattern.remove_prefix(1);
    const bool is_range = !is_escaped && pattern.size() > 2 && pattern[1] == '-';
    const auto first = static_cast<unsigned char>(pattern[0]);
    const auto last = static_cast<unsigned char>(pattern[is_range ? 2 : 0]);
    is_member = is_member || (byte >= std::min(first, last) && byte <= std::max(first, last));
    pattern.remove_prefix(is_range ? 3 : 1);
  }
  if (!pattern.empty()) pattern.remove_prefix(1);
  return is_member != is_negated;
}

/// Takes the element that matches one byte. REQUIRES: the pattern does not begin with a star.
bool take_element(BytesView& pattern, char byte) {
  if (pattern.empty()) return false;
  char first = pattern.front();
  pattern.remove_prefix(1);
  if (first == '?') return true;
  if (first == '[') return take_class(pattern, static_cast<unsigned char>(byte));
  if (first == '\\' && !pattern.empty()) {
    first = pattern.front();
    pattern.remove_prefix(1);
  }
  return first == byte;
}

}  // namespace

bool glob_matches(BytesView pattern, BytesView text) {
  // Only the last star is ever retried: whatever an earlier one could absorb, it can too.
  bool has_star = false;
  BytesView after_star;
  BytesView retry;
  while (!text.empty()) {
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      has_star = true;
      after_star = pattern;
      retry = text;
    } else if (take_element(pattern, text.front())) {
      text.remove_prefix(1);
    } else if (has_star) {
      retry.remove_prefix(1);
      pattern = after_star;
      text = retry;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*') == BytesView::npos;
}

BytesView glob_prefix(BytesView pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

}  // namespace dynakv
