#include "dynakv/node/http/http_connection.h"

#include <utility>

namespace dynakv {

HttpConnection::HttpConnection(Instant now, std::size_t body_bytes_max, Handlers handlers)
    : handlers_(std::move(handlers)), reader_(body_bytes_max), deadline_(now + kHttpPatience) {}

void HttpConnection::receive(BytesView bytes) {
  if (state_ != State::closing) reader_.feed(bytes);
}

bool HttpConnection::is_ahead() const {
  const bool is_reading = state_ == State::reading || state_ == State::reading_body;
  return !is_reading && reader_.unread_bytes() > kHttpRequestBytesMax;
}

UploadProgress HttpConnection::progress() const {
  return {.number = body_count_,
          .bytes = state_ == State::reading_body ? reader_.body_bytes() : 0,
          .is_size_known = !reader_.is_chunked(),
          .is_serving = state_ == State::serving};
}

void HttpConnection::advance(Now now, Bytes& out, std::size_t unsent) {
  if (state_ == State::blocked) state_ = State::reading;
  if (unsent == 0) reports_write_ = false;
  const std::size_t before = out.size();
  for (int count = 0; state_ == State::reading || state_ == State::reading_body; ++count) {
    if (state_ == State::reading && unsent + out.size() - before > kHttpUnsentBytesMax) {
      state_ = State::blocked;
      return;
    }
    auto request = reader_.next();
    if (!request) return reject(now, refusal(reader_.error_status(), request.error()), out);
    if (!request->has_value()) {
      if (has_ended_input_) return close_at(now.steady);
      return await_body(now, out);
    }
    asked_ = {.method = (*request)->method, .keeps_open = (*request)->keeps_open};
    if (count == kHttpAtOnceMax) {
      lingers_ = true;
      return send(now,
                  {.status = 429,
                   .text = "too many pipelined requests; wait for the responses\n",
                   .closes = true},
                  out);
    }
    state_ = State::serving;
    deadline_ = now.steady + kHttpPageMax;
    if (const auto answer = handlers_.serve(std::move(**request))) respond(now, *answer, out);
  }
}

void HttpConnection::await_body(Now now, Bytes& out) {
  const HttpReader::Waiting waiting = reader_.take_waiting();
  if (waiting == HttpReader::Waiting::no) return;
  if (auto refused = handlers_.screen ? handlers_.screen(reader_.partial()) : std::nullopt) {
    return reject(now, std::move(*refused), out);
  }
  state_ = State::reading_body;
  ++body_count_;
  deadline_ = now.steady + kHttpPageMax;
  if (waiting == HttpReader::Waiting::for_continue) out += "HTTP/1.1 100 Continue\r\n\r\n";
}

void HttpConnection::respond(Now now, const HttpAnswer& answer, Bytes& out) {
  if (state_ != State::serving) return;
  if (answer.delay == Duration{}) return send(now, answer, out);
  delayed_ = answer;
  state_ = State::delaying;
  deadline_ = now.steady + answer.delay;
}

bool HttpConnection::expire(Now now, Bytes& out) {
  const std::string limit = std::to_string(kHttpPageMax.milliseconds() / 1000) + " s";
  if (state_ == State::delaying) {
    send(now, std::exchange(delayed_, {}), out);
  } else if (state_ == State::serving) {
    // Closing keeps the late response from being taken for that of the next request.
    asked_.keeps_open = false;
    const Error late{ErrorCode::timeout, "the request did not end within " + limit};
    send(now, refusal(504, late, !asked_.is_read()), out);
  } else if (state_ == State::reading_body) {
    const Error late{ErrorCode::timeout, "the request body did not arrive within " + limit};
    reject(now, refusal(408, late), out);
  } else {
    close_at(now.steady);
    return true;
  }
  return false;
}

void HttpConnection::reject(Now now, HttpAnswer answer, Bytes& out) {
  asked_ = {.method = reader_.partial().method};
  reader_ = HttpReader();
  lingers_ = true;
  answer.closes = true;
  state_ = State::serving;
  respond(now, answer, out);
}

HttpAnswer HttpConnection::refusal(int status, const Error& error, bool in_doubt) const {
  if (handlers_.refusal != nullptr) return handlers_.refusal(status, error, in_doubt);
  return {status, error.message + "\n"};
}

void HttpConnection::send(Now now, const HttpAnswer& answer, Bytes& out) {
  encode_http(asked_, answer, now.wall, out);
  reports_write_ = reports_write_ || !asked_.is_read();
  if (asked_.keeps_open && !answer.closes) {
    state_ = State::reading;
    deadline_ = now.steady + kHttpIdleMax;
    return;
  }
  // Closing a socket that still receives resets it, which may discard the response.
  const bool may_be_sending = lingers_ || reader_.unread_bytes() > 0;
  close_at(may_be_sending ? now.steady + kHttpLinger : now.steady);
}

void HttpConnection::close(Instant now) {
  asked_.keeps_open = false;
  if (state_ == State::serving || state_ == State::delaying || state_ == State::closing) return;
  close_at(now);
}

void HttpConnection::close_at(Instant at) {
  state_ = State::closing;
  deadline_ = at;
  reader_ = HttpReader();
}

}  // namespace dynakv
