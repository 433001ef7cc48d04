// Draws random elements, one at a time, so that a reply's size limit also ends the drawing.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "dynakv/base/random.h"
#include "dynakv/node/resp/key.h"

namespace dynakv::resp {

class Sample {
 public:
  /// Distinct elements for a positive count, and -count with repeats for a negative one.
  Sample(Key::Elements elements, std::int64_t count, std::uint64_t seed)
      : elements_(std::move(elements)), random_(seed), has_repeats_(count < 0) {
    const auto wanted = static_cast<std::size_t>(has_repeats_ ? -count : count);
    size_ = has_repeats_ && !elements_.empty() ? wanted : std::min(wanted, elements_.size());
  }

  std::size_t size() const { return size_; }
  /// Null after the last one.
  const Key::Elements::value_type* next() {
    if (drawn_ == size_) return nullptr;
    const std::size_t index = drawn_++;
    if (has_repeats_) return &elements_[random_.below(elements_.size())];
    std::swap(elements_[index], elements_[index + random_.below(elements_.size() - index)]);
    return &elements_[index];
  }

 private:
  Key::Elements elements_;
  Random random_;
  bool has_repeats_;
  std::size_t size_ = 0;
  std::size_t drawn_ = 0;
};

}  // namespace dynakv::resp
