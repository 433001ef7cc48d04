#include "dynakv/node/api/preconditions.h"

#include <algorithm>
#include <vector>

namespace dynakv {
namespace {

constexpr char kUseContext[] = "; use If-None-Match: *, or a context with if_unchanged";

bool is_wildcard(BytesView value) {
  const std::vector<std::string> tags = list_elements(value);
  return !tags.empty() && std::ranges::all_of(tags, [](BytesView tag) { return tag == "*"; });
}

std::optional<FieldRefusal> check_write_field(const std::string& name, BytesView value,
                                              bool is_post) {
  const bool is_condition = name == "if" || name.starts_with("if-");
  if (is_post && (is_condition || (name == "dynakv-context" && !value.empty()))) {
    return FieldRefusal{400, "a POST cannot have the header " + printable(name) +
                                 "; only PUT, DELETE and the operations of a batch take "
                                 "conditions and contexts"};
  }
  if (name == "dynakv-context" || (name == "if-none-match" && is_wildcard(value))) return {};
  if (name == "if-match" || name == "if-none-match") {
    return FieldRefusal{400, name + " with entity tags or * is not supported here" + kUseContext};
  }
  if (is_condition) return FieldRefusal{400, printable(name) + " is not supported" + kUseContext};
  if (name == "content-range" || name == "range") {
    return FieldRefusal{400, name + " is not supported; a write applies to the whole value"};
  }
  if (name == "content-encoding") {
    for (const std::string& coding : list_elements(value)) {
      if (coding == "identity") continue;
      return FieldRefusal{415, "the Content-Encoding " + printable(coding) +
                                   " is not supported; send the body without it"};
    }
  }
  if (name == "x-http-method-override" || name.starts_with("dynakv-")) {
    return FieldRefusal{400, "a request cannot have the header " + printable(name) +
                                 "; see /v1/openapi.json for the methods and parameters"};
  }
  return {};
}

}  // namespace

std::optional<FieldRefusal> evaluate_read_conditions(const HttpRequest& request,
                                                     HttpAnswer& answer) {
  if (answer.status != 200) return {};
  if (const auto tags = request.field("if-match")) {
    if (!is_wildcard(*tags)) return FieldRefusal{412, "If-Match failed: there are no entity tags"};
  } else if (request.field("if-unmodified-since")) {
    return FieldRefusal{400, "if-unmodified-since is not supported: there is no modification date"};
  }
  // The whole, current content satisfies Range, If-Range and If-Modified-Since.
  if (is_wildcard(request.field("if-none-match").value_or(""))) answer.status = 304;
  return {};
}

std::optional<FieldRefusal> check_write_fields(const HttpRequest& request) {
  for (const auto& [name, value] : request.fields) {
    if (auto refused = check_write_field(name, value, request.method == "POST")) return refused;
  }
  return {};
}

}  // namespace dynakv
