#include "dynakv/node/resp/data/stream_arguments.h"

#include <charconv>
#include <string>

#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {
namespace {

std::uint64_t id_part(BytesView text) {
  std::uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  if (parsed.ec == std::errc() && parsed.ptr == end) return number;
  throw CommandError("ERR Invalid stream ID specified as stream command argument");
}

}  // namespace

strong::StreamId stream_id_argument(BytesView argument, std::uint64_t missing_sequence) {
  const std::size_t dash = argument.find('-');
  return {id_part(argument.substr(0, dash)),
          dash == BytesView::npos ? missing_sequence : id_part(argument.substr(dash + 1))};
}

Bytes to_text(strong::StreamId id) {
  return std::to_string(id.ms) + '-' + std::to_string(id.sequence);
}

StreamRead::StreamRead(std::span<const BytesView> arguments) {
  auto rest = arguments.subspan(1);
  for (; rest.size() > 1 && !is_keyword(rest[0], "streams"); rest = rest.subspan(2)) {
    if (is_keyword(rest[0], "count")) {
      const std::int64_t asked = integer_argument(rest[1]);
      count = asked > 0 ? static_cast<std::size_t>(asked) : SIZE_MAX;
    } else if (is_keyword(rest[0], "block")) {
      timeout_ms = integer_argument(rest[1], "ERR timeout is not an integer or out of range");
      if (timeout_ms < 0) throw CommandError("ERR timeout is negative");
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  if (rest.size() < 2) throw CommandError(kSyntaxError);
  if (rest.size() % 2 == 0) {
    throw CommandError(
        "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
        "specified.");
  }
  keys = rest.subspan(1, rest.size() / 2);
  ids = rest.last(keys.size());
}

}  // namespace dynakv::resp
