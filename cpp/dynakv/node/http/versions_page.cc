#include "dynakv/node/http/versions_page.h"

#include <utility>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/node/http/http_pages.h"
#include "dynakv/node/support/json_text.h"
#include "dynakv/protocol/messages/error_reply.h"
#include "dynakv/protocol/messages/get_reply.h"

namespace dynakv {
namespace {

/// Of a value; what is longer is cut.
constexpr std::size_t kTextBytesMax = 40;

std::string as_json(const Context& context) {
  std::string json = "[";
  const char* between = "\"";
  for (const Dot& last : context.vector().entries()) {
    json += std::exchange(between, ", \"") + to_string(DotRun{last.actor, 1, last.counter}) + "\"";
  }
  for (const DotRun& run : context.isolated()) {
    json += std::exchange(between, ", \"") + to_string(run) + "\"";
  }
  return json + "]";
}

std::string as_json(const Sibling& sibling, ObjectKind kind) {
  const Bytes& stored = sibling.payload.value;
  const auto entry = traits_of(kind).has_entries ? decode_entry(stored) : std::nullopt;
  const Bytes value = entry ? to_string(*entry) : stored;
  return "{\"event\": \"" + to_string(sibling.dot) +
         "\", \"bytes\": " + std::to_string(value.size()) +
         ", \"text\": " + json_text(BytesView(value).substr(0, kTextBytesMax)) +
         ", \"deleted\": " + (sibling.deleted ? "true" : "false") + "}";
}

std::string as_json(const Explain& record, const Layout* layout) {
  std::string json =
      "{\"coordinator\": " + json_text(name_in(layout, record.coordinator)) + ", \"events\": [";
  const char* between = "\n";
  for (const ExplainEvent& event : record.events) {
    json += std::exchange(between, ",\n");
    json += "{\"after_us\": " + std::to_string(event.at_us) + ", \"what\": \"" +
            std::string(name_of(event.kind)) +
            "\", \"node\": " + json_text(name_in(layout, event.node));
    if (!event.owner.is_nil()) json += ", \"owner\": " + json_text(name_in(layout, event.owner));
    json += "}";
  }
  return json + "]}";
}

HttpAnswer page_of(const Outcome& reply, const Layout* layout) {
  if (const auto* error = get_if<ErrorReply>(&reply)) {
    const ErrorCode code = error->error.code;
    const bool is_invalid = code == ErrorCode::invalid_argument || code == ErrorCode::key_too_large;
    return {is_invalid ? 400 : 503, error->error.message + "\n"};
  }
  const auto& got = get_as<GetReply>(reply);
  Object object;
  if (!got.object.empty()) {
    auto decoded = decode_object(got.object);
    if (!decoded) return {500, decoded.error().message + "\n"};
    object = std::move(*decoded);
  }
  std::string json = "{\"context\": " + as_json(object.context()) + ",\n\"siblings\": [";
  const char* between = "\n";
  for (const Sibling& sibling : object.siblings()) {
    json += std::exchange(between, ",\n") + as_json(sibling, object.kind());
  }
  json += "],\n\"request\": " + (got.explain ? as_json(*got.explain, layout) : "null") + "}\n";
  return {200, std::move(json), "application/json"};
}

}  // namespace

Task<HttpAnswer> versions_page(DataService& service, std::string path) {
  auto place = place_in(path);
  if (!place) co_return HttpAnswer{400, place.error().message + "\n"};
  if (service.layout() == nullptr) {
    co_return HttpAnswer{503, "this node has no layout yet; try another node\n"};
  }
  AnyOperation get =
      GetOperation{std::move(place->bucket), std::move(place->key), {.explain = true}};
  const std::vector<Outcome> outcomes = co_await service.run_unchecked({&get, 1});
  co_return page_of(outcomes.front(), service.layout());
}

}  // namespace dynakv
