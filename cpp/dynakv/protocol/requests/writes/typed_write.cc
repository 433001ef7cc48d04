#include "dynakv/protocol/requests/writes/typed_write.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/typed_editor.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/operations/object_partition.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {
namespace {

TypedCondition condition_of(Precondition precondition) {
  switch (precondition) {
    case Precondition::if_absent:
      return TypedCondition::if_absent;
    case Precondition::if_context:
      return TypedCondition::if_unchanged;
    case Precondition::none:
    case Precondition::overwrite:
      break;
  }
  return TypedCondition::none;
}

QuorumSize at_least_majority(QuorumSize size, int n) {
  const bool is_enough = !size.is_by_datacenter() && size.count_of(n) > n / 2;
  return is_enough ? size : QuorumSize::majority();
}

/// The result refers to the request. REQUIRES: it is valid, and of the kind put, remove or operate.
TypedOperation operation_of(const WriteRequest& request) {
  if (request.kind == WriteKind::operate) {
    auto decoded = decode_operation(request.value);
    DYNAKV_CHECK(decoded.has_value());
    return std::move(*decoded);
  }
  TypedOperation operation{.condition = condition_of(request.precondition)};
  if (request.kind == WriteKind::remove) {
    operation.steps.push_back({.kind = StepKind::clear});
    return operation;
  }
  operation.steps.push_back({StepKind::put, request.content_type, request.value});
  if (request.expires_at_ms > 0) {
    operation.steps.push_back({.kind = StepKind::expire_at, .number = request.expires_at_ms});
  } else if (request.ttl > Duration{}) {
    const std::int64_t ttl_ms = std::max<std::int64_t>(request.ttl.milliseconds(), 1);
    operation.steps.push_back({.kind = StepKind::expire_in, .number = ttl_ms});
  }
  return operation;
}

}  // namespace

Dependence dependence_of(const WriteRequest& request) {
  if (request.kind == WriteKind::execute) return request.dependence;
  const TypedOperation operation = operation_of(request);
  if (operation.condition != TypedCondition::none) return Dependence::majority;
  return operation.is_blind() ? Dependence::none : Dependence::quorum;
}

Status validate_operation(const WriteRequest& request, const AdmissionOptions& options) {
  const auto operation = decode_operation(request.value);
  if (!operation) return fail(operation.error());
  for (const TypedStep& step : operation->steps) {
    if (Status valid = validate_step(step, options.value_bytes_max); !valid) return valid;
  }
  return {};
}

Error not_typed_error(BytesView bucket, ObjectKind kind) {
  return {ErrorCode::invalid_argument, title_of_bucket(bucket) + " has conflict='" +
                                           std::string(traits_of(kind).name) +
                                           "'; counters, sets and maps need a bucket that was "
                                           "created with conflict='crdt' or 'strong'"};
}

TypedRead plan_typed_write(WriteRequest& request, Route& route) {
  const BucketProperties& bucket = route.bucket;
  const Dependence dependence = dependence_of(request);
  const QuorumSize r = r_of(request, bucket);
  if (dependence != Dependence::majority) {
    return {r, route.is_sloppy, route.is_sloppy && dependence == Dependence::none};
  }
  request.w = at_least_majority(w_of(request, bucket), bucket.n);
  request.head.mode = QuorumMode::strict;
  route.is_sloppy = false;
  return {at_least_majority(r, bucket.n)};
}

std::vector<std::uint64_t> results_of_adopted(const WriteRequest& request,
                                              std::uint32_t added_count) {
  std::size_t left = std::min<std::size_t>(added_count, kStepCountMax);
  if (canary(Canary::adopted_add_counts_nothing)) left = 0;
  std::vector<std::uint64_t> results;
  if (request.kind == WriteKind::execute) {
    // Its sender runs it again on these. If it depends on the key, it has set a deadline.
    results.assign(request.dependence == Dependence::none ? left : 1, 1);
    return results;
  }
  for (const TypedStep& step : operation_of(request).steps) {
    const bool is_add = step.kind == StepKind::add_member || step.kind == StepKind::put_field;
    const bool is_expiry = step.kind == StepKind::expire_in || step.kind == StepKind::expire_at;
    results.push_back(is_expiry || (is_add && left > 0) ? 1 : 0);
    if (is_add && left > 0) --left;
  }
  return results;
}

Result<OperationRunner::Written> apply_typed_write(Now now, const WriteEvent& event,
                                                   std::int64_t erasable_until_ms,
                                                   const OperationRunner& runner, Object& object) {
  const WriteRequest& request = event.request;
  const bool clears_only_seen =
      request.kind == WriteKind::remove && request.precondition == Precondition::none;
  const Observation observed = decode_observation(request.observation).value();
  const TypedWriter writer{now.wall,
                           event.next_dot,
                           &request.context,
                           clears_only_seen,
                           &observed,
                           erasable_until_ms,
                           request.is_numbered ? request.write_id : 0};
  if (request.kind == WriteKind::execute) {
    return runner.write(request, writer, object);
  }
  const TypedOperation operation = operation_of(request);
  auto results = apply_operation(operation, writer, object);
  if (!results) return fail(results.error());
  return OperationRunner::Written{{}, true, operation.adds_data(), std::move(*results)};
}

}  // namespace dynakv
