// Gets that leave a client together travel together: one message for each node, and terms that they
// share. What they ask, and how they are answered, stays the same (MultiGetCoordinator).
#pragma once

#include <cstddef>
#include <vector>

#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

/// Puts gets that go to one node on the same terms into one message, if there are `count_min` of
/// them. All other effects stay as they are, and in their order.
void gather_gets(std::vector<Effect>& effects, std::size_t count_min = 2);

}  // namespace dynakv
