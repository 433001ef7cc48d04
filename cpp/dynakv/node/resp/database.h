// A Redis database: the `crdt` bucket db<n>, as one caller may use it.
//
// Reads work before the bucket exists; the first write creates it. Errors are thrown. Views that
// are passed to a task must stay valid until it ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/node/frontend/caller.h"
#include "dynakv/node/resp/pacer.h"
#include "dynakv/node/resp/stored_key.h"

namespace dynakv::resp {

inline constexpr int kDatabaseCount = 16;

struct KeyWrite {
  BytesView key;
  TypedOperation operation;
};

/// Reads of keys that have found a value, and those that have not.
struct LookupCounts {
  std::uint64_t hits = 0;
  std::uint64_t misses = 0;
};

Bytes bucket_of_database(int index);

class Database {
 public:
  /// The referents must outlive the database, and the database the tasks that it returns. Reads
  /// are counted in `lookups`, unless it is null.
  Database(const Caller& caller, int index, Pacer& pacer, LookupCounts* lookups = nullptr);

  int index() const { return index_; }
  const Bytes& bucket() const { return bucket_; }
  const Caller& caller() const { return *caller_; }
  Pacer& pacer() const { return *pacer_; }
  /// False until the first write.
  bool exists() const;

  Task<StoredKey> read(BytesView key) const;
  /// Passes each key's content to `take`, in order. Only a few are in memory at a time.
  using TakeKey = std::function<void(BytesView key, StoredKey& stored)>;
  Task<> read_each(std::span<const Bytes> keys, const TakeKey& take) const;

  /// The results of the steps; nothing if the operation's condition was not met.
  Task<std::optional<StepResults>> write(BytesView key, const TypedOperation& operation) const;
  /// The sum of the results of unconditional steps.
  Task<std::int64_t> apply(BytesView key, const TypedOperation& operation) const;
  Task<std::int64_t> apply(BytesView key, TypedStep step) const;
  /// The same for several keys, concurrently. An error is in doubt if any write may be applied.
  Task<std::int64_t> apply_each(std::span<const KeyWrite> writes) const;

  /// Read-modify-write. `decide` adds the steps for what it is shown, or none, and is called again
  /// if the key has changed meanwhile. Returns what it was shown last.
  using Decide = std::function<void(const StoredKey& stored, TypedOperation& operation)>;
  Task<StoredKey> update(BytesView key, const Decide& decide) const;

 private:
  StoredKey stored_in(Outcome& outcome) const;
  Task<std::optional<StepResults>> send(WriteOperation write) const;

  const Caller* caller_;
  Pacer* pacer_;
  LookupCounts* lookups_;
  int index_;
  Bytes bucket_;
};

}  // namespace dynakv::resp
