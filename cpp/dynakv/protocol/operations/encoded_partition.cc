#include "dynakv/protocol/operations/encoded_partition.h"

#include <utility>

#include "dynakv/domain/object/narrow_object.h"
#include "dynakv/domain/object/object_format.h"

namespace dynakv {
namespace {

/// Smaller objects are decoded whole.
constexpr std::size_t kNarrowedBytesMin = 4096;
/// So many passes over an object cost about as much as decoding it.
constexpr int kNarrowPassCount = 4;

}  // namespace

Result<std::int64_t> EncodedPartition::apply(BytesView, const TypedStep&) {
  is_valid_ = false;
  return fail(ErrorCode::invalid_argument, "the operation of a get must not write");
}

Partition& EncodedPartition::with(BytesView name) {
  if (snapshot_ && (!narrowed_to_ || *narrowed_to_ == name)) return snapshot_->partition();
  if (encoded_.size() < kNarrowedBytesMin || ++pass_count_ > kNarrowPassCount) return whole();
  std::optional<Object> narrowed = decode_narrowed(encoded_, name);
  if (!narrowed) return whole();
  narrowed_to_ = name;
  return snapshot_.emplace(key_, std::move(*narrowed), wall_, value_bytes_max_).partition();
}

Partition& EncodedPartition::whole() {
  if (snapshot_ && !narrowed_to_) return snapshot_->partition();
  auto object = encoded_.empty() ? Result<Object>() : decode_object(encoded_);
  is_valid_ = is_valid_ && object.has_value();
  narrowed_to_.reset();
  return snapshot_.emplace(key_, object ? std::move(*object) : Object(), wall_, value_bytes_max_)
      .partition();
}

}  // namespace dynakv
