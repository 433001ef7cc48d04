#include "dynakv/node/api/documents.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>

#include "dynakv/adapters/openssl/openssl_digest.h"
#include "dynakv/base/text.h"
#include "dynakv/domain/object/context_token.h"
#include "dynakv/domain/object/field_stamps.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/observation.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/strong/record.h"
#include "dynakv/node/api/entity_tags.h"
#include "dynakv/node/api/problem.h"

namespace dynakv::api {
namespace {

constexpr double kTtlSecondsMax = 100 * 365 * 86400.0;

/// Checked before parsing, so that an excess costs no memory.
void check_structure(BytesView text) {
  int depth = 0;
  int elements = 0;
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (is_in_string && c == '\\') ++i;
    if (c == '"') is_in_string = !is_in_string;
    if (is_in_string) continue;
    // The library would take it for the end of the body.
    if (c == '\0') refuse("the body is not valid JSON: it contains a zero byte");
    if (c == ']' || c == '}') --depth;
    if ((c == '[' || c == '{') && ++depth > kJsonDepthMax) {
      refuse("the JSON is nested deeper than " + std::to_string(kJsonDepthMax) + " levels");
    }
    if ((c == ',' || c == '[' || c == '{') && ++elements > kJsonElementCountMax) {
      refuse("the JSON has more than " + std::to_string(kJsonElementCountMax) + " elements");
    }
  }
}

int status_of(ErrorCode code) {
  switch (code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::context_mismatch:
    case ErrorCode::key_too_large:
    case ErrorCode::protocol:
      return 400;
    case ErrorCode::auth:
      return 403;
    case ErrorCode::too_many_siblings:
    case ErrorCode::wrong_type:
    case ErrorCode::not_an_integer:
    case ErrorCode::overflow:
      return 409;
    case ErrorCode::cursor_expired:
      return 410;
    case ErrorCode::condition_failed:
      return 412;
    case ErrorCode::value_too_large:
      return 413;
    case ErrorCode::timeout:
    case ErrorCode::quorum_timeout:
      return 504;
    case ErrorCode::disk_full:
      return 507;
    case ErrorCode::internal:
      return 500;
    default:
      return 503;
  }
}

Json ttl_json(std::int64_t expires_at_ms, WallTime wall) {
  if (expires_at_ms == 0) return nullptr;
  return static_cast<double>(std::max<std::int64_t>(expires_at_ms - wall.milliseconds, 0)) / 1000;
}

Json cell_json(const Cell& cell) {
  return cell.is_counter() ? Json(saturated(*cell.number())) : bytes_json(cell.text());
}

}  // namespace

void refuse(std::string message) {
  throw RequestFailed(ErrorCode::invalid_argument, std::move(message));
}

Json parse_object(BytesView body) {
  check_structure(body);
  Json parsed;
  try {
    parsed = Json::parse(body);
  } catch (const Json::exception& error) {
    refuse("the body is not valid JSON: " + printable(error.what(), 200));
  }
  if (!parsed.is_object()) refuse("the body must be a JSON object");
  return parsed;
}

void check_members(const Json& object, std::initializer_list<std::string_view> names) {
  if (!object.is_object()) refuse("expected a JSON object, not " + std::string(object.type_name()));
  for (const auto& member : object.items()) {
    if (std::ranges::find(names, member.key()) != names.end()) continue;
    std::string known;
    for (const std::string_view name : names) known.append(known.empty() ? "" : ", ").append(name);
    refuse("unknown member \"" + printable(member.key()) + "\"; use " + known);
  }
}

std::string text_of(const Json& document) {
  return document.dump(-1, ' ', false, Json::error_handler_t::replace);
}

HttpAnswer json_answer(const Json& document) {
  return {200, text_of(document) + "\n", "application/json"};
}

Json bytes_json(BytesView bytes) {
  if (is_utf8(bytes)) return bytes;
  return Json::object({{"base64", encode_base64(bytes)}});
}

Bytes bytes_from(const Json& json, std::string_view what) {
  if (json.is_string()) return json.get<std::string>();
  if (json.is_object() && json.size() == 1 && json.contains("base64") &&
      json["base64"].is_string()) {
    if (auto bytes = decode_base64(json["base64"].get<std::string>())) return std::move(*bytes);
  }
  refuse(std::string(what) + " must be a string, or {\"base64\": \"...\"} with valid Base64");
}

std::int64_t integer_from(const Json& json, std::string_view what) {
  const bool is_too_large =
      json.is_number_unsigned() && !std::in_range<std::int64_t>(json.get<std::uint64_t>());
  if (!json.is_number_integer() || is_too_large) {
    refuse(std::string(what) + " must be a signed 64-bit integer");
  }
  return json.get<std::int64_t>();
}

Duration ttl_from(double seconds) {
  if (!(seconds > 0 && seconds <= kTtlSecondsMax)) {
    refuse("ttl must be a positive number of seconds, at most 100 years");
  }
  return milliseconds(static_cast<std::int64_t>(std::ceil(seconds * 1000)));
}

Duration ttl_from(const Json& json) { return ttl_from(json.is_number() ? json.get<double>() : 0); }

Json problem_json(int status, std::string_view code, const std::string& detail) {
  std::string title(code);
  std::ranges::replace(title, '_', ' ');
  return {{"type", "urn:dynakv:error:" + std::string(code)},
          {"title", title},
          {"status", status},
          {"detail", detail},
          {"code", code},
          {"in_doubt", false}};
}

Json problem_json(const Error& error, bool in_doubt) {
  Json document = problem_json(status_of(error.code), error_name(error.code), error.message);
  document["in_doubt"] = in_doubt;
  return document;
}

