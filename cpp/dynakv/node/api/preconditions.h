// Header fields that change the meaning of a request (RFC 9110, sections 8, 13 and 14). Each is
// honoured or refused. No response has a modification date; see entity_tags.h for the tags.
#pragma once

#include <cstdint>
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

/// Whether If-Match and If-None-Match allow a write. `tag` is empty if the key has no value.
bool do_tags_hold(const HttpRequest& request, BytesView tag);

/// What a route's handler honours.
enum class WriteConditionSupport : std::uint8_t {
  none,
  /// DynaKV-Context and `If-None-Match: *`.
  contexts,
  /// Also any If-Match and If-None-Match.
  entity_tags,
};

/// Refuses what a write cannot honour.
std::optional<FieldRefusal> check_write_fields(const HttpRequest& request,
                                               WriteConditionSupport support);

}  // namespace dynakv
