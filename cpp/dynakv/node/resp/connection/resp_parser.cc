#include "dynakv/node/resp/connection/resp_parser.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

#include "dynakv/domain/object/entry.h"

namespace dynakv {
namespace {

/// Longer lengths are malformed, as in Redis; shorter ones may still be refused.
constexpr std::int64_t kBulkLengthMax = std::int64_t{512} << 20;
constexpr std::int64_t kAnonymousArgumentCountMax = 10;
constexpr std::int64_t kAnonymousBulkLengthMax = std::int64_t{16} << 10;
/// An idle connection keeps at most this much of its input buffer.
constexpr std::size_t kKeptInputBytes = std::size_t{4} << 10;
/// SET has at most this many arguments from its value on.
constexpr std::size_t kTrailingArgumentCountMax = 5;

bool is_blank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

/// Takes the escape sequence that follows a backslash in double quotes. REQUIRES: a byte is left.
char take_escaped(BytesView& line) {
  std::uint8_t byte = 0;
  if (line.size() >= 3 && line[0] == 'x' &&
      std::from_chars(line.data() + 1, line.data() + 3, byte, 16).ptr == line.data() + 3) {
    line.remove_prefix(3);
    return static_cast<char>(byte);
  }
  const char letter = line.front();
  line.remove_prefix(1);
  const std::size_t known = BytesView("nrtba").find(letter);
  return known == BytesView::npos ? letter : "\n\r\t\b\a"[known];
}

/// Takes the rest of a quoted word. False if the quote is not closed, or more text follows it.
bool take_quoted(BytesView& line, char quote, Bytes& word) {
  while (!line.empty()) {
    const char c = line.front();
    line.remove_prefix(1);
    if (c == quote) return line.empty() || is_blank(line.front());
    const bool escapes = c == '\\' && !line.empty() && (quote == '"' || line.front() == quote);
    word.push_back(escapes ? take_escaped(line) : c);
  }
  return false;
}

/// Nothing if the quotes are unbalanced.
std::optional<std::vector<Bytes>> split_inline(BytesView line) {
  std::vector<Bytes> words;
  while (true) {
    while (!line.empty() && is_blank(line.front())) line.remove_prefix(1);
    if (line.empty()) return words;
    Bytes& word = words.emplace_back();
    while (!line.empty() && !is_blank(line.front())) {
      const char c = line.front();
      line.remove_prefix(1);
      if (c != '"' && c != '\'') {
        word.push_back(c);
      } else if (!take_quoted(line, c, word)) {
        return std::nullopt;
      }
    }
  }
}

}  // namespace

void RespParser::feed(BytesView received) {
  if (position_ > input_.size() / 2) input_.erase(0, std::exchange(position_, 0));
  input_.append(received);
}

std::optional<RespRequest> RespParser::next(const RespLimits& limits) {
  for (bool goes_on = true; goes_on && !found_;) {
    switch (state_) {
      case State::command:
        goes_on = read_command_start(limits);
        break;
      case State::bulk_header:
        goes_on = read_bulk_header(limits);
        break;
      case State::bulk_data:
        goes_on = read_bulk_data();
        break;
      case State::bulk_end:
        goes_on = read_bulk_end();
        break;
    }
  }
  if (position_ == input_.size()) {
    position_ = 0;
    input_.clear();
    if (input_.capacity() > kKeptInputBytes) release(input_);
  }
  return std::exchange(found_, std::nullopt);
}

UploadProgress RespParser::progress(bool is_serving) const {
  return {.number = array_count_,
          .bytes = is_skipping_ ? 0 : command_bytes_ + bulk_left_,
          .is_size_known = arguments_left_ <= kTrailingArgumentCountMax,
          .is_serving = is_serving};
}

std::optional<BytesView> RespParser::read_line(const char* too_long) {
  const BytesView unread = BytesView(input_).substr(position_, kRespLineBytesMax);
  const std::size_t end = unread.find('\n', searched_);
  if (end == BytesView::npos) {
    searched_ = unread.size();
    if (searched_ == kRespLineBytesMax) reject(too_long);
    return std::nullopt;
  }
  searched_ = 0;
  position_ += end + 1;
  return unread.substr(0, end > 0 && unread[end - 1] == '\r' ? end - 1 : end);
}

bool RespParser::read_command_start(const RespLimits& limits) {
  if (unread_bytes() == 0) return false;
  const bool is_array = input_[position_] == '*';
  const auto line = read_line(is_array ? "too big mbulk count string" : "too big inline request");
  if (!line) return false;
  if (!is_array) {
    auto words = split_inline(*line);
    if (!words) return reject("unbalanced quotes in request");
    if (!words->empty()) found_ = RespRequest{.arguments = std::move(*words)};
    return true;
  }
  const auto count = parse_integer(line->substr(1));
  if (!count || *count > std::numeric_limits<std::int32_t>::max()) {
    return reject("invalid multibulk length");
  }
  if (!limits.is_authenticated && *count > kAnonymousArgumentCountMax) {
    return reject("unauthenticated multibulk length");
  }
  if (*count <= 0) return true;
  ++array_count_;
  arguments_left_ = static_cast<std::size_t>(*count);
  arguments_.reserve(std::min<std::size_t>(arguments_left_, kAnonymousArgumentCountMax));
  state_ = State::bulk_header;
  if (arguments_left_ > kRespArgumentCountMax) {
    refuse("ERR the command has too many arguments; the limit is " +
           std::to_string(kRespArgumentCountMax - 1));
  }
  return true;
}

bool RespParser::read_bulk_header(const RespLimits& limits) {
  const auto line = read_line("too big bulk count string");
  if (!line) return false;
  if (!line->starts_with('$')) {
    return reject("expected '$', got '" + printable(line->substr(0, 1)) + "'");
  }
  const auto length = parse_integer(line->substr(1));
  if (!length || *length < 0 || *length > kBulkLengthMax) return reject("invalid bulk length");
  if (!limits.is_authenticated && *length > kAnonymousBulkLengthMax) {
    return reject("unauthenticated bulk length");
  }
  bulk_left_ = static_cast<std::size_t>(*length);
  state_ = State::bulk_data;
  if (is_skipping_) return true;
  if (bulk_left_ > limits.argument_bytes_max) {
    refuse("ERR an argument has " + std::to_string(bulk_left_) + " bytes; the limit is " +
           std::to_string(limits.argument_bytes_max) + " (value_bytes_max)");
  } else if (command_bytes_ + bulk_left_ > kRespCommandBytesMax) {
    refuse("ERR the command is larger than " + std::to_string(kRespCommandBytesMax) + " bytes");
  } else {
    arguments_.emplace_back();
    command_bytes_ += kBytesOverhead;
  }
  return true;
}

bool RespParser::read_bulk_data() {
  const std::size_t count = std::min(bulk_left_, unread_bytes());
  if (!is_skipping_) {
    arguments_.back().append(input_, position_, count);
    command_bytes_ += count;
  }
  position_ += count;
  bulk_left_ -= count;
  if (bulk_left_ > 0) return false;
  state_ = State::bulk_end;
  return true;
}

bool RespParser::read_bulk_end() {
  if (unread_bytes() < 2) return false;
  if (input_.compare(position_, 2, "\r\n") != 0) return reject("expected CRLF after a bulk string");
  position_ += 2;
  state_ = --arguments_left_ > 0 ? State::bulk_header : State::command;
  if (state_ == State::command && !std::exchange(is_skipping_, false)) {
    found_ = RespRequest{.arguments = std::exchange(arguments_, {})};
    command_bytes_ = 0;
  }
  return true;
}

bool RespParser::reject(const std::string& reason) {
  found_ = RespRequest{RespRequest::Kind::malformed, {}, "ERR Protocol error: " + reason};
  return false;
}

void RespParser::refuse(std::string error) {
  found_ = RespRequest{RespRequest::Kind::refused, {}, std::move(error)};
  is_skipping_ = true;
  arguments_ = std::vector<Bytes>();
  command_bytes_ = 0;
}

}  // namespace dynakv
