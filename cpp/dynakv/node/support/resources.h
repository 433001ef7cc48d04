// What a node or client needs of the system before it can begin: threads, memory, descriptors.
//
// Where they are missing, the standard library and Asio throw, and RocksDB ends the process when it
// cannot start a thread. So a start asks for the threads first, and what is thrown all the same
// becomes an error: the caller's process has other things to do than to end.
//
// Threads: any.
#pragma once

#include <exception>
#include <new>
#include <string>
#include <system_error>

#include "dynakv/base/result.h"

namespace dynakv {

/// Starts as many threads at once and ends them again. Errors: overloaded.
Status check_threads(int count);

/// `overloaded`, with what the system said and what to do.
Error missing_resource(const std::exception& thrown);

/// What `start` returns, or why the system did not let it. Other exceptions pass.
template <typename Start>
auto start_with_resources(Start start) -> decltype(start()) {
  try {
    return start();
  } catch (const std::system_error& thrown) {
    return fail(missing_resource(thrown));
  } catch (const std::bad_alloc& thrown) {
    return fail(missing_resource(thrown));
  }
}

}  // namespace dynakv
