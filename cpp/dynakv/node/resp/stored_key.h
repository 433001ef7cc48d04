// What a read has found under one key, in the terms of Redis: a string, a hash, a set or nothing.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/domain/object/typed_value.h"

namespace dynakv::resp {

class StoredKey {
 public:
  using Cells = std::map<BytesView, Cell>;

  StoredKey(Object object, WallTime wall);

  bool exists() const { return value_.type != DataType::none; }
  /// As TYPE replies.
  const char* type_name() const;
  bool is_string() const { return value_.type == DataType::scalar; }
  /// Unix time in milliseconds; 0 if the key is permanent or absent.
  std::int64_t expires_at_ms() const { return value_.expires_at_ms; }
  const Object& object() const { return *object_; }
  std::size_t entry_count() const { return value_.entry_count; }

  // These throw WRONGTYPE if the key holds another type. An absent key is empty.
  std::optional<Bytes> string() const;
  const Cells& members() const { return cells_of(DataType::set); }
  const Cells& fields() const { return cells_of(DataType::map); }
  std::optional<Bytes> field(BytesView name) const;

  /// Replaces whatever another key holds by this content and expiry. The result refers to this
  /// object and to `text`, which it fills.
  TypedOperation copy_operation(Bytes& text) const;

 private:
  const Cells& cells_of(DataType type) const;

  /// On the heap, because `value_` refers to it.
  std::unique_ptr<const Object> object_;
  TypedValue value_;
};

}  // namespace dynakv::resp
