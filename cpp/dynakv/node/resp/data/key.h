// One key of a partition, in the terms of Redis: a string, a hash, a set, another container, or
// nothing.
//
// A read for one type throws WRONGTYPE if the key holds another; an absent key is empty. A write
// that the partition refuses throws RequestFailed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/protocol/operations/partition.h"

namespace dynakv::resp {

/// As TYPE replies.
const char* name_of_type(DataType type);

class Key {
 public:
  /// Members, or fields with their values, in byte order.
  using Elements = std::vector<std::pair<Bytes, Bytes>>;

  /// The referents must outlive the key.
  Key(Partition& partition, BytesView name) : partition_(&partition), name_(name) {}

  DataType type() const { return partition_->type(name_); }
  bool exists() const { return type() != DataType::none; }
  const char* type_name() const { return name_of_type(type()); }
  /// Unix time in milliseconds; 0 if the key is permanent or absent.
  std::int64_t expires_at_ms() const { return partition_->expires_at_ms(name_); }
  void expect(DataType wanted) const;

  std::optional<Bytes> string() const { return value_of(DataType::scalar, {}); }
  std::optional<Bytes> field(BytesView name) const { return value_of(DataType::map, name); }
  bool has_member(BytesView name) const { return value_of(DataType::set, name).has_value(); }
  std::size_t size(DataType wanted) const;
  Elements elements(DataType wanted) const;

  /// Returns the step's result (typed_operation.h).
  std::int64_t apply(const TypedStep& step) const;
  /// Replaces whatever the key holds. A deadline of 0 is never.
  void set_string(BytesView value, std::int64_t deadline_ms = 0) const;
  /// Throws unless a string may be so long.
  void check_length(Total length) const;
  /// Replaces the string and keeps its expiry.
  void rewrite(BytesView value) const;
  /// Replaces whatever the key holds by the content and expiry of another one. REQUIRES: that is a
  /// string, hash or set.
  void copy_from(const Key& source) const;

 private:
  std::optional<Bytes> value_of(DataType wanted, BytesView name) const;

  Partition* partition_;
  BytesView name_;
};

}  // namespace dynakv::resp
