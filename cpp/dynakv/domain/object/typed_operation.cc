#include "dynakv/domain/object/typed_operation.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"

namespace dynakv {
namespace {

constexpr std::size_t kStepBytesMin = 11;
/// The year 9999; keeps the sum with a wall clock in range.
constexpr std::int64_t kExpiryMsMax = 253'402'300'799'999;

bool sets_expiry(const TypedStep& step) {
  return step.kind == StepKind::expire_in || step.kind == StepKind::expire_at;
}

std::string article_and_name(DataType type) {
  if (type == DataType::scalar) return "a counter or plain value";
  if (type == DataType::stream) return "a stream";
  if (type == DataType::list) return "a list";
  if (type == DataType::sorted_set) return "a sorted set";
  return type == DataType::set ? "a set" : "a map";
}

Status validate_steps(const TypedOperation& operation) {
  if (operation.steps.size() > kStepCountMax) return fail(typed_limit_error());
  if (operation.steps.empty() || operation.condition > TypedCondition::if_unchanged) {
    return fail(ErrorCode::invalid_argument, "the operation has no steps, or an unknown condition");
  }
  for (const TypedStep& step : operation.steps) {
    if (Status valid = validate_step(step); !valid) return valid;
  }
  return {};
}

}  // namespace

Status validate_step(const TypedStep& step) {
  if (!traits_of(step.kind).is_known) {
    return fail(ErrorCode::invalid_argument, "the operation has an unknown step");
  }
  if (sets_expiry(step) && (step.number < 0 || step.number > kExpiryMsMax)) {
    return fail(ErrorCode::invalid_argument, "the expiry time is out of range");
  }
  return {};
}

bool is_blind_step(const TypedStep& step, std::size_t index) {
  return traits_of(step.kind).adds || (index > 0 && sets_expiry(step));
}

bool TypedOperation::adds_data() const {
  return std::ranges::any_of(steps,
                             [](const TypedStep& step) { return traits_of(step.kind).adds; });
}

bool TypedOperation::is_blind() const {
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (!is_blind_step(steps[i], i)) return false;
  }
  return condition == TypedCondition::none && !steps.empty();
}

Result<Bytes> encode_operation(const TypedOperation& operation) {
  if (const Status valid = validate_steps(operation); !valid) return fail(valid.error());
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(static_cast<std::uint8_t>(operation.condition));
  out.varint(operation.steps.size());
  for (const TypedStep& step : operation.steps) {
    out.fixed(static_cast<std::uint8_t>(step.kind));
    out.string(step.name);
    out.string(step.value);
    out.fixed(static_cast<std::uint64_t>(step.number));
    if (bytes.size() > kOperationBytesMax) return fail(operation_size_error());
  }
  return bytes;
}

Result<TypedOperation> decode_operation(BytesView bytes) {
  ByteReader in(bytes);
  TypedOperation operation;
  operation.condition = static_cast<TypedCondition>(in.fixed<std::uint8_t>());
  const std::size_t count = in.count(kStepBytesMin);
  if (count > kStepCountMax) return fail(typed_limit_error());
  if (bytes.size() > kOperationBytesMax) return fail(operation_size_error());
  operation.steps.reserve(count);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    TypedStep& step = operation.steps.emplace_back();
    step.kind = static_cast<StepKind>(in.fixed<std::uint8_t>());
    step.name = in.string();
    step.value = in.string();
    step.number = static_cast<std::int64_t>(in.fixed<std::uint64_t>());
  }
  if (!in.finished()) return fail(ErrorCode::invalid_argument, "the operation is malformed");
  if (const Status valid = validate_steps(operation); !valid) return fail(valid.error());
  return operation;
}

Error wrong_type_error(DataType held, DataType wanted) {
  return {ErrorCode::wrong_type, "the key holds " + article_and_name(held) + ", not " +
                                     article_and_name(wanted) +
                                     "; delete it first, or use another key"};
}

Error disputed_expiry_error() {
  return {ErrorCode::quorum_unavailable,
          "the key has expired by the clocks of some nodes but not of others, and no majority "
          "agrees on the time; nothing was applied; start the missing nodes or correct the clocks"};
}

Error operation_size_error() {
  return {ErrorCode::value_too_large,
          "an operation on one key can have 16 MiB, including its names and options; split it"};
}

Error typed_limit_error() {
  return {ErrorCode::value_too_large,
          "a set or map holds at most 10,000 entries and 1 MiB; nothing was changed; store larger "
          "data as the items of a collection"};
}

}  // namespace dynakv
