// Fibers on stacks of the operating system.
#pragma once

#include <memory>

#include "dynakv/protocol/operations/fiber.h"

namespace dynakv {

/// Null if the system refuses the stack.
std::unique_ptr<Fiber> make_system_fiber();

}  // namespace dynakv
