#include "tests/cpp/fuzz/http_connection_target.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/entry.h"
#include "dynakv/node/http/http_router.h"
#include "tests/cpp/fuzz/single_node.h"

namespace dynakv::fuzz {
namespace {

struct HttpHabits {
  std::size_t piece_bytes = 0;
  bool reads_slowly = false;
  bool has_certificate = false;
  bool ends_input = false;
};

/// One node with one connection. Each input gets a new one, so that a failure can be replayed.
class HttpNode final : FrontendHost {
 public:
  explicit HttpNode(const HttpHabits& habits) : habits_(habits) {
    if (!habits.has_certificate) router_.restrict_hosts({"127.0.0.1:1", {}});
    cluster_.filter = [this](const NodeId&, const NodeId& to, const Message& message) {
      if (to == service_.id()) service_.receive(Message(message));
      return to != service_.id();
    };
  }

  Bytes converse(BytesView input) {
    while (!input.empty()) {
      const BytesView piece = input.substr(0, habits_.piece_bytes);
      input.remove_prefix(piece.size());
      connection_.receive(piece);
      turn();
    }
    if (habits_.ends_input) connection_.end_input();
    for (int waits = 0;; ++waits) {
      DYNAKV_CHECK(waits < 4);  // a silent client loses its connection
      while (turn()) waits = 0;
      // The core's own timers need not run through the idle time.
      cluster_.now.steady = std::max(cluster_.now.steady, connection_.deadline());
      if (connection_.expire(cluster_.now, output_)) break;
    }
    DYNAKV_CHECK(connection_.held_bytes() == 0 && router_.api()->held_bytes() == 0);
    return std::move(output_);
  }

 private:
  /// False if nothing happened.
  bool turn() {
    const std::size_t before = output_.size();
    const bool is_behind = habits_.reads_slowly && ++turns_ % 3 != 0;
    const std::size_t unsent = is_behind ? 2 * kHttpUnsentBytesMax : 0;
    service_.begin_turn(cluster_.now, cluster_.core(0));
    router_.api()->begin_turn();
    service_.advance();
    connection_.advance(cluster_.now, output_, unsent);
    while (const auto response = router_.next_response()) {
      DYNAKV_CHECK(response->answer.status != 500);
      connection_.respond(cluster_.now, response->answer, output_);
    }
    service_.advance();
    while (auto request = service_.take_request()) {
      cluster_.queue.push_back({service_.id(), cluster_.id(0), std::move(*request)});
    }
    const bool has_requests = !cluster_.queue.empty();
    cluster_.run();
    DYNAKV_CHECK(!cluster_.core(0).failure());
    if (has_requests || output_.size() > before || connection_.is_blocked()) return true;
    if (router_.api()->held_bytes() == 0) return false;
    DYNAKV_CHECK(cluster_.now.steady < connection_.deadline());
    cluster_.advance(milliseconds(100));
    return true;
  }

  HttpCall call_of(HttpRequest request) const {
    HttpCall call{.request = std::move(request)};
    if (habits_.has_certificate) call.peer = ProvenPeer{.names = {"client"}};
    return call;
  }

  const NodeCore& core() const override { return *cluster_.nodes.front()->core; }
  NodeStatus status() const override { return {.id = core().id(), .counters = core().counters()}; }

