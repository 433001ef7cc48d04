#include "dynakv/node/http/http_door.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include "dynakv/node/canary.h"

namespace dynakv {
namespace {

/// Between checks whether a connection that is to end has sent its output.
constexpr Duration kSentCheckInterval = milliseconds(10);
/// Connections beyond the API's limit are accepted only to be told so.
constexpr std::size_t kHttpRefusedCount = 64;

}  // namespace

HttpAnswer read_only_refusal() {
  return {.status = 405,
          .text = "only GET and HEAD are supported\n",
          .fields = {{"Allow", "GET, HEAD"}}};
}

HttpDoor::HttpDoor(const FrontendPlatform& platform, Pages pages, ConnectionProblems* problems,
                   std::optional<HttpApiLimits> api)
    : now_(platform.now),
      pages_(std::move(pages)),
      problems_(problems),
      api_(std::move(api)),
      transport_(platform.make_transport(
          {.connection_count_max =
               api_ ? kHttpApiConnectionsMax + kHttpRefusedCount : kHttpConnectionsMax},
          *this)) {}

void HttpDoor::set_filters(StreamFilters& filters) {
  // As short as can be: a stranger gets no more than it has sent.
  transport_->set_filters(filters, "HTTP/1.0 400 Use https\r\n\r\nUse https\n");
}

void HttpDoor::drive(ConnectionId connection, const Input& input) {
  const auto found = visitors_.find(connection);
  if (found == visitors_.end()) return;
  Visitor& visitor = found->second;
  HttpConnection& machine = visitor.machine;
  const Now now = now_();
  bool has_thrown = true;
  transport_->isolate(connection, [&] {
    if (Bytes* out = transport_->output(connection)) {
      input(machine, now, *out);
      machine.advance(now, *out, transport_->output_bytes(connection));
    }
    has_thrown = false;
  });
  if (has_thrown) return handle_closed(connection, "serving the connection has failed");
  input_bytes_ -= std::exchange(visitor.counted_bytes, machine.held_bytes());
  input_bytes_ += visitor.counted_bytes;
  deadlines_.set(connection, machine.deadline());
  if (machine.is_blocked()) blocked_.insert(connection);
  if (!machine.has_pending_input()) visitor.stalled_since.reset();
  if (api_ || machine.is_blocked() || !machine.is_ahead()) {
    const bool awaits_turn = turns_.follow(now.steady, connection, machine.progress());
    // A close shows only behind all input.
    const bool seeks_end =
        api_ && now.steady < held_until_ && held_bytes() < api_->held_bytes_max / 2;
    return transport_->set_reading_paused(connection,
                                          !seeks_end && (awaits_turn || machine.is_ahead()));
  }
  transport_->close(connection);
  handle_closed(connection, "too much request data while a response was pending");
}

void HttpDoor::run_timers(Instant now) {
  while (const auto connection = deadlines_.take_due(now)) {
    // A refused connection has no machine, and may never finish its TLS handshake.
    const bool is_served = visitors_.contains(*connection);
    bool is_over = !is_served;
    drive(*connection, [&](HttpConnection& machine, Now clock, Bytes& out) {
      is_over = machine.expire({now, clock.wall}, out);
    });
    if (!is_over) continue;
    if (is_served && transport_->output_bytes(*connection) > 0) {
      // The transport ends it if the other side takes nothing.
      deadlines_.set(*connection, now + kSentCheckInterval);
      continue;
    }
    transport_->finish(*connection);
    handle_closed(*connection, "its time is over");
  }
}

void HttpDoor::note_stall(const Stall& stall) {
  held_until_ = stall.held_until;
  std::vector<ConnectionId> pending;
  for (auto& [connection, visitor] : visitors_) {
    if (!visitor.machine.has_pending_input()) continue;
    visitor.stalled_since = visitor.stalled_since.value_or(stall.began);
    pending.push_back(connection);
  }
  for (const ConnectionId each : pending) drive(each, [](HttpConnection&, Now, Bytes&) {});
}

void HttpDoor::flush() {
  while (turns_.has_waiting()) {
    const auto connection = turns_.take_granted(now_().steady);
    if (!connection) break;
    drive(*connection, [](HttpConnection&, Now, Bytes&) {});
  }
  transport_->flush();
  if (!blocked_.empty()) {
    for (const ConnectionId connection : std::exchange(blocked_, {})) {
      if (transport_->output_bytes(connection) <= kHttpUnsentBytesMax) {
        drive(connection, [](HttpConnection&, Now, Bytes&) {});
      } else {
        blocked_.insert(connection);
      }
    }
    transport_->flush();
  }
  if (api_ && held_bytes() > api_->held_bytes_max) evict_largest();
}

void HttpDoor::evict_largest() {
  // The results of writes cannot be asked for again, so they go last.
  std::vector<std::tuple<bool, std::size_t, ConnectionId>> holders;
  for (const auto& [connection, visitor] : visitors_) {
    const std::size_t output = transport_->output_bytes(connection);
    const bool is_expendable = !visitor.machine.reports_write() || output == 0;
    const std::size_t bytes = visitor.counted_bytes + output;
    if (bytes > 0) holders.emplace_back(is_expendable, bytes, connection);
  }
  std::ranges::sort(holders, std::greater());
  // One stays, or a response above the budget could never be read.
  if (!holders.empty()) holders.pop_back();
  for (const auto& [is_expendable, bytes, connection] : holders) {
    if (held_bytes() <= api_->held_bytes_max / 4 * (is_expendable ? 3 : 4)) return;
    transport_->close(connection);
    handle_closed(connection, "evicted to free memory");
  }
}

HttpConnection::Handlers HttpDoor::handlers_for(ConnectionId connection) {
  HttpConnection::Handlers handlers;
  handlers.serve = [this, connection](HttpRequest request) -> std::optional<HttpAnswer> {
    // Until a response says otherwise; see note_response().
    transport_->set_authenticated(connection, true);
    if (!api_ && !request.is_read()) return read_only_refusal();
    auto answer = pages_({connection, std::move(request), transport_->proven_peer(connection),
                          visitors_.at(connection).stalled_since});
    if (answer) note_response(connection, *answer);
    if (visitors_.at(connection).machine.has_ended_input()) departures_(connection, false);
    return answer;
  };
  if (!api_) return handlers;
  handlers.refusal = api_->refusal;
  handlers.screen = [this, connection](const HttpRequest& request) {
    auto refusal = api_->screen({connection, request, transport_->proven_peer(connection)});
    transport_->set_authenticated(connection, !refusal);
    return refusal;
  };
  return handlers;
}

void HttpDoor::note_response(ConnectionId connection, const HttpAnswer& answer) {
  if (answer.closes) transport_->set_authenticated(connection, false);
}

void HttpDoor::note_failed_login(ConnectionId connection) {
  if (problems_ != nullptr) problems_->handle_login_failed(transport_->remote_address(connection));
}

void HttpDoor::handle_open(ConnectionId connection, bool) {
  const Now now = now_();
  if (api_ && visitors_.size() >= kHttpApiConnectionsMax && !transport_->evict_unauthenticated()) {
    handle_resource_shortage("cannot accept connections: the limit is reached");
    const Error full{ErrorCode::overloaded, "too many connections"};
    if (Bytes* out = transport_->output(connection)) {
      encode_http({}, api_->refusal(503, full, false), now.wall, *out);
    }
    return deadlines_.set(connection, now.steady + kHttpLinger);
  }
  HttpConnection machine(now.steady, api_ ? api_->body_bytes_max : 0, handlers_for(connection));
  deadlines_.set(connection, machine.deadline());
  visitors_.emplace(connection, Visitor{std::move(machine)});
}

void HttpDoor::handle_bytes(ConnectionId connection, BytesView bytes) {
  if (turns_.has_waited_long(connection) && transport_->is_input_over(connection))
    close(connection);
  drive(connection, [bytes](HttpConnection& machine, Now, Bytes&) { machine.receive(bytes); });
}

void HttpDoor::close(ConnectionId connection) {
  drive(connection, [](HttpConnection& machine, Now now, Bytes&) { machine.close(now.steady); });
}

bool HttpDoor::handle_end_of_input(ConnectionId connection) {
  departures_(connection, false);
  drive(connection, [](HttpConnection& machine, Now, Bytes&) { machine.end_input(); });
  return visitors_.contains(connection);
}

void HttpDoor::finish(ConnectionId connection, const HttpAnswer& answer) {
  note_response(connection, answer);
  drive(connection, [&answer](HttpConnection& machine, Now now, Bytes& out) {
    machine.respond(now, answer, out);
  });
}

void HttpDoor::handle_closed(ConnectionId connection, const std::string&) {
  deadlines_.cancel(connection);
  blocked_.erase(connection);
  turns_.forget(connection);
  departures_(connection, true);
  const auto visitor = visitors_.extract(connection);
  if (canary(FrontendCanary::closed_input_stays_counted)) return;
  if (visitor) input_bytes_ -= visitor.mapped().counted_bytes;
}

}  // namespace dynakv
