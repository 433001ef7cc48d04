// Writes to `crdt` buckets. Every such write except a merge is an operation: one for the node's
// Interpreter, or a TypedOperation, which a plain put or delete is translated into. The coordinator
// applies it to the join of a quorum read and its own replica.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/operations/operation_runner.h"
#include "dynakv/protocol/requests/writes/write_event.h"
#include "dynakv/protocol/routing/route.h"

namespace dynakv {

/// Whether the request is applied as an operation in a bucket of this kind.
inline bool is_typed_write(const WriteRequest& request, ObjectKind kind) {
  return traits_of(kind).has_entries && request.kind != WriteKind::merge;
}

/// Checks a request of the kind `operate`. Errors: invalid_argument, value_too_large.
Status validate_operation(const WriteRequest& request, const AdmissionOptions& options);
/// The error for such a request in a bucket of another kind.
Error not_typed_error(BytesView bucket, ObjectKind kind);

Dependence dependence_of(const WriteRequest& request);

/// What a coordinator reads before it applies an operation.
struct TypedRead {
  QuorumSize r = QuorumSize::bucket_default();
  /// The operation continues with fewer answers if owners are down or unresponsive.
  bool is_best_effort = false;
  /// It continues even on a node that is not an owner.
  bool is_blind = false;
};
/// Also raises the write quorum of a conditional operation to a strict majority.
TypedRead plan_typed_write(WriteRequest& request, Route& route);

/// The step results for a request that has adopted an attempt which added so many names. The count
/// goes to its first adds, since their sum is all that is known.
std::vector<std::uint64_t> results_of_adopted(const WriteRequest& request,
                                              std::uint32_t added_count);

/// Applies the request to the object. Errors: those of apply_operation() and of the runner.
Result<OperationRunner::Written> apply_typed_write(Now now, const WriteEvent& event,
                                                   std::int64_t erasable_until_ms,
                                                   const OperationRunner& runner, Object& object);

}  // namespace dynakv
