// HTTP/1.1 messages (RFC 9112). Boost.Beast parses a request's header once it is complete.
//
// It has no socket: it is given what was read, and answers are text. Memory grows only with the
// bytes that have arrived, never with a length that a request announces.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/time.h"

namespace dynakv {

/// Of a request's header fields (I26), and again of its chunk extensions and trailer fields.
inline constexpr std::size_t kHttpRequestBytesMax = 16u << 10;
/// Of the request line if bodies are allowed. It fits the longest names, percent-encoded.
inline constexpr std::size_t kHttpLineBytesMax = 40u << 10;

struct HttpRequest {
  std::string method;
  /// Without what follows a question mark.
  std::string path;
  /// The other side may ask for more on this connection.
  bool keeps_open = false;
  /// From an absolute target, or else the Host header field; empty if there is none.
  std::string host;
  /// What follows the question mark.
  std::string query;
  /// Of an absolute target, in lower case; otherwise empty.
  std::string scheme;
  /// Names are in lower case and unique: the lines of a list are joined with commas.
  std::vector<std::pair<std::string, std::string>> fields;
  Bytes body;

  /// `name` is in lower case.
  std::optional<BytesView> field(BytesView name) const;
  bool is_read() const { return method == "GET" || method == "HEAD"; }
  /// Its approximate size in memory.
  std::size_t bytes() const;
};

struct HttpAnswer {
  int status = 200;
  std::string text;
  std::string type = "text/plain; charset=utf-8";
  /// Further header fields. REQUIRES: they contain no control characters.
  std::vector<std::pair<std::string, std::string>> fields;
  /// The connection ends after this response, whatever the request has asked for.
  bool closes = false;
  /// The response is held back for this long.
  Duration delay;
};

/// In ASCII.
std::string in_lower_case(BytesView text);
/// The non-empty elements of a comma-separated field value, trimmed and in lower case.
std::vector<std::string> list_elements(BytesView value);

/// The requests of one connection. Threads: one.
class HttpReader {
 public:
  /// With a limit of 0, a request with a body is an error.
  explicit HttpReader(std::size_t body_bytes_max = 0) : body_bytes_max_(body_bytes_max) {}

  void feed(BytesView received) { input_.append(received); }
  /// The next whole request; nothing when more of it must come. An error ends the connection.
  /// Errors: protocol: it is malformed, unsupported, or too long; value_too_large: its body is.
  Result<std::optional<HttpRequest>> next();
  /// The status of the response to that error.
  int error_status() const { return error_status_; }
  /// The request being read, as far as it is known.
  const HttpRequest& partial() const { return request_; }
  /// Input that next() has not parsed yet.
  std::size_t unread_bytes() const { return input_.size() - used_; }
  /// That, and an incomplete request.
  std::size_t held_bytes() const;
  /// Of the body being read, with what is announced but has not arrived.
  std::size_t body_bytes() const { return request_.body.size() + content_left_; }
  bool is_chunked() const { return is_chunked_; }

  enum class Waiting : std::uint8_t { no, for_body, for_continue };
  /// Tells once for each request that its header is complete and its body is not.
  Waiting take_waiting();

 private:
  enum class Part : std::uint8_t { line, fields, content, chunk_size, chunk_end, trailer, done };

  /// Reads some of the current part. False: it needs more input.
  Result<bool> step();
  Status read_line(BytesView line);
  Status read_header();
  Status read_framing(bool is_http_10, std::uint64_t length);
  Status read_chunk_size(BytesView line);
  Status read_trailer(BytesView line);
  Status expect_content(std::uint64_t bytes);
  std::size_t line_bytes_max() const;
  Status refuse_long_line();
  Status refuse(int status, std::string message);

  std::size_t body_bytes_max_;
  Bytes input_;
  std::size_t used_ = 0;
  /// Unread bytes that are known to contain no line end.
  std::size_t searched_ = 0;
  Part part_ = Part::line;
  /// The lines of an incomplete header.
  Bytes header_;
  /// What is left of kHttpRequestBytesMax.
  std::size_t field_bytes_left_ = 0;
  /// Of the body or the current chunk.
  std::size_t content_left_ = 0;
  bool is_chunked_ = false;
  Waiting waiting_ = Waiting::no;
  HttpRequest request_;
  int error_status_ = 400;
};

/// Appends the response as it goes to the other side.
void encode_http(const HttpRequest& request, const HttpAnswer& answer, WallTime date, Bytes& out);

}  // namespace dynakv
