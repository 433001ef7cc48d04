// A Redis database: the bucket db<n>, as one caller may use it.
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
#include "dynakv/node/resp/connection/pacer.h"
#include "dynakv/node/resp/data/key.h"
#include "dynakv/node/resp/execution/program.h"
#include "dynakv/protocol/operations/object_partition.h"

namespace dynakv::resp {

enum class DatabaseKind : std::uint8_t {
  /// A `crdt` bucket, or one that becomes one with the first write, or one that can only be read.
  eventual,
  /// A single-partition strong bucket.
  strong,
  /// It becomes that with the first write.
  uncreated,
};

Bytes bucket_of_database(int index);
DatabaseKind kind_of_database(const DataService& service, BytesView bucket);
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
  DatabaseKind kind() const { return kind_of_database(caller_->service(), bucket_); }
  /// False until the first write.
  bool exists() const;
  /// Creates it if the caller `writes`. Otherwise learns whether another node has created it.
  /// One that already holds `crdt` keys becomes eventual. REQUIRES: it is uncreated.
  Task<> settle(bool writes) const;
  void count_lookup(bool is_found) const;

  /// Of its reads and writes, unless a command needs a majority.
  OperationOptions options() const { return {.quorum = caller_->quorum}; }

  /// Returns the outcomes of the first few gets, maybe none, as the connection's memory allows. The
  /// caller asks for the others again.
  Task<std::vector<Outcome>> read_some(std::span<AnyOperation> gets) const;
  /// Reads a whole key.
  Task<Object> fetch(BytesView key) const { return fetch(key, options()); }
  Task<Object> fetch(BytesView key, OperationOptions options) const;
  std::unique_ptr<ObjectSnapshot> snapshot(BytesView key, Object object) const;
  /// Passes each key's content to `take`, in order. Only a few are in memory at a time.
  using TakeKey = std::function<void(BytesView name, const Key& stored)>;
  Task<> read_each(std::span<const Bytes> keys, const TakeKey& take,
                   bool accepts_one_owner = false) const;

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
