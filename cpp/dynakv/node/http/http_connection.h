// One HTTP connection as a machine: bytes and the time go in, and bytes come out. It has no socket
// and reads no clock.
//
// Invariant 1: it always has a deadline, so a client that completes no request loses its place.
// Invariant 2: it serves one request at a time, and starts none while much output waits.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "dynakv/adapters/beast/beast_http.h"
#include "dynakv/base/time.h"
#include "dynakv/node/net/upload_turns.h"

namespace dynakv {

/// From the start of a connection to its first request.
inline constexpr Duration kHttpPatience = seconds(5);
/// Pipelined requests for pages that are answered at once: a few bytes ask for a page of many.
inline constexpr int kHttpAtOnceMax = 4;
/// To receive a body, and again to produce a response.
inline constexpr Duration kHttpPageMax = seconds(30);
/// Between two requests. Longer than monitoring systems usually wait between theirs.
inline constexpr Duration kHttpIdleMax = seconds(90);
/// Unsent output above which pipelined requests wait.
inline constexpr std::size_t kHttpUnsentBytesMax = std::size_t{1} << 20;
/// For a client that is still sending to notice the last response.
inline constexpr Duration kHttpLinger = seconds(1);

class HttpConnection {
 public:
  struct Handlers {
    /// The response; nothing if respond() will deliver it.
    std::function<std::optional<HttpAnswer>(HttpRequest request)> serve;
    /// Sees a request whose body is still to come, and may refuse it. Optional.
    std::function<std::optional<HttpAnswer>(const HttpRequest& request)> screen;
    /// The response for an error of the connection itself. Null: plain text.
    HttpAnswer (*refusal)(int status, const Error& error, bool in_doubt) = nullptr;
  };

  HttpConnection(Instant now, std::size_t body_bytes_max, Handlers handlers);

  void receive(BytesView bytes);
  /// The client sends nothing more. Its complete requests are still answered.
  void end_input() { has_ended_input_ = true; }
  bool has_ended_input() const { return has_ended_input_; }
  /// Ends the connection, after the response that is awaited, if one is.
  void close(Instant now);
  /// Serves the requests that have arrived. `out` is appended to; `unsent` bytes already wait.
  void advance(Now now, Bytes& out, std::size_t unsent);
  /// Delivers the response that is awaited, if one is. Call advance() afterwards.
  void respond(Now now, const HttpAnswer& answer, Bytes& out);
  /// Call when deadline() has come. True: close the connection once its output is sent.
  bool expire(Now now, Bytes& out);

  Instant deadline() const { return deadline_; }
  /// advance() has stopped because too much output waits.
  bool is_blocked() const { return state_ == State::blocked; }
  /// It has more input than a request's header, and cannot use it yet.
  bool is_ahead() const;
  /// It has input that it has not served yet.
  bool has_pending_input() const {
    return state_ == State::reading_body || reader_.unread_bytes() > 0;
  }
  /// It has answered a request that may have written, so its output must not be lost lightly.
  bool reports_write() const { return reports_write_; }
  std::size_t held_bytes() const { return reader_.held_bytes(); }
  UploadProgress progress() const;

 private:
  enum class State : std::uint8_t { reading, reading_body, blocked, serving, delaying, closing };

  void await_body(Now now, Bytes& out);
  /// Answers a request that was not read to its end, which ends the connection.
  void reject(Now now, HttpAnswer answer, Bytes& out);
  HttpAnswer refusal(int status, const Error& error, bool in_doubt = false) const;
  void send(Now now, const HttpAnswer& answer, Bytes& out);
  void close_at(Instant at);

  Handlers handlers_;
  HttpReader reader_;
  State state_ = State::reading;
  Instant deadline_;
  /// The method and `keeps_open` of the request being answered.
  HttpRequest asked_;
  HttpAnswer delayed_;
  std::uint64_t body_count_ = 0;
  bool has_ended_input_ = false;
  /// The client may still be sending when the connection ends.
  bool lingers_ = false;
  bool reports_write_ = false;
};

}  // namespace dynakv
