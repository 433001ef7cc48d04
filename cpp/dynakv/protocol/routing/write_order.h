// Which owner coordinates a write outside a strong bucket. Clients and nodes apply the same rules,
// so that a key's conditions and rewrites meet at one node, which applies them one at a time (I44).
#pragma once

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_operation.h"
#include "dynakv/protocol/messages/write_kind.h"

namespace dynakv {

/// What decides a write's order, as both a client's operation and its request have it.
struct OrderTerms {
  WriteKind kind = WriteKind::put;
  Precondition precondition = Precondition::none;
  BytesView value;
  Dependence dependence = Dependence::majority;
  /// What the sender asks for at least.
  WriteOrder order = WriteOrder::any_owner;
};

WriteOrder order_of_typed_write(const OrderTerms& write);

inline WriteOrder order_of(const OrderTerms& write, ObjectKind bucket_kind) {
  return traits_of(bucket_kind).has_entries ? order_of_typed_write(write) : write.order;
}

/// Whether the step replaces a value that an operation at another coordinator may be rewriting.
constexpr bool replaces_value(const TypedStep& step) {
  return step.kind == StepKind::put || step.kind == StepKind::put_field;
}

}  // namespace dynakv
