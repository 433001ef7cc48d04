// HTTP requests, parsed by Boost.Beast.
//
// It has no socket: it is given what was read, and answers are text. Memory grows only with the
// bytes that have arrived, never with a length that a request announces.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"

namespace dynakv {

/// Of one request, with its header fields (I26).
inline constexpr std::size_t kHttpRequestBytesMax = 16u << 10;

struct HttpRequest {
  std::string method;
  /// Without what follows a question mark.
  std::string path;
  /// What the field of this name says; empty: it is not there.
  std::string authorization;
  /// The other side may ask for more on this connection.
  bool keeps_open = false;
  /// The Host header field; empty if there is none.
  std::string host;
  /// What follows the question mark.
  std::string query;
  // Header fields; each is empty if the request has none.
  std::string origin;
  std::string content_type;
  std::string if_match;
  std::string if_none_match;
  /// DynaKV-Context.
  std::string context;
  Bytes body;
};

struct HttpAnswer {
  int status = 200;
  std::string text;
  std::string type = "text/plain; charset=utf-8";
  /// Further header fields. REQUIRES: they contain no control characters.
  std::vector<std::pair<std::string, std::string>> fields;
};

/// The requests of one connection. Threads: one.
class HttpReader {
 public:
  /// With a limit of 0, a request with a body is an error.
  explicit HttpReader(std::size_t body_bytes_max = 0);
  HttpReader(HttpReader&&) noexcept;
  ~HttpReader();

  void feed(BytesView received) { unread_.append(received); }
  /// The next whole request; nothing when more of it must come.
  /// Errors: protocol: it is malformed, or its header is too long; value_too_large: its body is.
  Result<std::optional<HttpRequest>> next();
  /// Input that next() has not parsed yet.
  std::size_t unread_bytes() const { return unread_.size(); }
  /// That, and the body of an incomplete request.
  std::size_t held_bytes() const;

  enum class Waiting : std::uint8_t { no, for_body, for_continue };
  /// Tells once for each request that its header is complete and its body is not.
  Waiting take_waiting();

 private:
  struct Parser;

  std::size_t body_bytes_max_;
  Bytes unread_;
  /// Null between requests.
  std::unique_ptr<Parser> parser_;
};

/// The answer as it goes to the other side.
Bytes encode_http(const HttpRequest& request, const HttpAnswer& answer);

}  // namespace dynakv
