#include "dynakv/protocol/routing/write_order.h"

#include <algorithm>

namespace dynakv {

WriteOrder order_of_typed_write(const OrderTerms& write) {
  if (write.kind == WriteKind::merge) return WriteOrder::any_owner;
  bool only_adds = write.kind == WriteKind::execute && write.dependence == Dependence::none;
  if (write.kind == WriteKind::operate) {
    const auto operation = decode_operation(write.value);
    only_adds = operation && operation->is_blind() &&
                std::ranges::none_of(operation->steps, replaces_value);
  }
  return std::max(write.order, only_adds ? WriteOrder::first_healthy : WriteOrder::first_owner);
}

}  // namespace dynakv
