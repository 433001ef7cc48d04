// The error responses of the HTTP API: problem documents (RFC 9457) with `code` and `in_doubt`.
#pragma once

#include <string>
#include <string_view>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/base/result.h"

namespace dynakv {

HttpAnswer problem(int status, std::string_view code, const std::string& detail);
HttpAnswer problem(const Error& error, bool in_doubt = false);
/// The same with another status than the error's own.
HttpAnswer problem_with_status(int status, const Error& error, bool in_doubt);

}  // namespace dynakv
