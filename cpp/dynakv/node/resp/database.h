// A Redis database: the `crdt` bucket db<n>, as one caller may use it.
//
// Reads work before the bucket exists; the first write creates it. Errors are thrown. Views that
// are passed to a task must stay valid until it ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "dynakv/node/frontend/caller.h"
#include "dynakv/node/resp/key.h"
#include "dynakv/node/resp/pacer.h"
#include "dynakv/protocol/operations/object_partition.h"

namespace dynakv::resp {

inline constexpr int kDatabaseCount = 16;

/// Reads of keys that have found a value, and those that have not.
struct LookupCounts {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
};

Bytes bucket_of_database(int index);
/// Of the objects and results in the replies to gets.
std::size_t read_bytes_in(std::span<const Outcome> outcomes);

class Database {
 public:
  /// The referents must outlive the database, and the database the tasks that it returns. Reads
  /// are counted in `lookups`, unless it is null.
  Database(const Caller& caller, int index, Pacer& pacer, LookupCounts* lookups = nullptr);

  Database other(int index) const { return {*caller_, index, *pacer_}; }
  int index() const { return index_; }
  const Bytes& bucket() const { return bucket_; }
  const Caller& caller() const { return *caller_; }
  Pacer& pacer() const { return *pacer_; }
  std::size_t value_bytes_max() const { return caller_->service().value_bytes_max(); }
  /// False until the first write.
  bool exists() const;
  void count_lookup(bool is_found) const;

  /// Reads a whole key.
  Task<Object> fetch(BytesView key, OperationOptions options = {}) const;
  std::unique_ptr<ObjectSnapshot> snapshot(BytesView key, Object object) const;
  /// Passes each key's content to `take`, in order. Only a few are in memory at a time.
  using TakeKey = std::function<void(BytesView name, const Key& stored)>;
  Task<> read_each(std::span<const Bytes> keys, const TakeKey& take) const;

  /// False if the operation's condition was not met. `seen` is the context of if_unchanged.
  Task<bool> write(BytesView key, const TypedOperation& operation,
                   const Context* seen = nullptr) const;

 private:
  const Caller* caller_;
  Pacer* pacer_;
  LookupCounts* lookups_;
  int index_;
  Bytes bucket_;
};

}  // namespace dynakv::resp
