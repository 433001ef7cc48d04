// Applies a TypedOperation to an object (docs/internals/data-types.md).
#pragma once

#include <functional>

#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/typed_operation.h"

namespace dynakv {

/// The node that applies an operation.
struct TypedWriter {
  WallTime wall;
  /// Returns ascending fresh dots of one actor, at least one of which is drawn and not all of which
  /// are used. REQUIRES: the object includes every earlier event of that actor for its key.
  std::function<Dot()> next_dot;
  /// The client's context, for if_unchanged.
  const Context* seen = nullptr;
  /// A clear step spares the entries that `seen` does not cover.
  bool clears_only_seen = false;
  /// What the client saw together with `seen`.
  const Observation* observed = nullptr;
};

/// REQUIRES: the object is of the kind crdt.
/// Errors: condition_failed, wrong_type, not_an_integer, overflow, value_too_large. The object is
/// unchanged then.
Result<StepResults> apply_operation(const TypedOperation& operation, const TypedWriter& writer,
                                    Object& object);

}  // namespace dynakv
