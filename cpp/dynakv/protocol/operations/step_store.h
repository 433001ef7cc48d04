// Keeps the bytes of steps, which a TypedStep only refers to.
#pragma once

#include <forward_list>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/typed_operation.h"

namespace dynakv {

class StepStore {
 public:
  /// An equal step that is valid for as long as this object.
  TypedStep keep(TypedStep step) {
    if (!step.name.empty()) step.name = bytes_.emplace_front(step.name);
    if (!step.value.empty()) step.value = bytes_.emplace_front(step.value);
    return step;
  }

 private:
  std::forward_list<Bytes> bytes_;
};

}  // namespace dynakv
