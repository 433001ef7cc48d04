// A read-only partition on an encoded object, which decodes only as much as the operation needs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "dynakv/protocol/operations/object_partition.h"

namespace dynakv {

class EncodedPartition final : public Partition {
 public:
  /// Empty bytes are an absent object. REQUIRES: the views outlive the partition.
  EncodedPartition(BytesView key, BytesView encoded, WallTime wall, std::size_t value_bytes_max)
      : key_(key), encoded_(encoded), wall_(wall), value_bytes_max_(value_bytes_max) {}

  bool contains(BytesView key) const override { return key == key_; }
  WallTime wall() const override { return wall_; }
  std::size_t value_bytes_max() const override { return value_bytes_max_; }
  DataType type(BytesView key) override { return any().type(key); }
  std::int64_t expires_at_ms(BytesView key) override { return any().expires_at_ms(key); }
  std::size_t size(BytesView key) override { return whole().size(key); }
  std::optional<Element> find(BytesView key, BytesView name) override {
    return with(name).find(key, name);
  }
  void for_each(BytesView key, const Visitor& visit) override { whole().for_each(key, visit); }
  Result<std::int64_t> apply(BytesView key, const TypedStep& step) override;

  /// False after a write, or if the object is malformed. The operation's result is void then.
  bool is_valid() const { return is_valid_; }

 private:
  Partition& any() { return snapshot_ ? snapshot_->partition() : with({}); }
  /// A snapshot that has this name.
  Partition& with(BytesView name);
  Partition& whole();

  BytesView key_;
  BytesView encoded_;
  WallTime wall_;
  std::size_t value_bytes_max_;
  std::optional<ObjectSnapshot> snapshot_;
  /// The name that the snapshot is narrowed to, if it is.
  std::optional<Bytes> narrowed_to_;
  int pass_count_ = 0;
  bool is_valid_ = true;
};

}  // namespace dynakv
