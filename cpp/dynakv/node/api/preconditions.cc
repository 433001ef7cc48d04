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

/// Whether the list of a condition names the current content, which has this tag or none.
bool names_tag(BytesView list, BytesView tag, bool allows_weak) {
  return std::ranges::any_of(list_elements(list), [&](BytesView each) {
    if (allows_weak && each.starts_with("w/")) each.remove_prefix(2);
    return each == "*" || (each == tag && !tag.empty());
  });
}

bool is_tag_list(BytesView value) {
  const std::vector<std::string> tags = list_elements(value);
  const auto is_tag = [](BytesView tag) {
    if (tag.starts_with("w/")) tag.remove_prefix(2);
    return tag.size() >= 2 && tag.starts_with('"') && tag.ends_with('"');
  };
  return is_wildcard(value) || (!tags.empty() && std::ranges::all_of(tags, is_tag));
}

std::optional<FieldRefusal> check_write_field(const std::string& name, BytesView value,
                                              WriteConditionSupport support) {
  const bool is_condition = name == "if" || name.starts_with("if-");
  if (support == WriteConditionSupport::none &&
      (is_condition || (name == "dynakv-context" && !value.empty()))) {
    return FieldRefusal{400, "a POST or a lock request cannot have the header " + printable(name) +
                                 "; only PUT, DELETE and the operations of a batch take "
                                 "conditions and contexts"};
  }
  if (name == "dynakv-context" || (name == "if-none-match" && is_wildcard(value))) return {};
  if (name == "if-match" || name == "if-none-match") {
    if (support != WriteConditionSupport::entity_tags) {
      return FieldRefusal{400, name + " with entity tags or * needs a strong bucket" + kUseContext};
    }
    if (is_tag_list(value)) return {};
    return FieldRefusal{400, name + " must be * or a list of entity tags with their quotes"};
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
  const auto field = std::ranges::find(answer.fields, "ETag",
                                       [](const auto& each) { return BytesView(each.first); });
  const BytesView tag = field != answer.fields.end() ? BytesView(field->second) : BytesView();
  if (const auto tags = request.field("if-match")) {
    if (!names_tag(*tags, tag, false)) {
      return FieldRefusal{412, tag.empty() ? "If-Match failed: there are no entity tags"
                                           : "If-Match failed: the value has another entity tag"};
    }
  } else if (request.field("if-unmodified-since")) {
    return FieldRefusal{400, "if-unmodified-since is not supported: there is no modification date"};
  }
  // The whole, current content satisfies Range, If-Range and If-Modified-Since.
  if (names_tag(request.field("if-none-match").value_or(""), tag, true)) answer.status = 304;
  return {};
}

bool do_tags_hold(const HttpRequest& request, BytesView tag) {
  const auto wanted = request.field("if-match");
  if (tag.empty()) return !wanted;
  return (!wanted || names_tag(*wanted, tag, false)) &&
         !names_tag(request.field("if-none-match").value_or(""), tag, true);
}

std::optional<FieldRefusal> check_write_fields(const HttpRequest& request,
                                               WriteConditionSupport support) {
  for (const auto& [name, value] : request.fields) {
    if (auto refused = check_write_field(name, value, support)) return refused;
  }
  return {};
}

}  // namespace dynakv
