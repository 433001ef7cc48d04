// Partitions on which a data command runs at the front end. They store nothing, and tell what the
// command has read and which steps it has made.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "dynakv/protocol/operations/object_partition.h"
#include "dynakv/protocol/operations/step_store.h"

namespace dynakv::resp {

/// An operation with the bytes of its steps.
struct StepList {
  void add(const TypedStep& step) { operation.steps.push_back(bytes.keep(step)); }

  TypedOperation operation;
  StepStore bytes;
};

/// Has no data: every key is absent, also after a write.
class TrialPartition final : public Partition {
 public:
  /// Steps are added to `steps` unless it is null. They yield `results` in turn, and then 0.
  TrialPartition(WallTime wall, std::size_t value_bytes_max, StepList* steps = nullptr,
                 std::span<const std::uint64_t> results = {})
      : wall_(wall), value_bytes_max_(value_bytes_max), steps_(steps), results_(results) {}

  bool contains(BytesView) const override { return true; }
  WallTime wall() const override { return wall_; }
  std::size_t value_bytes_max() const override { return value_bytes_max_; }
  DataType type(BytesView) override { return read(DataType::none); }
  /// A command that has left results has found what it changes.
  std::int64_t expires_at_ms(BytesView) override { return read(results_.empty() ? 0 : 1); }
  std::size_t size(BytesView) override { return read(0U); }
  std::optional<Element> find(BytesView, BytesView) override { return read(std::nullopt); }
  void for_each(BytesView, const Visitor&) override { has_read_ = true; }
  Result<std::int64_t> apply(BytesView key, const TypedStep& step) override;

  /// What the command does after a read says nothing about a real run.
  bool has_read() const { return has_read_; }
  /// See TypedOperation::is_blind().
  bool is_blind() const { return is_blind_ && !has_read_; }
  /// See replaces_value().
  bool has_replaced_value() const { return has_replaced_value_; }

 private:
  template <typename T>
  T read(T nothing) {
    has_read_ = true;
    return nothing;
  }

  WallTime wall_;
  std::size_t value_bytes_max_;
  StepList* steps_;
  std::span<const std::uint64_t> results_;
  std::size_t step_count_ = 0;
  bool has_read_ = false;
  bool is_blind_ = true;
  bool has_replaced_value_ = false;
};

/// A few keys as they were read, each at its own time.
class FetchedPartition final : public Partition {
 public:
  struct Fetched {
    BytesView key;
    std::unique_ptr<ObjectSnapshot> snapshot;
    /// Before any write.
    std::size_t entry_count = 0;
    /// Otherwise the snapshot is empty, and only takes writes.
    bool is_fetched = false;
    bool was_read = false;
    StepList steps;
  };

  /// Thrown by a read of a key that is not fetched.
  struct Unfetched {
    BytesView key;
  };

  /// Before the command runs.
  void add(BytesView key, std::unique_ptr<ObjectSnapshot> snapshot, bool is_fetched);

  bool contains(BytesView key) const override;
  WallTime wall() const override { return keys_.front().snapshot->partition().wall(); }
  std::size_t value_bytes_max() const override {
    return keys_.front().snapshot->partition().value_bytes_max();
  }
  DataType type(BytesView key) override { return read(key).type(key); }
  std::int64_t expires_at_ms(BytesView key) override { return read(key).expires_at_ms(key); }
  std::size_t size(BytesView key) override { return read(key).size(key); }
  std::optional<Element> find(BytesView key, BytesView name) override {
    return read(key).find(key, name);
  }
  void for_each(BytesView key, const Visitor& visit) override { read(key).for_each(key, visit); }
  Result<std::int64_t> apply(BytesView key, const TypedStep& step) override;

  /// In the order of their first writes.
  std::span<Fetched* const> written() const { return written_; }

 private:
  Fetched& fetched(BytesView key);
  Partition& read(BytesView key);

  std::vector<Fetched> keys_;
  std::vector<Fetched*> written_;
};

}  // namespace dynakv::resp
