// The OpenAPI document of the routes in http_api.cc.
#include <string>
#include <string_view>
#include <utility>

#include "dynakv/node/api/documents.h"
#include "dynakv/node/api/routes.h"

namespace dynakv::api {
namespace {

// A string that begins with @ is shorthand for a reference to a parameter, # to a schema, and ! to
// a response. Every operation also gets the default error response.
constexpr std::string_view kDocument = R"json({
"openapi": "3.1.0",
"info": {"title": "DynaKV", "version": "1",
  "description": "Paths are percent-encoded bytes. Users need TLS. Bodies have no content coding."},
"security": [{}, {"password": []}],
"paths": {
  "/v1/openapi.json": {"get": {"operationId": "describe", "summary": "This document.",
    "responses": {"200": {"description": "OpenAPI 3.1.", "json": {"type": "object"}}}}},
  "/v1/buckets": {"get": {"operationId": "listBuckets",
      "summary": "List the buckets in byte order.",
    "parameters": ["@limit", "@after", "@cursor", "@r"],
    "responses": {"200": {"description": "A page.",
        "json": {"type": "object", "required": ["buckets", "next"],
      "properties": {"buckets": {"type": "array", "items": "#Bytes"}, "next": "#Next"}}}}}},
  "/v1/buckets/{bucket}/keys": {"parameters": ["@bucket"],
    "get": {"operationId": "listKeys",
        "summary": "List keys in hash order. Only next marks the end.",
      "parameters": ["@prefix", "@limit", "@after", "@cursor", "@r"],
      "responses": {"200": {"description": "A page.",
          "json": {"type": "object", "required": ["keys", "next"],
        "properties": {"keys": {"type": "array", "items": "#Bytes"}, "next": "#Next"}}}}}},
  "/v1/buckets/{bucket}/collections/{partition}/items": {"parameters": ["@bucket", "@partition"],
    "get": {"operationId": "listItems",
        "summary": "Read a range of a collection in the order of its sort keys.",
      "parameters": ["@start", "@stop", "@prefix", "@reverse", "@limit", "@after", "@cursor", "@r",
          "@timeout"],
      "responses": {"200": {"description": "A page.",
          "json": {"type": "object", "required": ["items", "next"],
        "properties": {"items": {"type": "array", "items": "#Entry"}, "next": "#Next"}}}}},
    "delete": {"operationId": "deleteItems",
      "summary": "Delete a range, not atomically; without bounds, all. Repeat at next until null.",
      "parameters": ["@start", "@stop", "@prefix", "@deleteLimit", "@cursor", "@r", "@w", "@sloppy",
          "@timeout"],
      "responses": {"200": {"description": "The number of items that this request deleted.",
          "json": {"type": "object", "required": ["deleted", "next"],
        "properties": {"deleted": {"type": "integer"}, "next": "#Next"}}}}}},
  "/v1/buckets/{bucket}/collections": {"parameters": ["@bucket"],
    "get": {"operationId": "listCollections",
        "summary": "List partition keys in hash order. Only next marks the end.",
      "parameters": ["@limit", "@after", "@cursor", "@r"],
      "responses": {"200": {"description": "A page.",
          "json": {"type": "object", "required": ["collections", "next"],
        "properties": {"collections": {"type": "array", "items": "#Bytes"}, "next": "#Next"}}}}}},
  "/v1/buckets/{bucket}/changes": {"parameters": ["@bucket"],
    "get": {"operationId": "listChanges",
      "summary": "Read the next batch of the bucket's feed. Apply it, then continue at next.",
      "parameters": ["@cursor", "@existing", "@limit", "@changeWait"],
      "responses": {"410": "!Problem", "200": {"description": "A batch, which may be empty.",
        "json": {"type": "object",
          "required": ["changes", "reset", "caught_up", "missing", "gaps", "cursor", "next"],
          "properties": {"changes": {"type": "array", "items": "#Entry"},
            "reset": {"description": "Clear the copy.", "type": "boolean"},
            "caught_up": {"type": "boolean"},
            "missing": {"description": "The members that did not answer.", "type": "array",
              "items": {"type": "string"}},
            "gaps": {"description": "The members whose journals have a gap.", "type": "array",
              "items": {"type": "string"}},
            "cursor": {"type": "string"}, "next": "#Next"}}}}}},
  "/v1/buckets/{bucket}/matches": {"parameters": ["@bucket"],
    "get": {"operationId": "listMatches", "summary": "Find records by an index, in its order.",
      "parameters": ["@index", "@equal", "@termStart", "@termStop", "@termPrefix", "@reverse",
        "@limit", "@cursor", "@r", "@timeout"],
      "responses": {"200": {"description": "A page, which may be empty before the last.",
        "json": {"type": "object", "required": ["matches", "next"],
          "properties": {"matches": {"type": "array", "items": "#Entry"}, "next": "#Next"}}}}}},
  "/v1/buckets/{bucket}/keys/{key}": {"parameters": ["@bucket", "@key"],
    "get": {"operationId": "get", "summary": "Read a value.",
        "parameters": ["@ifMatch", "@ifNoneMatch", "@r", "@sloppy", "@timeout"],
      "responses": {"304": {"description": "If-None-Match names the value."}, "412": "!Problem",
        "200": {"description": "The value, with the content type that was stored.", "context": true,
          "headers": {"ETag": {"schema": "#Tag"}, "DynaKV-TTL":
              {"description": "Seconds until it expires.",
              "schema": {"type": "integer"}}},
          "content": {"*/*": {}}},
        "404": "!Problem", "409": "!Problem"}},
    "put": {"operationId": "put",
      "summary": "Replace the versions that the context covers; others remain, or fail the write.",
      "parameters": ["@context", "@ifMatch", "@ifNoneMatch", "@r", "@w", "@ttl", "@overwrite",
          "@if_unchanged", "@sloppy", "@timeout"],
      "requestBody": {"content": {"application/octet-stream": {"schema": {"type": "string",
          "format": "binary"}}}},
      "responses": {"204": "!Written", "412": "!Problem"}},
    "delete": {"operationId": "delete",
        "summary": "Delete what the context covers, or else what a quorum holds.",
      "parameters": ["@context", "@ifMatch", "@ifNoneMatch", "@r", "@w", "@overwrite",
          "@if_unchanged", "@sloppy", "@timeout"],
      "responses": {"204": "!Written", "412": "!Problem"}}},
  "/v1/buckets/{bucket}/counters/{key}": {"name": "Counter",
    "value": {"type": "integer"},
    "operation": {"add": "#Integer"}},
  "/v1/buckets/{bucket}/sets/{key}": {"name": "Set",
    "value": {"type": "array", "items": "#Bytes"},
    "operation": {"add": {"type": "array", "items": "#Bytes"},
        "remove": {"type": "array", "items": "#Bytes"}}},
  "/v1/buckets/{bucket}/maps/{key}": {"name": "Map",
    "value": {"type": "object", "additionalProperties": {"anyOf": ["#Bytes", "#Integer"]}},
    "operation": {"put": {"type": "object", "additionalProperties": "#Bytes"},
      "add": {"type": "object", "additionalProperties": "#Integer"},
          "remove": {"type": "array", "items": "#Bytes"}}},
  "/v1/buckets/{bucket}/lists/{key}": {"name": "List",
    "value": {"type": "array", "items": "#Bytes"}},
  "/v1/buckets/{bucket}/sorted-sets/{key}": {"name": "SortedSet",
    "value": {"description": "[member, score], ascending. The scores inf and -inf are strings.",
      "type": "array",
      "items": {"type": "array", "minItems": 2, "maxItems": 2,
        "items": {"anyOf": ["#Bytes", {"type": "number"}]}}}},
  "/v1/buckets/{bucket}/streams/{key}": {"name": "Stream",
    "value": {"description": "[ID, [[field, value], ...]], ascending.", "type": "array",
      "items": {"type": "array", "minItems": 2, "maxItems": 2}}},
  "/v1/buckets/{bucket}/transaction": {"parameters": ["@bucket"],
    "post": {"operationId": "transact",
      "summary": "Apply all writes to one strong partition if all conditions hold, or else none.",
      "parameters": ["@timeout"],
      "requestBody": {"required": true, "json": "#Transaction"},
      "responses": {"200": {"description": "The tag of the items that were put.",
          "json": {"type": "object", "required": ["etag"],
        "properties": {"etag": {"anyOf": ["#Tag", {"type": "null"}]}}}}, "412": "!Problem"}}},
  "/v1/buckets/{bucket}/locks/{lock}": {"parameters": ["@bucket", "@lock"],
    "get": {"operationId": "getLock", "summary": "Read a lock of a strong bucket.",
      "parameters": ["@timeout"], "responses": {"200": "!Lock", "404": "!Problem"}},
    "post": {"operationId": "acquireLock", "summary": "Acquire it, for 30 seconds by default.",
      "parameters": ["@ttl", "@wait", "@timeout"],
      "responses": {"200": "!Lock", "409": "!Problem"}},
    "put": {"operationId": "extendLock", "summary": "Set its TTL anew.",
      "parameters": ["@token", "@ttl", "@timeout"],
      "responses": {"200": "!Lock", "409": "!Problem"}},
    "delete": {"operationId": "releaseLock", "summary": "Release it.",
      "parameters": ["@token", "@timeout"],
      "responses": {"204": {"description": "The lock is free."}, "409": "!Problem"}}},
  "/v1/batch": {"post": {"operationId": "batch",
    "summary": "Run many operations. It is not atomic; operations on one key keep their order.",
    "parameters": ["@r", "@w", "@sloppy", "@timeout"],
    "requestBody": {"required": true,
        "json": {"type": "object", "required": ["operations"], "additionalProperties": false,
      "properties": {"operations": {"type": "array", "maxItems": 1000, "items": "#Operation"}}}},
    "responses": {"200": {"description": "One result for each operation, with its own status.",
      "json": {"type": "object", "required": ["results"],
        "properties": {"results": {"type": "array",
            "items": {"anyOf": ["#Entry", "#Problem"]}}}}}}}}
},
"components": {
  "securitySchemes": {"password": {"type": "http", "scheme": "basic"}},
  "parameters": {
    "bucket": {"in": "path", "required": true,
        "schema": {"type": "string", "minLength": 1, "maxLength": 255}},
    "partition": {"in": "path", "required": true,
        "schema": {"type": "string", "minLength": 1, "maxLength": 1024}},
    "key": {"in": "path", "required": true,
        "schema": {"type": "string", "minLength": 1, "maxLength": 4096}},
    "context": {"name": "DynaKV-Context", "in": "header",
        "description": "From a read or write of this key. In a strong bucket, it is a condition.",
      "schema": {"type": "string"}},
    "ifNoneMatch": {"name": "If-None-Match", "in": "header",
        "description": "* for no value; in a strong bucket also tags that it must not have.",
      "schema": {"type": "string"}},
    "ifMatch": {"name": "If-Match", "in": "header",
        "description": "In a strong bucket: tags of which the value must have one, or * for any.",
      "schema": {"type": "string"}},
    "lock": {"in": "path", "required": true,
        "schema": {"type": "string", "minLength": 1, "maxLength": 1024}},
    "token": {"required": true, "schema": "#Token"},
    "wait": {"description": "Seconds to wait for the lock.",
        "schema": {"type": "number", "minimum": 0, "maximum": 20, "default": 0}},
    "changeWait": {"name": "wait", "description": "Seconds to wait for a change.",
        "schema": {"type": "number", "minimum": 0, "maximum": 25, "default": 0}},
    "index": {"required": true, "description": "The fields of the index.",
        "schema": {"type": "string"}},
    "equal": {"description": "A JSON array with the values of the leading fields.",
        "schema": {"type": "string"}},
    "termStart": {"name": "start", "description": "The next field's first value, as JSON.",
        "schema": {"type": "string"}},
    "termStop": {"name": "stop", "description": "The first value that is excluded, as JSON.",
        "schema": {"type": "string"}},
    "termPrefix": {"name": "prefix", "description": "The next field's beginning, as JSON.",
        "schema": {"type": "string"}},
    "existing": {"description": "Without a cursor, also deliver the present keys.",
        "schema": {"type": "boolean", "default": true}},
    "r": {"description": "The read quorum.", "schema": "#Quorum"},
    "w": {"description": "The write quorum.", "schema": "#Quorum"},
    "sloppy": {"description": "Whether fallback nodes count towards the quorum.",
        "schema": {"type": "boolean"}},
    "timeout": {"description": "In seconds; 5 by default.",
        "schema": {"type": "number", "minimum": 0.001, "maximum": 25}},
    "ttl": {"schema": "#Ttl"},
    "overwrite": {"description": "Replace whatever a quorum holds.", "schema": {"type": "boolean"}},
    "if_unchanged": {"description": "Fail if the key was written or deleted since.",
      "schema": {"type": "boolean"}},
    "limit": {"schema": {"type": "integer", "minimum": 1, "maximum": 1000, "default": 100}},
    "deleteLimit": {"name": "limit", "description": "The most items; by default, no limit.",
        "schema": {"type": "integer", "minimum": 1, "maximum": 1000}},
    "after": {"description": "Resume after this name. It is not a page's next.",
        "schema": {"type": "string"}},
    "cursor": {"description": "Set by the link in next.",
        "schema": {"type": "string"}},
    "prefix": {"schema": {"type": "string"}},
    "start": {"description": "The least sort key.", "schema": {"type": "string"}},
    "stop": {"description": "The first sort key beyond the range.", "schema": {"type": "string"}},
    "reverse": {"schema": {"type": "boolean"}}},
  "responses": {
    "Written": {"description": "W replicas hold the write.", "context": true,
      "headers": {"ETag": {"schema": "#Tag"}}},
    "Lock": {"description": "The lock is held.", "json": {"type": "object",
      "required": ["token", "ttl"], "properties": {"token": "#Token", "ttl": {"type": "number"}}}},
    "Problem": {"description": "An error. A read of a key has DynaKV-Context with 404 and 409 too.",
      "content": {"application/problem+json": {"schema": "#Problem"}}}},
  "schemas": {
    "Bytes": {"description": "A string if the bytes are UTF-8.", "anyOf": [{"type": "string"},
      {"type": "object", "required": ["base64"], "additionalProperties": false,
        "properties": {"base64": {"type": "string", "format": "byte"}}}]},
    "Integer": {"type": "integer", "minimum": -9223372036854775808, "maximum": 9223372036854775807},
    "Ttl": {"description": "Seconds until the key expires.", "type": "number",
        "exclusiveMinimum": 0, "maximum": 3153600000},
    "TimeLeft": {"description": "Seconds until the key expires.", "type": ["number", "null"]},
    "Quorum": {"type": "string", "pattern": "^([1-9]|quorum|all|local_quorum|each_quorum)$"},
    "Tag": {"description": "The version of a value in a strong bucket, within quotes.",
        "type": "string"},
    "Token": {"description": "A fencing token of 63 bits.", "type": "string",
        "pattern": "^[0-9]{1,19}$"},
    "Transaction": {"type": "object", "additionalProperties": false, "properties": {
      "conditions": {"type": "array", "maxItems": 10000, "items": {"type": "object",
        "required": ["key", "etag"], "additionalProperties": false,
        "properties": {"key": "#Bytes", "etag": {"anyOf": ["#Tag", {"type": "null"}]}}}},
      "writes": {"type": "array", "maxItems": 10000, "items": {"type": "object",
        "required": ["op", "key"], "additionalProperties": false,
        "properties": {"op": {"enum": ["put", "delete"]}, "key": "#Bytes", "value": "#Bytes",
          "content_type": "#Bytes", "ttl": "#Ttl"}}}}},
    "Next": {"description": "The path of the next page.", "type": ["string", "null"]},
    "Siblings": {"type": "array", "items": {"type": "object", "required": ["value"],
      "properties": {"value": "#Bytes", "content_type": "#Bytes", "ttl": "#TimeLeft"}}},
    "Entry": {"type": "object", "required": ["context"], "properties": {
      "collection": "#Bytes", "exists": {"description": "Of a change.", "type": "boolean"},
      "key": "#Bytes", "status": {"type": "integer"}, "context": {"type": "string"}, "etag": "#Tag",
      "type": {"enum": ["value", "siblings", "counter", "set", "map", "list", "sorted_set",
        "stream"]},
      "value": {"description": "Bytes, or the content of another type."},
      "content_type": "#Bytes", "ttl": "#TimeLeft", "siblings": "#Siblings"}},
    "Operation": {"type": "object", "required": ["op", "bucket", "key"],
        "additionalProperties": false, "properties": {
      "op": {"enum": ["get", "put", "delete"]}, "bucket": "#Bytes", "collection": "#Bytes",
          "key": "#Bytes",
      "value": "#Bytes", "content_type": "#Bytes", "ttl": "#Ttl", "context": {"type": "string"},
      "overwrite": {"type": "boolean"}, "if_absent": {"type": "boolean"},
          "if_unchanged": {"type": "boolean"}}},
    "Problem": {"type": "object",
        "required": ["type", "title", "status", "detail", "code", "in_doubt"], "properties": {
      "type": {"type": "string"}, "title": {"type": "string"}, "status": {"type": "integer"},
      "detail": {"type": "string"}, "code": {"type": "string"},
      "in_doubt": {"description": "The write may have been applied.", "type": "boolean"},
          "siblings": "#Siblings"}}}
}})json";

