// The keys of a single-partition bucket, for one operation: plain values, counters and containers.
//
// A set or map that a client wrote as the entries of one record reads as a container too, and
// becomes one with its first change here. Changes to containers reach the records at commit().
//
// The tombstone of a key keeps its last version, which WATCH compares.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "dynakv/protocol/containers/container.h"
#include "dynakv/protocol/operations/partition.h"

namespace dynakv::strong {

/// Tells whether a key was written between two moments.
struct KeyVersion {
  bool exists = false;
  /// If the key is absent, Value::last_version.
  Stamp stamp = 0;

  /// A key that was absent both times is unchanged once its tombstone has been reaped.
  bool differs_from(const KeyVersion& earlier) const {
    return exists != earlier.exists || stamp > earlier.stamp;
  }
};

class KeyTable final : public Partition {
 public:
  /// Returns false to end the scan. It must not use the table.
  using KeyVisitor = std::function<bool(BytesView key, DataType type)>;

  /// The records must outlive the table.
  KeyTable(Records& records, std::size_t value_bytes_max)
      : records_(records), value_bytes_max_(value_bytes_max) {}

  bool contains(BytesView) const override { return true; }
  WallTime wall() const override { return records_.wall(); }
  std::size_t value_bytes_max() const override { return value_bytes_max_; }
  DataType type(BytesView key) override { return open(key).type(); }
  std::int64_t expires_at_ms(BytesView key) override;
  std::size_t size(BytesView key) override;
  /// These two REQUIRE a key that is no list or stream. A sorted set's values are for
  /// SortedSet::score_in().
  std::optional<Element> find(BytesView key, BytesView name) override;
  void for_each(BytesView key, const Visitor& visit) override;
  /// Errors: those of ObjectPartition::apply(); key_too_large.
  Result<std::int64_t> apply(BytesView key, const TypedStep& step) override;

  /// An empty one if the key is absent; it creates the key if it is not left empty. Valid until
  /// the key is replaced, or commit(). REQUIRES: the key is absent or has this type.
  Container& container(BytesView key, DataType type);
  /// The element that Fields holds as this value, in a container of this type.
  static Element element_of(DataType type, BytesView value);
  /// Each replaces `target`, and keeps the expiry. REQUIRES: the source exists and is another key.
  void rename(BytesView source, BytesView target);
  void copy(BytesView source, BytesView target);
  KeyVersion version(BytesView key);
  /// About what the key takes on one replica.
  std::size_t stored_bytes(BytesView key);

  /// Like Records::scan(), for the keys in [first, last).
  Bytes scan(const NameRange& keys, std::size_t record_count, const KeyVisitor& visit);
  std::uint64_t key_count() const { return records_.key_count(); }
  void flush();

  /// Ends a command. Errors: value_too_large, if the records are exhausted; key_too_large;
  /// invalid_argument, for an empty key; corruption. The command must then be rolled back.
  Status commit();
  /// Undoes what followed this Records::savepoint().
  void roll_back(std::size_t savepoint);
  Records& records() const { return records_; }
  /// Some command needs disk space.
  bool adds_data() const { return adds_data_; }

 private:
  struct Open {
    /// Of a scalar.
    std::optional<Element> element;
    std::optional<Container> container;
    std::int64_t expires_at_ms = 0;

    DataType type() const;
  };

  Open& open(BytesView key);
  void load(const Value& value, Open& loaded);
  void check_gaps(const Open& opened);
  /// Replaces the key's record.
  void store(BytesView key, Object entries);
  Result<std::int64_t> apply_to_scalar(BytesView key, const TypedStep& step);
  std::int64_t set_expiry(BytesView key, const TypedStep& step);

  Records& records_;
  const std::size_t value_bytes_max_;
  std::map<Bytes, Open, std::less<>> open_;
  std::optional<Error> failure_;
  bool adds_data_ = false;
};

}  // namespace dynakv::strong
