// Header fields that change the meaning of a request (RFC 9110, sections 8, 13 and 14). Each is
// honoured or refused. No response has an entity tag or a modification date.
#pragma once

#include <optional>
#include <string>

#include "dynakv/adapters/beast/beast_http.h"

namespace dynakv {

struct FieldRefusal {
  int status = 400;
  std::string detail;
};

/// Applies the conditions of a GET or HEAD to its response, which may become a 304.
std::optional<FieldRefusal> evaluate_read_conditions(const HttpRequest& request,
                                                     HttpAnswer& answer);

/// Refuses what a write cannot honour. Its handler honours `If-None-Match: *` and DynaKV-Context,
/// which pass unless it is a POST.
std::optional<FieldRefusal> check_write_fields(const HttpRequest& request);

}  // namespace dynakv
