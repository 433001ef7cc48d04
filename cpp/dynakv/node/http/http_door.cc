#include "dynakv/node/http/http_door.h"

#include <utility>

#include "dynakv/adapters/system/system_clock.h"

namespace dynakv {
namespace {

/// For the other side to take the last answer.
constexpr Duration kFarewell = seconds(1);

}  // namespace

void HttpDoor::set_filters(StreamFilters& filters) {
  // As short as can be: a stranger gets no more than it has sent.
  transport_.set_filters(filters, "HTTP/1.0 400 Use https\r\n\r\nUse https\n");
}

void HttpDoor::run_timers(Instant now) {
  while (const auto connection = deadlines_.take_due(now)) {
    if (transport_.output_bytes(*connection) > 0) {
      // The transport ends it if the other side takes nothing.
      deadlines_.set(*connection, now + kFarewell);
      continue;
    }
    transport_.close(*connection);
    visitors_.erase(*connection);
  }
}

void HttpDoor::handle_open(ConnectionId connection, bool) {
  visitors_.emplace(connection, Visitor());
  deadlines_.set(connection, system_now().steady + kHttpPatience);
}

void HttpDoor::handle_bytes(ConnectionId connection, BytesView bytes) {
  const auto visitor = visitors_.find(connection);
  if (visitor == visitors_.end()) return;  // it was told goodbye
  visitor->second.reader.feed(bytes);
  if (!visitor->second.asked) return serve(connection);
  if (visitor->second.reader.unread_bytes() <= kHttpRequestBytesMax) return;
  transport_.close(connection);
  handle_closed(connection, "too much request data while a response was pending");
}

void HttpDoor::serve(ConnectionId connection) {
  Visitor& visitor = visitors_.at(connection);
  for (int count = 0;; ++count) {
    auto request = visitor.reader.next();
    if (!request) {
      (void)answer(connection, {}, {400, request.error().message + "\n"});
      return;
    }
    if (!request->has_value()) return;
    if (count == kHttpAtOnceMax) {
      (void)answer(connection, {}, {429, "too many pipelined requests; wait for the responses\n"});
      return;
    }
    const bool is_look = (*request)->method == "GET" || (*request)->method == "HEAD";
    const auto page = is_look ? pages_({connection, **request, transport_.proven_peer(connection)})
                              : HttpAnswer{405, "only GET and HEAD are supported\n"};
    if (!page) {
      visitor.asked = std::move(**request);
      deadlines_.set(connection, system_now().steady + kHttpPageMax);
      return;
    }
    if (!answer(connection, **request, *page)) return;
  }
}

void HttpDoor::finish(ConnectionId connection, const HttpAnswer& page) {
  const auto visitor = visitors_.find(connection);
  if (visitor == visitors_.end() || !visitor->second.asked) return;
  const HttpRequest request = *std::exchange(visitor->second.asked, std::nullopt);
  if (answer(connection, request, page)) serve(connection);
}

bool HttpDoor::answer(ConnectionId connection, const HttpRequest& request,
                      const HttpAnswer& answer) {
  if (Bytes* out = transport_.output(connection)) *out += encode_http(request, answer);
  const Duration patience = request.keeps_open ? kHttpIdleMax : kFarewell;
  deadlines_.set(connection, system_now().steady + patience);
  if (!request.keeps_open) visitors_.erase(connection);
  return request.keeps_open;
}

void HttpDoor::handle_closed(ConnectionId connection, const std::string&) {
  deadlines_.cancel(connection);
  visitors_.erase(connection);
}

}  // namespace dynakv
