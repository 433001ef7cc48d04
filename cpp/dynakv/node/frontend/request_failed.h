// An Error as an exception, so that a front end's handler reads as its successful path.
#pragma once

#include <exception>
#include <string>
#include <type_traits>
#include <utility>

#include "dynakv/base/result.h"

namespace dynakv {

class RequestFailed : public std::exception {
 public:
  explicit RequestFailed(Error cause, bool is_in_doubt = false)
      : error(std::move(cause)), in_doubt(is_in_doubt) {}
  RequestFailed(ErrorCode code, std::string message)
      : RequestFailed(Error{code, std::move(message)}) {}

  const char* what() const noexcept override { return error.message.c_str(); }

  Error error;
  /// A write may have been applied.
  bool in_doubt;
};

/// Throws if the result is an error.
template <typename T>
T value_or_throw(Result<T> result) {
  if (!result) throw RequestFailed(std::move(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

}  // namespace dynakv
