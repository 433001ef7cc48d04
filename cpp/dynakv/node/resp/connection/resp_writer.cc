#include "dynakv/node/resp/connection/resp_writer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

#include "dynakv/node/frontend/request_failed.h"

namespace dynakv {

void RespWriter::line(char type, BytesView text) {
  bytes.push_back(type);
  for (const char c : text) bytes.push_back(c == '\r' || c == '\n' ? ' ' : c);
  bytes += "\r\n";
}

void RespWriter::header(char type, std::size_t size) {
  bytes.push_back(type);
  bytes.append(std::to_string(size)).append("\r\n");
}

void RespWriter::integer(std::int64_t number) { line(':', std::to_string(number)); }

Bytes real_text(double number) {
  constexpr int kDigitCount = 17;
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), number,
                                     std::chars_format::general, kDigitCount);
  return {digits.data(), written.ptr};
}

bool is_one_reply(BytesView bytes) {
  for (std::size_t owed = 1; owed > 0; --owed) {
    const std::size_t end = bytes.find('\n');
    if (end == BytesView::npos || end < 2) return false;
    const char type = bytes.front();
    std::size_t size = 0;
    const bool has_size = std::from_chars(&bytes[1], &bytes[end], size).ec == std::errc{};
    bytes.remove_prefix(end + 1);
    if (!has_size) continue;
    if (type == '$' || type == '=') {
      if (bytes.size() < size + 2) return false;
      bytes.remove_prefix(size + 2);
    } else if (type == '*' || type == '~' || type == '>' || type == '%') {
      owed += type == '%' ? 2 * size : size;
    }
  }
  return bytes.empty();
}

void RespWriter::real(double number) {
  is_resp3 ? line(',', real_text(number)) : bulk(real_text(number));
}

void RespWriter::enclose(std::size_t start, std::size_t size) {
  bytes.insert(start, '*' + std::to_string(size) + "\r\n");
}

void RespWriter::check_room(std::size_t size) const {
  if (other_bytes + bytes.size() + size <= bytes_max) return;
  throw RequestFailed(
      ErrorCode::value_too_large,
      "the reply would exceed " + std::to_string(bytes_max >> 20) + " MiB; ask for less at a time");
}

void RespWriter::bulk(BytesView value) {
  check_room(value.size());
  header('$', value.size());
  bytes.append(value).append("\r\n");
}

void RespWriter::append(BytesView encoded) {
  check_room(encoded.size());
  bytes += encoded;
}

bool RespWriter::is_pause_due() {
  constexpr std::size_t kPauseBytes = std::size_t{64} << 10;
  paused_at_ = std::min(paused_at_, bytes.size());
  if (bytes.size() - paused_at_ < kPauseBytes) return false;
  paused_at_ = bytes.size();
  return true;
}

void RespWriter::bulk_or_null(const std::optional<Bytes>& value) {
  if (value) return bulk(*value);
  null();
}

void RespWriter::verbatim(BytesView text) {
  if (!is_resp3) return bulk(text);
  constexpr BytesView kFormat = "txt:";
  const std::size_t start = bytes.size();
  bulk(Bytes(kFormat).append(text));
  bytes[start] = '=';
}

}  // namespace dynakv
