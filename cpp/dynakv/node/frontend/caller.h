// One caller's access to the DataService, with the routines that several front ends need.
//
// Failures are thrown as RequestFailed, so that a handler reads as its successful path. A front end
// catches them where it starts the handler.
//
// Threads: the node's.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/node/frontend/data_service.h"
#include "dynakv/node/frontend/request_failed.h"
#include "dynakv/node/frontend/task.h"

namespace dynakv {

/// Operations of one request that run at a time.
inline constexpr std::size_t kOperationWindow = 32;
/// The number of gets for the next DataService::read_some(), given the yield of the last one.
inline std::size_t next_read_window(std::size_t yielded) {
  return std::min(yielded + 1, kOperationWindow);
}
/// Of the response to one request.
inline constexpr std::size_t kResponseBytesMax = std::size_t{64} << 20;

/// The expected reply. Throws if the outcome is an error.
template <typename T>
T& reply_or_throw(Outcome& outcome) {
  if (auto* failed = get_if<ErrorReply>(&outcome)) {
    throw RequestFailed(std::move(failed->error), failed->in_doubt);
  }
  return get_as<T>(outcome);
}

/// The object that a get has found; an absent one if there is none.
Object object_or_throw(Outcome& outcome);

/// Throws if the operation exceeds its limits.
WriteOperation typed_write(BytesView bucket, BytesView key, const TypedOperation& operation);

struct KeyPage {
  /// In the order of the store.
  std::vector<Bytes> keys;
  /// For ScanQuestion::from; empty at the end of the bucket.
  Bytes next;
  /// See ScanQuestion::omits_plain.
  std::size_t omitted_count = 0;
};

class Caller {
 public:
  /// The service must outlive this object, and this object the tasks that it returns.
  explicit Caller(DataService& service, ClientProof given = {})
      : proof(std::move(given)), service_(&service) {}

  DataService& service() const { return *service_; }
  WallTime wall() const { return service_->now().wall; }
  bool has(Right right, BytesView bucket) const {
    return service_->check_right(proof, {right, bucket}).has_value();
  }
  /// Throws unless the caller has the right.
  void require(Right right, BytesView bucket) const;

  /// Errors are returned as outcomes.
  Task<Outcome> run(AnyOperation operation) const;
  /// See DataService::read_some().
  DataService::Operations read_some(std::span<AnyOperation> gets) const {
    return service_->read_some(proof, gets, received_bytes_);
  }
  /// One page of a scan. It may list deleted keys that a stale replica still has.
  Task<KeyPage> list(ScanQuestion question, OperationOptions options = {}) const;
  /// Makes the bucket a `crdt` bucket or a single-partition strong one, unless it has other
  /// properties or holds keys. It may have become the other of the two meanwhile. The caller needs
  /// only the right to write to it.
  Task<> create_typed_bucket(Bytes bucket, ObjectKind kind = ObjectKind::crdt) const;
  /// Gives a bucket that holds keys under the default properties these properties as its own. This
  /// changes no behaviour, so the caller needs no right.
  Task<> record_used_bucket(Bytes bucket) const;
  /// Whether the bucket has a key or an item. It needs no right.
  Task<bool> holds_keys(Bytes bucket) const;

  ClientProof proof;
  /// R and W of the Redis port's requests; see Database::options().
  QuorumSize quorum = QuorumSize::bucket_default();

 private:
  DataService* service_;
  mutable std::uint64_t received_bytes_ = 0;
};

}  // namespace dynakv