HttpAnswer problem_answer(const Json& document) {
  return {document["status"].get<int>(), text_of(document) + "\n", "application/problem+json"};
}

std::string opaque_text(BytesView bytes) {
  std::string text = encode_base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

Bytes from_opaque_text(BytesView text, std::string_view what) {
  std::string standard(text);
  std::ranges::replace(standard, '-', '+');
  std::ranges::replace(standard, '_', '/');
  standard.resize((standard.size() + 3) / 4 * 4, '=');
  auto bytes = decode_base64(standard);
  if (!bytes) refuse(std::string(what) + " is malformed; send it as it was received");
  return std::move(*bytes);
}

std::string context_text(const Object& object, BytesView keyspace, BytesView key, WallTime wall) {
  // The context must fit a header.
  constexpr std::size_t kSubtotalsInHeaderMax = 64;
  const Bytes seen = encode_observation(observe_read(object, wall, kSubtotalsInHeaderMax));
  return opaque_text(encode_token({object.context(), context_scope(keyspace, key), seen}));
}

std::string context_text(const Context& context, BytesView keyspace, BytesView key,
                         const Dot& value) {
  const Bytes seen = encode_observation(observe_write(value));
  return opaque_text(encode_token({context, context_scope(keyspace, key), seen}));
}

void set_context(WriteOperation& write, BytesView text) {
  ContextToken token = value_or_throw(decode_token(from_opaque_text(text, "the context")));
  value_or_throw(check_scope(token.scope, context_scope(write.bucket, write.key)));
  write.has_context = true;
  write.context = std::move(token.context);
  write.context_scope = token.scope;
  write.observation = std::move(token.observation);
}

Json typed_json(const TypedValue& value, WallTime wall) {
  Json document = Json::object({{"ttl", ttl_json(value.expires_at_ms, wall)}});
  for (const auto& [name, cell] : value.cells) {
    if (value.type == DataType::scalar) {
      document["value"] = cell_json(cell);
    } else if (value.type == DataType::set) {
      document["value"].push_back(bytes_json(name));
    } else if (is_utf8(name)) {
      document["value"][std::string(name)] = cell_json(cell);
    } else {
      document["binary_fields"].push_back(Json::array({bytes_json(name), cell_json(cell)}));
    }
  }
  if (value.type == DataType::map) document.emplace("value", Json::object());
  return document;
}

Json sequence_json(const strong::Part& part, std::int64_t expires_at_ms, WallTime wall) {
  if (!part.is_whole()) {
    throw RequestFailed(ErrorCode::value_too_large,
                        "the key has " + std::to_string(part.count) +
                            " elements, which are too many for one response; read it in parts "
                            "with Redis commands, or export it");
  }
  Json elements = Json::array();
  for (const auto& [name, value] : part.elements) {
    if (part.type == DataType::list) {
      elements.push_back(bytes_json(name));
    } else if (part.type == DataType::sorted_set) {
      const double score = strong::decode_score(value);
      const Json number = std::isinf(score) ? Json(score > 0 ? "inf" : "-inf") : Json(score);
      elements.push_back(Json::array({bytes_json(name), number}));
    } else if (!name.empty()) {
      const std::vector<BytesView> words = strong::entry_words(value);
      Json pairs = Json::array();
      for (std::size_t i = 0; i < words.size(); i += 2) {
        pairs.push_back(Json::array({bytes_json(words[i]), bytes_json(words[i + 1])}));
      }
      elements.push_back(Json::array({strong::entry_id_text(name), std::move(pairs)}));
    }
  }
  Json document = Json::object({{"ttl", ttl_json(expires_at_ms, wall)}});
  document["value"] = std::move(elements);
  return document;
}

Json content_json(const Object& object, WallTime wall) {
  if (traits_of(object.kind()).has_entries) {
    const TypedValue value = read_typed(object, wall);
    if (value.type == DataType::none) return Json::object();
    const auto part = value_or_throw(strong::part_in(object));
    Json document =
        part ? sequence_json(*part, value.expires_at_ms, wall) : typed_json(value, wall);
    document["type"] = part ? strong::container_type_name(part->type) : value.type_name();
    if (object.kind() == ObjectKind::strong) {
      document["etag"] = entity_tag(strong::version_in(object.context()));
    }
    if (!value.content_type.empty()) document["content_type"] = bytes_json(value.content_type);
    return document;
  }
  Json siblings = Json::array();
  for (const ShownSibling& shown : shown_siblings(object, wall)) {
    const Payload& payload = shown.sibling->payload;
    Json sibling = {{"value", bytes_json(payload.value)},
                    {"ttl", ttl_json(payload.expires_at_ms, wall)}};
    const BytesView content_type = decode_label(payload.content_type).content_type;
    if (!content_type.empty()) sibling["content_type"] = bytes_json(content_type);
    siblings.push_back(std::move(sibling));
  }
  if (siblings.empty()) return Json::object();
  if (siblings.size() > 1) return {{"type", "siblings"}, {"siblings", std::move(siblings)}};
  siblings[0]["type"] = "value";
  return std::move(siblings[0]);
}

}  // namespace dynakv::api

namespace dynakv {

HttpAnswer problem(int status, std::string_view code, const std::string& detail) {
  return api::problem_answer(api::problem_json(status, code, detail));
}

HttpAnswer problem_with_status(int status, const Error& error, bool in_doubt) {
  api::Json document = api::problem_json(error, in_doubt);
  document["status"] = status;
  return api::problem_answer(document);
}

HttpAnswer problem(const Error& error, bool in_doubt) {
  return api::problem_answer(api::problem_json(error, in_doubt));
}

}  // namespace dynakv
