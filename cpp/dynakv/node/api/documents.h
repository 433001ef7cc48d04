// The JSON documents of the HTTP API.
//
// Bytes are a string if they are UTF-8, and otherwise {"base64": "..."}, as in `dynakv export`.
// Malformed input is thrown as RequestFailed.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>
#include <nlohmann/json.hpp>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/domain/strong/container_part.h"
#include "dynakv/node/frontend/caller.h"

namespace dynakv::api {

using Json = nlohmann::json;

inline constexpr int kJsonDepthMax = 8;
/// Array elements and object members of a request body. It bounds the parser's time and memory.
inline constexpr int kJsonElementCountMax = 65536;

[[noreturn]] void refuse(std::string message);

/// Throws unless the body is a JSON object of limited depth and size.
Json parse_object(BytesView body);
/// Throws unless it is an object that has no other members than these.
void check_members(const Json& object, std::initializer_list<std::string_view> names);
std::string text_of(const Json& document);
HttpAnswer json_answer(const Json& document);

Json bytes_json(BytesView bytes);
/// `what` names it in an error.
Bytes bytes_from(const Json& json, std::string_view what);
std::int64_t integer_from(const Json& json, std::string_view what);
/// From a positive number of seconds.
Duration ttl_from(double seconds);
Duration ttl_from(const Json& json);

Json problem_json(int status, std::string_view code, const std::string& detail);
Json problem_json(const Error& error, bool in_doubt);
HttpAnswer problem_answer(const Json& document);

/// Unpadded URL-safe Base64, for contexts and cursors. The command line prints contexts like this.
std::string opaque_text(BytesView bytes);
Bytes from_opaque_text(BytesView text, std::string_view what);
inline constexpr const char* kContextField = "DynaKV-Context";
/// The context of a read.
std::string context_text(const Object& object, BytesView keyspace, BytesView key, WallTime wall);
/// The context of a write. `value` is the dot of a put, and nil for a delete.
std::string context_text(const Context& context, BytesView keyspace, BytesView key,
                         const Dot& value);
void set_context(WriteOperation& write, BytesView text);

/// `value` and `ttl` of a counter, set, map or plain value of a `crdt` bucket.
Json typed_json(const TypedValue& value, WallTime wall);
/// The same of the part that a get shows of a container. Throws unless it is all of it.
Json sequence_json(const strong::Part& part, std::int64_t expires_at_ms, WallTime wall);
/// A key's `type` with its `value` or `siblings`; an empty object if it has no value.
Json content_json(const Object& object, WallTime wall);

}  // namespace dynakv::api
