#include "dynakv/node/http/versions_page.h"

#include <utility>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/node/http/json_page.h"
#include "dynakv/node/support/json_text.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_reply.h"

namespace dynakv {
namespace {

/// Of a value; what is longer is cut.
constexpr std::size_t kTextBytesMax = 40;

PageJson as_json(const Context& context) {
  PageJson runs = PageJson::array();
  for (const Dot& last : context.vector().entries()) {
    if (!is_marker(last)) runs.push_back(to_string(DotRun{last.actor, 1, last.counter}));
  }
  for (const DotRun& run : context.isolated()) runs.push_back(to_string(run));
  return runs;
}

PageJson as_json(const Sibling& sibling, ObjectKind kind, bool shows_values) {
  const Bytes& stored = sibling.payload.value;
  const auto entry = traits_of(kind).has_entries ? decode_entry(stored) : std::nullopt;
  const Bytes value = entry ? to_string(*entry) : stored;
  PageJson text;
  if (shows_values) text = as_ascii(BytesView(value).substr(0, kTextBytesMax));
  return {{"event", to_string(sibling.dot)},
          {"bytes", value.size()},
          {"text", text},
          {"deleted", sibling.deleted}};
}

PageJson as_json(const Explain& record, const Layout* layout) {
  PageJson events = PageJson::array();
  for (const ExplainEvent& event : record.events) {
    events.push_back({{"after_us", event.at_us},
                      {"what", name_of(event.kind)},
                      {"node", as_ascii(name_in(layout, event.node))}});
    if (!event.owner.is_nil()) events.back()["owner"] = as_ascii(name_in(layout, event.owner));
  }
  return {{"coordinator", as_ascii(name_in(layout, record.coordinator))}, {"events", events}};
}

HttpAnswer page_of(const Outcome& reply, const Layout* layout, bool shows_values) {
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
  PageJson siblings = PageJson::array();
  for (const Sibling& each : object.siblings()) {
    siblings.push_back(as_json(each, object.kind(), shows_values));
  }
  return json_page({{"context", as_json(object.context())},
                    {"siblings", siblings},
                    {"request", got.explain ? as_json(*got.explain, layout) : PageJson()}});
}

}  // namespace

Task<HttpAnswer> versions_page(DataService& service, std::string path, bool shows_values) {
  auto place = place_in(path);
  if (!place) co_return HttpAnswer{400, place.error().message + "\n"};
  if (service.layout() == nullptr) {
    co_return HttpAnswer{503, "this node has no layout yet; try another node\n"};
  }
  AnyOperation get =
      GetOperation{std::move(place->bucket), std::move(place->key), {.explain = true}};
  const std::vector<Outcome> outcomes = co_await service.run_unchecked({&get, 1});
  co_return page_of(outcomes.front(), service.layout(), shows_values);
}

}  // namespace dynakv
