// The join of objects that come in their byte form, as the answers of a key's owners do.
//
// Most owners agree, so most joins are of one object. It stays as it came, and its values are never
// copied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "dynakv/base/check.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

class EncodedJoin {
 public:
  explicit EncodedJoin(ObjectKind kind = ObjectKind::siblings) : kind_(kind) {}

  /// Joins one more; empty bytes are an absent object. Errors: corruption, when it is malformed;
  /// then nothing has changed.
  Status add(Bytes encoded);

  /// The same for the first one, where it is known to be an object of this kind that is not absent
  /// and hides nothing.
  void add_plain(BytesView encoded) {
    DYNAKV_CHECK(is_absent());
    overwrite(only_, encoded);
  }

  ObjectKind kind() const { return kind_; }
  /// Nothing but absent objects came.
  bool is_absent() const { return only_.empty() && !joined_; }
  /// See ObjectOutline::hides_something().
  bool hides_something() const { return hides_something_; }
  /// No value expires earlier.
  std::int64_t first_expiry_ms() const { return first_expiry_ms_; }
  /// Some object was not of kind(), so the join may not be either (domain/object/object_kinds.h).
  bool has_other_kind() const { return has_other_kind_; }
  Object object() const;
  /// Its byte form; empty when it is absent.
  Bytes encoded() const;
  /// Of what it keeps, about.
  std::size_t bytes() const;

 private:
  ObjectKind kind_;
  bool has_other_kind_ = false;
  bool hides_something_ = false;
  std::int64_t first_expiry_ms_ = INT64_MAX;
  /// The only object that came.
  Bytes only_;
  /// Of several.
  std::optional<Object> joined_;
};

}  // namespace dynakv
