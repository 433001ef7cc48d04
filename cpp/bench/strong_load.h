// DynaKV's load generator in `./dev bench strong`: the C++ client, in a process of its own.
//
//   dynakv_bench --drive-strong VERB IN_FLIGHT SECONDS KEYS HOST:PORT...
//
// It uses the bucket "strong", and prints what bench/client_load.h describes. No two operations in
// flight share a key, unless there are fewer keys than operations.
//
//   fill  writes each key once        get, put  as they say          add   increments counters
//   cas   compares known versions     item      puts items of the collection "large"
#pragma once

#include <span>
#include <string>

namespace dynakv::bench {

/// `arguments` follow "--drive-strong".
void run_strong_load(std::span<const std::string> arguments);

}  // namespace dynakv::bench
