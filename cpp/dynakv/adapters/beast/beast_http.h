// HTTP requests, parsed by Boost.Beast.
//
// It has no socket: it is given what was read, and answers are text. Only requests without a body
// are taken, which is all that a page to look at needs.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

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
};

struct HttpAnswer {
  int status = 200;
  std::string text;
  std::string type = "text/plain; charset=utf-8";
};

/// The requests of one connection. Threads: one.
class HttpReader {
 public:
  void feed(BytesView received) { unread_.append(received); }
  /// The next whole request; nothing when more of it must come.
  /// Errors: protocol: it is malformed, too long, or has a body.
  Result<std::optional<HttpRequest>> next();
  /// Of requests that next() has not given yet.
  std::size_t unread_bytes() const { return unread_.size(); }

 private:
  Bytes unread_;
};

/// The answer as it goes to the other side.
Bytes encode_http(const HttpRequest& request, const HttpAnswer& answer);

}  // namespace dynakv
