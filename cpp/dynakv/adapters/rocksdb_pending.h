// What a step has changed so far. It is read from here, and becomes one batch of RocksDB's, which
// is one record of its log.
//
// All of it stands in one buffer, which the next step uses again: three pieces of memory for each
// change were a sixth of all that a put asked the allocator for.
//
// Invariant 1: of several changes to one key only the last is left.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <array>
#include <cstddef>
#include <map>
#include <memory_resource>
#include <optional>
#include <ranges>
#include <vector>

#include "dynakv/protocol/store.h"

namespace dynakv {

inline rocksdb::Slice slice_of(BytesView bytes) { return {bytes.data(), bytes.size()}; }
inline BytesView view_of(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

class RocksDbPending {
 public:
  /// Keys in their order, with their values; nothing: the key is erased. Views are valid until
  /// clear().
  using Changes = std::pmr::map<BytesView, std::optional<BytesView>, BytesLess>;
  using Range = std::ranges::subrange<Changes::const_iterator>;

  void put(Space space, BytesView key, BytesView value) { set(space, key, copy_of(value)); }
  void erase(Space space, BytesView key) { set(space, key, std::nullopt); }

  /// Null when the step did not change the key.
  const std::optional<BytesView>* find(Space space, BytesView key) const;
  /// Those of [first, last); an empty `last` means "to the end".
  Range range(Space space, BytesView first, BytesView last) const;
  std::vector<BytesView> keys_in(Space space) const;

  bool is_empty() const;
  /// All changes, for `families` in the order of their spaces. Valid until it is asked for again.
  rocksdb::WriteBatch& make_batch(const std::vector<rocksdb::ColumnFamilyHandle*>& families);
  void clear();

 private:
  void set(Space space, BytesView key, std::optional<BytesView> value);
  BytesView copy_of(BytesView bytes);

  std::array<std::byte, 32u << 10> first_bytes_;
  std::pmr::monotonic_buffer_resource memory_{first_bytes_.data(), first_bytes_.size()};
  std::array<Changes, 3> spaces_{Changes(&memory_), Changes(&memory_), Changes(&memory_)};
  rocksdb::WriteBatch batch_;
};

}  // namespace dynakv
