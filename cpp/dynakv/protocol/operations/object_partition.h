// The partition of a `crdt` bucket: one key, and the object that holds it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "dynakv/domain/object/typed_editor.h"
#include "dynakv/protocol/operations/partition.h"
#include "dynakv/protocol/operations/step_store.h"

namespace dynakv {

class ObjectPartition : public Partition {
 public:
  /// REQUIRES: the object is of the kind crdt; the referents outlive the partition.
  ObjectPartition(BytesView key, const Object& object, const TypedWriter& writer,
                  std::size_t value_bytes_max)
      : key_(key), wall_(writer.wall), value_bytes_max_(value_bytes_max), editor_(writer, object) {}

  bool contains(BytesView key) const override { return key == key_; }
  WallTime wall() const override { return wall_; }
  std::size_t value_bytes_max() const override { return value_bytes_max_; }
  DataType type(BytesView) override { return editor_.type(); }
  std::int64_t expires_at_ms(BytesView) override { return editor_.expires_at_ms(); }
  std::size_t size(BytesView) override { return editor_.size(); }
  std::optional<Element> find(BytesView key, BytesView name) override;
  void for_each(BytesView key, const Visitor& visit) override;
  /// Errors: those of apply_operation() and validate_step().
  Result<std::int64_t> apply(BytesView key, const TypedStep& step) override;

  bool has_steps() const { return step_count_ > 0; }
  /// Some step needs disk space.
  bool adds_data() const { return adds_data_; }
  /// See TypedValue::entry_count.
  std::size_t entry_count() const { return editor_.entry_count(); }
  /// Applies the steps to the object that it was made with, and invalidates the partition.
  /// Errors: value_too_large; the object is unchanged then.
  Status commit(Object& object);

 private:
  Element element_of(const Cell& cell) const;

  BytesView key_;
  WallTime wall_;
  std::size_t value_bytes_max_;
  StepStore steps_;
  TypedEditor editor_;
  std::size_t step_count_ = 0;
  bool adds_data_ = false;
};

/// An object that was read, as a partition whose writes are never stored.
class ObjectSnapshot {
 public:
  /// The object may be of any kind. REQUIRES: the key outlives the snapshot.
  ObjectSnapshot(BytesView key, Object object, WallTime wall, std::size_t value_bytes_max);

  const Object& object() const { return object_; }
  ObjectPartition& partition() { return partition_; }

 private:
  const Object object_;
  std::uint64_t dot_count_ = 0;
  const TypedWriter writer_;
  ObjectPartition partition_;
};

/// Errors: value_too_large; invalid_argument.
Status validate_step(const TypedStep& step, std::size_t value_bytes_max);

}  // namespace dynakv