  const HttpHabits habits_;
  testing::CoreCluster cluster_ = single_node("t");
  const NodeOptions options_{.name = "n0", .http_api = true};
  DataService service_{options_, Random(1), shared_ring};
  RequestMeter meter_{false};
  HttpRouter router_{{.options = options_,
                      .host = *this,
                      .meter = meter_,
                      .service = &service_,
                      .connection_bytes = [this] { return connection_.held_bytes(); },
                      .note_failed_login = [](ConnectionId) {}}};
  HttpConnection connection_{
      cluster_.now.steady,
      kApiBodyBytesMax,
      {.serve = [this](HttpRequest request) { return router_.route(call_of(std::move(request))); },
       .screen = [this](const HttpRequest& request) { return router_.screen(call_of(request)); },
       .refusal = problem_with_status}};
  Bytes output_;
  unsigned turns_ = 0;
};

/// Checks that the output consists of whole responses, of which only the last may close.
void check_responses(BytesView output, bool may_have_head) {
  constexpr BytesView kLength = "\r\nContent-Length: ";
  while (!output.empty()) {
    const std::size_t end = output.find("\r\n\r\n");
    DYNAKV_CHECK(output.starts_with("HTTP/1.1 ") && end != BytesView::npos);
    const BytesView header = output.substr(0, end + 2);
    DYNAKV_CHECK(std::ranges::count(header, '\r') == std::ranges::count(header, '\n'));
    output.remove_prefix(end + 4);
    if (const std::size_t at = header.find(kLength); at != BytesView::npos) {
      // A response to HEAD has a length and no content, so the next one cannot be found.
      if (may_have_head) return;
      const BytesView digits = header.substr(at + kLength.size());
      const auto length =
          static_cast<std::size_t>(parse_integer(digits.substr(0, digits.find('\r'))).value());
      DYNAKV_CHECK(length <= output.size());
      output.remove_prefix(length);
    }
    DYNAKV_CHECK(output.empty() || header.find("\r\nConnection: close\r\n") == BytesView::npos);
  }
}

Bytes http_request(const Bytes& line, const Bytes& body = "", const Bytes& fields = "") {
  return line + " HTTP/1.1\r\nHost: localhost\r\n" + fields +
         (body.empty() ? "" : "Content-Length: " + std::to_string(body.size()) + "\r\n") + "\r\n" +
         body;
}

}  // namespace

std::vector<Bytes> sample_http_connections() {
  const Bytes key = " /v1/buckets/b/keys/k";
  const Bytes items = " /v1/buckets/b/collections/p/items";
  const Bytes chunked = "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n";
  return {"\x01" + http_request("PUT" + key + "?ttl=9&w=1", "a", "Content-Type: text/plain\r\n") +
              http_request("PUT" + key, "\xff") + http_request("GET" + key) +
              http_request("GET /versions/b/k") + http_request("DELETE" + key),
          "\x0a" + http_request("PUT" + items + "/s", "", chunked) +
              "2;a=b\r\nab\r\n0\r\nA: b\r\n\r\n" +
              http_request("GET" + items + "?reverse=1&limit=1&after=z&cursor=eg"),
          "\x13" +
              http_request("POST /v1/buckets/single/transaction",
                           R"({"conditions":[{"key":"a","etag":null}],)"
                           R"("writes":[{"op":"put","key":"a","value":"1","ttl":5}]})") +
              http_request("PUT /v1/buckets/single/keys/a", "2", "If-Match: \"1\", W/\"2\"\r\n") +
              http_request("POST /v1/buckets/strong/locks/l?ttl=5&wait=0.1") +
              http_request("DELETE /v1/buckets/strong/locks/l?token=7"),
          "\x13" + http_request("POST /v1/buckets/t/maps/m", R"({"put":{"a":"b"},"add":{"n":1}})") +
              http_request("POST /v1/buckets/t/sets/s", R"({"add":[{"base64":"/w=="}],"ttl":5})") +
              http_request("POST /v1/buckets/t/counters/c", R"({"add":-1})") +
              http_request("GET /v1/buckets/t/maps/m", "", "If-None-Match: *\r\n"),
          "\x2c" +
              http_request("POST /v1/batch?timeout=1",
                           R"({"operations":[{"op":"put","bucket":"b","key":"k","value":"v"},)"
                           R"({"op":"get","bucket":"b","key":"k"}]})") +
              http_request("GET http://localhost/v1/buckets/b/keys?prefix=k&cursor=AAE"),
          "\x37" + http_request("HEAD /v1/buckets?after=a") + http_request("GET /owners/b/%00") +
              http_request("GET /status", "", "Authorization: basic YTpi\r\n"),
          "\x25GET /health/ready HTTP/1.0\r\nConnection: keep-alive\r\n\r\n" +
              http_request("GET /metrics")};
}

void run_http_connection(BytesView input) {
  if (input.empty()) return;
  const unsigned choice = static_cast<std::uint8_t>(input.front());
  input.remove_prefix(1);
  HttpNode node({.piece_bytes = std::size_t{1} << (choice % 8 * 2),
                 .reads_slowly = (choice & 8) != 0,
                 .has_certificate = (choice & 16) != 0,
                 .ends_input = (choice & 32) != 0});
  check_responses(node.converse(input), input.find("HEAD ") != BytesView::npos);
}

}  // namespace dynakv::fuzz
