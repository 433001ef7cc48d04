// DynaKV's load generator in `./dev bench peers`: the C++ client, in a process of its own.
//
//   dynakv_bench --drive fill|put|get IN_FLIGHT SECONDS KEYS HOST:PORT...
//
// It prints "ready" when the measured part begins, and then the operations per second. "fill"
// writes each key once, however long that takes. Each put replaces its key's value.
#pragma once

#include <span>
#include <string>

namespace dynakv::bench {

/// `arguments` follow "--drive".
void run_client_load(std::span<const std::string> arguments);

}  // namespace dynakv::bench