/// The data types differ only in their value and in the members of their operation.
constexpr std::string_view kTypedPath = R"json({"parameters": ["@bucket", "@key"],
"get": {"summary": "Read it. An absent key reads as empty.",
    "parameters": ["@r", "@sloppy", "@timeout"],
  "responses": {"200": {"description": "Its content.", "context": true,
      "json": {"type": "object", "required": ["value", "ttl"],
    "properties": {"ttl": "#TimeLeft",
      "binary_fields": {"description": "Of a map: [name, value] for names that are not UTF-8.",
          "type": "array"}}}}}},
"post": {"summary": "Apply remove, put, add and ttl, all or none. A null ttl removes the expiry.",
  "parameters": ["@r", "@w", "@sloppy", "@timeout"],
  "requestBody": {"required": true,
      "json": {"type": "object", "minProperties": 1, "additionalProperties": false,
    "properties": {"ttl": {"anyOf": ["#Ttl", {"type": "null"}]}}}},
  "responses": {"200": {"description": "The results.", "json": {"type": "object", "properties": {
    "value": "#Integer", "added": {"type": "integer"}, "removed": {"type": "integer"},
    "counters": {"type": "object", "additionalProperties": "#Integer"},
        "exists": {"type": "boolean"}}}}}},
"delete": {"summary": "Delete the key, whatever its type.",
    "parameters": ["@context", "@r", "@w", "@sloppy", "@timeout"],
  "responses": {"204": "!Written", "412": "!Problem"}}})json";

