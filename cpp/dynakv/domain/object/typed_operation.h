// An operation on a key of a `crdt` bucket: a condition, and steps that a coordinator applies in
// order, all or none. Each step yields one integer.
//
// Clients compose their writes from these; an operation that must read what it changes is run by
// an Interpreter instead (protocol/operations/partition.h), and makes the same steps. A new step
// needs a StepKind, a row in traits_of(), and a case in typed_editor.cc; the encoding is the same
// for all:
//
//   operation := condition:u8 count:varint step*
//   step      := kind:u8 name:string value:string number:u64
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/short_list.h"
#include "dynakv/domain/object/entry.h"

namespace dynakv {

/// The limits of a set or map, which an operation may not grow it beyond. A join may.
inline constexpr std::size_t kTypedCountMax = 10'000;
inline constexpr std::size_t kTypedBytesMax = std::size_t{1} << 20;
/// The limits of one encoded operation: enough steps to fill a map and set its expiry, and as many
/// bytes as a request can carry, so that only `value_bytes_max` limits a value.
inline constexpr std::size_t kStepCountMax = 2 * kTypedCountMax + 16;
inline constexpr std::size_t kOperationBytesMax = std::size_t{16} << 20;

/// The values are on the wire. Each comment ends with the step's result.
enum class StepKind : std::uint8_t {
  /// Removes the key, whatever its type. 1 if it existed.
  clear = 0,
  /// Replaces the key by the permanent plain `value` of content type `name`. 1 if it existed.
  put = 1,
  /// Adds `number` to the counter. Its new value.
  increment = 2,
  /// 1 if the member `name` is new.
  add_member = 3,
  /// 1 if the member `name` was present.
  remove_member = 4,
  /// Sets the field `name` to `value`. 1 if the field is new.
  put_field = 5,
  /// Adds `number` to the field `name`. Its new value.
  increment_field = 6,
  /// 1 if the field `name` was present.
  remove_field = 7,
  /// The key expires after `number` milliseconds. 1 if it exists.
  expire_in = 8,
  /// The key expires at the Unix time `number` in milliseconds, or never if that is 0. 1 if it
  /// exists.
  expire_at = 9,
  /// Fails the operation unless the key has `number` entries (TypedValue::entry_count). A removal
  /// makes no dot, so if_unchanged alone does not detect one. Always 0.
  expect_entries = 10,
};

struct StepTraits {
  bool is_known = false;
  /// The type that the key must have if it exists; none accepts any.
  DataType type = DataType::none;
  /// The step adds data, and has that effect even if the coordinator sees nothing of the key.
  bool adds = false;
};

constexpr StepTraits traits_of(StepKind kind) {
  switch (kind) {
    case StepKind::clear:
    case StepKind::expire_in:
    case StepKind::expire_at:
    case StepKind::expect_entries:
      return {true, DataType::none, false};
    case StepKind::put:
      return {true, DataType::none, true};
    case StepKind::increment:
      return {true, DataType::scalar, true};
    case StepKind::add_member:
      return {true, DataType::set, true};
    case StepKind::remove_member:
      return {true, DataType::set, false};
    case StepKind::put_field:
    case StepKind::increment_field:
      return {true, DataType::map, true};
    case StepKind::remove_field:
      return {true, DataType::map, false};
  }
  return {};
}

/// Refers to bytes that it does not own.
struct TypedStep {
  StepKind kind = StepKind::clear;
  BytesView name;
  BytesView value;
  std::int64_t number = 0;
};

/// Errors: invalid_argument.
Status validate_step(const TypedStep& step);
/// Whether a blind operation may have this step at this index; see TypedOperation::is_blind().
bool is_blind_step(const TypedStep& step, std::size_t index);

/// The values are on the wire.
enum class TypedCondition : std::uint8_t {
  none = 0,
  if_absent = 1,
  if_present = 2,
  /// The request's context covers all data of the key.
  if_unchanged = 3,
};

struct TypedOperation {
  TypedCondition condition = TypedCondition::none;
  ShortList<TypedStep> steps;

  /// Some step adds data, so the operation needs disk space.
  bool adds_data() const;
  /// The operation is meaningful on a node that has no replica of the key: it has no condition, and
  /// every step adds data or sets the expiry of what an earlier one added.
  bool is_blind() const;
};

/// One for each step.
using StepResults = std::vector<std::int64_t>;

/// Errors: invalid_argument; value_too_large.
Result<Bytes> encode_operation(const TypedOperation& operation);
/// The result refers to `bytes`. Errors: invalid_argument; value_too_large.
Result<TypedOperation> decode_operation(BytesView bytes);

/// The error for a set or map that would exceed its limits.
Error typed_limit_error();
/// The error for an operation beyond kOperationBytesMax.
Error operation_size_error();
/// The error for a write whose result would depend on which clock is right (WallTime::is_disputed).
Error disputed_expiry_error();
Error wrong_type_error(DataType held, DataType wanted);

}  // namespace dynakv
