#include "dynakv/adapters/beast/beast_http.h"

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>

namespace dynakv {

namespace http = boost::beast::http;

Result<std::optional<HttpRequest>> HttpReader::next() {
  if (unread_.empty()) return std::optional<HttpRequest>();
  http::request_parser<http::empty_body> parser;
  parser.header_limit(kHttpRequestBytesMax);
  boost::system::error_code error;
  const std::size_t used = parser.put(boost::asio::buffer(unread_.data(), unread_.size()), error);
  if (error == http::error::need_more) {
    if (unread_.size() < kHttpRequestBytesMax) return std::optional<HttpRequest>();
    error = http::error::header_limit;
  }
  if (error) return fail(ErrorCode::protocol, error.message());
  if (!parser.is_done()) return fail(ErrorCode::protocol, "a request body is not allowed");
  unread_.erase(0, used);
  const auto& request = parser.get();
  const std::string target(request.target());
  return HttpRequest{.method = std::string(request.method_string()),
                     .path = target.substr(0, target.find('?')),
                     .authorization = std::string(request[http::field::authorization]),
                     .keeps_open = request.keep_alive(),
                     .host = std::string(request[http::field::host])};
}

Bytes encode_http(const HttpRequest& request, const HttpAnswer& answer) {
  const auto reason = http::obsolete_reason(static_cast<http::status>(answer.status));
  Bytes encoded = "HTTP/1.1 " + std::to_string(answer.status) + " " + std::string(reason) +
                  "\r\nContent-Type: " + answer.type +
                  "\r\nContent-Length: " + std::to_string(answer.text.size()) +
                  "\r\nConnection: " + (request.keeps_open ? "keep-alive" : "close") +
                  "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n" +
                  (answer.status == 401 ? "WWW-Authenticate: Basic realm=\"DynaKV\"\r\n" : "") +
                  "\r\n";
  if (request.method != "HEAD") encoded += answer.text;
  return encoded;
}

}  // namespace dynakv
