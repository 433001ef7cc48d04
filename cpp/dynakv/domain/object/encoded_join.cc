#include "dynakv/domain/object/encoded_join.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"

namespace dynakv {

Status EncodedJoin::add(Bytes encoded) {
  if (encoded.empty()) return {};
  const auto outline = decode_outline(encoded);
  if (!outline) return fail(outline.error());
  if (outline->is_absent()) return {};
  has_other_kind_ = has_other_kind_ || outline->kind != kind_;
  hides_something_ = hides_something_ || outline->hides_something();
  if (outline->has_lifetime)
    first_expiry_ms_ = std::min(first_expiry_ms_, outline->first_expiry_ms);
  if (is_absent()) {
    only_ = std::move(encoded);
    return {};
  }
  Object both = object();
  join_as(kind_, both, decode_object(encoded).value());
  joined_ = std::move(both);
  release(only_);
  return {};
}

Object EncodedJoin::object() const {
  if (joined_) return *joined_;
  return only_.empty() ? Object(kind_) : decode_object(only_).value();
}

Bytes EncodedJoin::encoded() const { return joined_ ? encode_object(*joined_) : only_; }

std::size_t EncodedJoin::bytes() const {
  std::size_t bytes = only_.size();
  if (!joined_) return bytes;
  for (const Sibling& sibling : joined_->siblings()) bytes += sibling.payload.value.size();
  return bytes;
}

}  // namespace dynakv
