// Which owner coordinates a write outside a strong bucket. Clients and nodes apply the same rules,
// so that a key's conditions and rewrites meet at one node, which applies them one at a time (I44).
//
// With several datacenters, a local quorum uses the first owner in its own datacenter. In a `crdt`
// bucket, a condition never does, and other writes always do, except `delete(overwrite=True)`.
#pragma once

#include <algorithm>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/protocol/messages/client/write_kind.h"

namespace dynakv {

/// What decides a write's order, as both a client's operation and its request have it.
struct OrderTerms {
  WriteKind kind = WriteKind::put;
  Precondition precondition = Precondition::none;
  BytesView value;
  Dependence dependence = Dependence::majority;
  /// What the sender asks for at least.
  WriteOrder order = WriteOrder::any_owner;
  /// Where its condition cannot be decided, it may become a sibling.
  bool is_condition_optional = false;
};

WriteOrder order_of_typed_write(const OrderTerms& write);

inline WriteOrder order_of(const OrderTerms& write, ObjectKind bucket_kind) {
  if (traits_of(bucket_kind).has_entries) return order_of_typed_write(write);
  switch (write.precondition) {
    case Precondition::none:
      break;
    case Precondition::overwrite:
      if (write.kind != WriteKind::remove) break;
      return std::max(write.order, WriteOrder::first_healthy);
    case Precondition::if_absent:
    case Precondition::if_context:
      return write.is_condition_optional ? WriteOrder::first_healthy : WriteOrder::first_owner;
  }
  return write.order;
}

/// Whether the step replaces a value that an operation at another coordinator may be rewriting.
constexpr bool replaces_value(const TypedStep& step) {
  return step.kind == StepKind::put || step.kind == StepKind::put_field;
}

}  // namespace dynakv