Json typed_path(const Json& type) {
  Json path = Json::parse(kTypedPath);
  path["get"]["responses"]["200"]["json"]["properties"]["value"] = type["value"];
  for (const char* method : {"get", "post", "delete"}) {
    path[method]["operationId"] = method + type["name"].get<std::string>();
  }
  if (type.contains("operation")) {
    path["post"]["requestBody"]["json"]["properties"].update(type["operation"]);
  } else {
    path.erase("post");
    path.erase("delete");
  }
  return path;
}

/// The routes of a key, and that of a transaction, also exist for the items of a collection.
void add_item_paths(Json& paths) {
  constexpr std::string_view kBucket = "/v1/buckets/{bucket}/";
  const Json of_keys = paths;
  for (const auto& entry : of_keys.items()) {
    if (!entry.key().ends_with("{key}") && !entry.key().ends_with("/transaction")) continue;
    std::string rest = entry.key().substr(kBucket.size());
    if (rest == "lists/{key}" || rest == "sorted-sets/{key}" || rest == "streams/{key}") continue;
    if (rest == "keys/{key}") rest = "items/{key}";
    Json& path = paths[std::string(kBucket) + "collections/{partition}/" + rest] = entry.value();
    path["parameters"].push_back("@partition");
    for (Json& operation : path) {
      if (!operation.is_object()) continue;
      operation["operationId"] = operation["operationId"].get<std::string>() + "Item";
    }
  }
}

