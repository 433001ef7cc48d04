#include "dynakv/node/http/http_door.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "dynakv/adapters/system/system_clock.h"

namespace dynakv {
namespace {

/// For the other side to take the last answer.
constexpr Duration kFarewell = seconds(1);
/// Connections beyond the API's limit are accepted only to be told so.
constexpr std::size_t kHttpRefusedCount = 64;

}  // namespace

HttpDoor::HttpDoor(AsioReactor& reactor, Pages pages, ConnectionProblems* problems,
                   std::optional<HttpApiLimits> api)
    : pages_(std::move(pages)),
      problems_(problems),
      api_(api),
      transport_(reactor,
                 {.connection_count_max =
                      api ? kHttpApiConnectionsMax + kHttpRefusedCount : kHttpConnectionsMax},
                 *this) {}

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
    forget(*connection);
  }
}

void HttpDoor::flush() {
  transport_.flush();
  if (!api_ || held_bytes() <= api_->held_bytes_max) return;
  std::vector<std::pair<std::size_t, ConnectionId>> sizes;
  sizes.reserve(visitors_.size());
  for (const auto& [connection, visitor] : visitors_) {
    sizes.emplace_back(visitor.counted_bytes + transport_.output_bytes(connection), connection);
  }
  std::ranges::sort(sizes, std::greater());
  for (const auto& [bytes, connection] : sizes) {
    if (bytes == 0 || held_bytes() <= api_->held_bytes_max / 4 * 3) return;
    transport_.close(connection);
    handle_closed(connection, "evicted to free memory");
  }
}

void HttpDoor::count_input(ConnectionId connection) {
  const auto found = visitors_.find(connection);
  if (found == visitors_.end()) return;
  Visitor& visitor = found->second;
  input_bytes_ -= std::exchange(visitor.counted_bytes, visitor.reader.held_bytes());
  input_bytes_ += visitor.counted_bytes;
  if (!api_) return;
  const bool is_ahead = visitor.asked && visitor.reader.unread_bytes() > kHttpRequestBytesMax;
  transport_.set_reading_paused(connection, is_ahead);
}

void HttpDoor::forget(ConnectionId connection) {
  const auto visitor = visitors_.extract(connection);
  if (visitor) input_bytes_ -= visitor.mapped().counted_bytes;
}

void HttpDoor::handle_open(ConnectionId connection, bool) {
  if (api_ && visitors_.size() >= kHttpApiConnectionsMax && !transport_.evict_unauthenticated()) {
    handle_resource_shortage("cannot accept connections: the limit is reached");
    (void)answer(connection, {}, api_->refusal({ErrorCode::overloaded, "too many connections"}));
    return;
  }
  visitors_.emplace(connection, Visitor{HttpReader(api_ ? api_->body_bytes_max : 0)});
  deadlines_.set(connection, system_now().steady + kHttpPatience);
}

void HttpDoor::handle_bytes(ConnectionId connection, BytesView bytes) {
  const auto visitor = visitors_.find(connection);
  if (visitor == visitors_.end()) return;  // it was told goodbye
  visitor->second.reader.feed(bytes);
  if (!visitor->second.asked) {
    serve(connection);
    return count_input(connection);
  }
  count_input(connection);
  if (api_ || visitor->second.reader.unread_bytes() <= kHttpRequestBytesMax) return;
  transport_.close(connection);
  handle_closed(connection, "too much request data while a response was pending");
}

void HttpDoor::serve(ConnectionId connection) {
  Visitor& visitor = visitors_.at(connection);
  for (int count = 0;; ++count) {
    auto request = visitor.reader.next();
    if (!request) {
      const Error& error = request.error();
      (void)answer(connection, {},
                   api_ ? api_->refusal(error) : HttpAnswer{400, error.message + "\n"});
      return;
    }
    if (!request->has_value()) return wait_for_body(connection, visitor);
    if (count == kHttpAtOnceMax) {
      (void)answer(connection, {}, {429, "too many pipelined requests; wait for the responses\n"});
      return;
    }
    HttpRequest head{.method = (*request)->method, .keeps_open = (*request)->keeps_open};
    const bool is_served = api_ || head.method == "GET" || head.method == "HEAD";
    const auto page =
        is_served ? pages_({connection, std::move(**request), transport_.proven_peer(connection)})
                  : HttpAnswer{405, "only GET and HEAD are supported\n"};
    if (!page) {
      visitor.asked = std::move(head);
      deadlines_.set(connection, system_now().steady + kHttpPageMax);
      return;
    }
    if (!answer(connection, head, *page)) return;
  }
}

void HttpDoor::wait_for_body(ConnectionId connection, Visitor& visitor) {
  const HttpReader::Waiting waiting = visitor.reader.take_waiting();
  if (waiting == HttpReader::Waiting::no) return;
  deadlines_.set(connection, system_now().steady + kHttpPageMax);
  if (waiting != HttpReader::Waiting::for_continue) return;
  if (Bytes* out = transport_.output(connection)) *out += "HTTP/1.1 100 Continue\r\n\r\n";
}

void HttpDoor::finish(ConnectionId connection, const HttpAnswer& page) {
  const auto visitor = visitors_.find(connection);
  if (visitor == visitors_.end() || !visitor->second.asked) return;
  const HttpRequest request = *std::exchange(visitor->second.asked, std::nullopt);
  transport_.isolate(connection, [&] {
    if (answer(connection, request, page)) serve(connection);
    count_input(connection);
  });
}

bool HttpDoor::answer(ConnectionId connection, const HttpRequest& request,
                      const HttpAnswer& answer) {
  if (Bytes* out = transport_.output(connection)) *out += encode_http(request, answer);
  const Duration patience = request.keeps_open ? kHttpIdleMax : kFarewell;
  deadlines_.set(connection, system_now().steady + patience);
  if (!request.keeps_open) {
    forget(connection);
    transport_.set_reading_paused(connection, false);
  }
  return request.keeps_open;
}

void HttpDoor::handle_closed(ConnectionId connection, const std::string&) {
  deadlines_.cancel(connection);
  forget(connection);
}

}  // namespace dynakv
