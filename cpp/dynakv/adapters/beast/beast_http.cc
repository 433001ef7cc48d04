#include "dynakv/adapters/beast/beast_http.h"

#include <algorithm>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>

namespace dynakv {

namespace http = boost::beast::http;

namespace {

/// Unlike Beast's string_body, it does not allocate the announced length in advance.
struct GrowingBody {
  using value_type = Bytes;

  struct reader {
    template <typename Header>
    reader(Header&, Bytes& target) : body(target) {}

    static void init(const boost::optional<std::uint64_t>&, boost::system::error_code& error) {
      error = {};
    }
    std::size_t put(const boost::asio::const_buffer& part, boost::system::error_code& error) {
      error = {};
      body.append(static_cast<const char*>(part.data()), part.size());
      return part.size();
    }
    static void finish(boost::system::error_code& error) { error = {}; }

    Bytes& body;
  };
};

HttpRequest request_from(http::request<GrowingBody>&& request) {
  const std::string target(request.target());
  const std::size_t mark = std::min(target.find('?'), target.size());
  return {.method = std::string(request.method_string()),
          .path = target.substr(0, mark),
          .authorization = std::string(request[http::field::authorization]),
          .keeps_open = request.keep_alive(),
          .host = std::string(request[http::field::host]),
          .query = target.substr(std::min(mark + 1, target.size())),
          .origin = std::string(request[http::field::origin]),
          .content_type = std::string(request[http::field::content_type]),
          .if_match = std::string(request[http::field::if_match]),
          .if_none_match = std::string(request[http::field::if_none_match]),
          .context = std::string(request["DynaKV-Context"]),
          .body = std::move(request.body())};
}

}  // namespace

struct HttpReader::Parser {
  http::request_parser<GrowingBody> beast;
  bool has_told_waiting = false;
};

HttpReader::HttpReader(std::size_t body_bytes_max) : body_bytes_max_(body_bytes_max) {}
HttpReader::HttpReader(HttpReader&&) noexcept = default;
HttpReader::~HttpReader() = default;

Result<std::optional<HttpRequest>> HttpReader::next() {
  if (unread_.empty()) return std::optional<HttpRequest>();
  if (parser_ == nullptr) {
    parser_ = std::make_unique<Parser>();
    parser_->beast.header_limit(kHttpRequestBytesMax);
    parser_->beast.body_limit(body_bytes_max_);
  }
  auto& parser = parser_->beast;
  boost::system::error_code error;
  std::size_t used = 0;
  while (!error && !parser.is_done() && used < unread_.size()) {
    used += parser.put(boost::asio::buffer(unread_.data() + used, unread_.size() - used), error);
    const bool has_body = error == http::error::body_limit ||
                          (!error && parser.is_header_done() && !parser.is_done());
    if (has_body && body_bytes_max_ == 0) {
      return fail(ErrorCode::protocol, "a request body is not allowed");
    }
  }
  unread_.erase(0, used);
  if (unread_.empty()) release(unread_);
  if (error == http::error::need_more) {
    error = unread_.size() < kHttpRequestBytesMax ? boost::system::error_code()
                                                  : http::error::header_limit;
  }
  if (error == http::error::body_limit) {
    return fail(ErrorCode::value_too_large,
                "the request body is larger than " + std::to_string(body_bytes_max_) + " bytes");
  }
  if (error) return fail(ErrorCode::protocol, error.message());
  if (!parser.is_done()) return std::optional<HttpRequest>();
  return request_from(std::exchange(parser_, nullptr)->beast.release());
}

std::size_t HttpReader::held_bytes() const {
  return unread_.size() + (parser_ != nullptr ? parser_->beast.get().body().size() : 0);
}

HttpReader::Waiting HttpReader::take_waiting() {
  if (parser_ == nullptr || !parser_->beast.is_header_done() ||
      std::exchange(parser_->has_told_waiting, true)) {
    return Waiting::no;
  }
  const bool asks =
      boost::beast::iequals(parser_->beast.get()[http::field::expect], "100-continue");
  return asks ? Waiting::for_continue : Waiting::for_body;
}

Bytes encode_http(const HttpRequest& request, const HttpAnswer& answer) {
  const auto reason = http::obsolete_reason(static_cast<http::status>(answer.status));
  Bytes encoded = "HTTP/1.1 " + std::to_string(answer.status) + " " + std::string(reason) + "\r\n";
  const auto add = [&encoded](BytesView name, BytesView value) {
    encoded.append(name).append(": ").append(value).append("\r\n");
  };
  if (answer.status != 204) {
    add("Content-Type", answer.type);
    add("Content-Length", std::to_string(answer.text.size()));
  }
  add("Connection", request.keeps_open ? "keep-alive" : "close");
  add("Cache-Control", "no-store");
  add("X-Content-Type-Options", "nosniff");
  if (answer.status == 401) add("WWW-Authenticate", "Basic realm=\"DynaKV\"");
  for (const auto& [name, value] : answer.fields) add(name, value);
  encoded += "\r\n";
  if (request.method != "HEAD") encoded += answer.text;
  return encoded;
}

}  // namespace dynakv