void expand_shorthands(Json& node) {
  if (node.is_string()) {
    const std::string text = node.get<std::string>();
    const char* section = text.starts_with('@')   ? "parameters/"
                          : text.starts_with('#') ? "schemas/"
                          : text.starts_with('!') ? "responses/"
                                                  : nullptr;
    if (section == nullptr) return;
    node = Json::object({{"$ref", std::string("#/components/") + section + text.substr(1)}});
    return;
  }
  if (!node.is_structured()) return;
  if (node.contains("operationId")) node["responses"]["default"] = "!Problem";
  if (node.contains("json")) {
    Json schema = std::move(node["json"]);
    node.erase("json");
    node["content"]["application/json"]["schema"] = std::move(schema);
  }
  if (node.contains("context") && node["context"].is_boolean()) {
    node.erase("context");
    node["headers"]["DynaKV-Context"]["schema"]["type"] = "string";
  }
  for (Json& child : node) expand_shorthands(child);
}

Json openapi_document() {
  Json document = Json::parse(kDocument);
  for (Json& path : document["paths"]) {
    if (path.contains("value")) path = typed_path(path);
  }
  add_item_paths(document["paths"]);
  for (const auto& parameter : document["components"]["parameters"].items()) {
    parameter.value().emplace("name", parameter.key());
    parameter.value().emplace("in", "query");
  }
  expand_shorthands(document);
  return document;
}

}  // namespace

Task<HttpAnswer> describe_api(RoutedCall&) {
  static const HttpAnswer kAnswer = json_answer(openapi_document());
  co_return kAnswer;
}

}  // namespace dynakv::api
