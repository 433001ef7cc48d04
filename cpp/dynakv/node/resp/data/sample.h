// Draws random elements, one at a time, so that a reply's size limit also ends the drawing.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/base/random.h"
#include "dynakv/node/resp/data/data_commands.h"

namespace dynakv::resp {

class Sample {
 public:
  /// Of the call's first key: distinct elements for a positive count, and -count with repeats for a
  /// negative one.
  Sample(const DataCall& call, DataType type, std::int64_t count);

  std::size_t size() const { return size_; }
  /// Null after the last one.
  const Key::Elements::value_type* next();

 private:
  /// Few of many elements, without reading the others.
  void seek(const DataCall& call, DataType type);

  Key::Elements elements_;
  Random random_;
  bool has_repeats_;
  std::size_t size_ = 0;
  std::size_t drawn_ = 0;
};

/// HRANDFIELD and ZRANDMEMBER.
void reply_with_sample(DataCall& call, DataType type);

}  // namespace dynakv::resp
