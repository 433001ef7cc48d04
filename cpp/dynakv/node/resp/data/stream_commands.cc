// Commands on streams, without consumer groups. RQ and BullMQ keep their results and events in
// streams.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/domain/strong/container_part.h"
#include "dynakv/node/resp/data/data_commands.h"
#include "dynakv/node/resp/data/stream_arguments.h"

namespace dynakv::resp {
namespace {

using strong::StreamId;

/// What an approximate trim erases at most, by default.
constexpr std::size_t kApproximateTrimCount = 10'000;

strong::Stream stream_at(const DataCall& call, BytesView key) {
  return strong::Stream(call.container(key, DataType::stream));
}

/// The options of XADD and XTRIM.
struct TrimOptions {
  /// Takes them from the front of `words`.
  TrimOptions(std::span<const BytesView>& words, bool is_add) {
    while (!words.empty()) {
      const bool is_length = is_keyword(words[0], "maxlen");
      if ((is_length || is_keyword(words[0], "minid")) && words.size() > 1) {
        take_threshold(words, is_length);
      } else if (is_keyword(words[0], "limit") && words.size() > 1) {
        const std::int64_t count = integer_argument(words[1]);
        if (count < 0) throw CommandError("ERR The LIMIT argument must be >= 0.");
        limit = static_cast<std::size_t>(count);
        words = words.subspan(2);
      } else if (is_add && is_keyword(words[0], "nomkstream")) {
        creates = false;
        words = words.subspan(1);
      } else if (is_add) {
        break;
      } else {
        throw CommandError(kSyntaxError);
      }
    }
  }

  void take_threshold(std::span<const BytesView>& words, bool is_length) {
    if (length || min_id) {
      throw CommandError(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    const std::size_t at = words.size() > 2 && (words[1] == "~" || words[1] == "=") ? 2 : 1;
    is_approximate = at == 2 && words[1] == "~";
    if (is_length && integer_argument(words[at]) < 0)
      throw CommandError("ERR The MAXLEN argument must be >= 0.");
    is_length ? void(length = count_argument(words[at]))
              : void(min_id = stream_id_argument(words[at]));
    words = words.subspan(at + 1);
  }

  void validate(bool is_add) const {
    if (limit.value_or(0) != 0 && !length && !min_id) {
      throw CommandError(
          "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (!is_add && !length && !min_id) {
      throw CommandError("ERR syntax error, XTRIM must be called with a trimming strategy");
    }
    if (limit && !is_approximate) {
      throw CommandError("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
  }

  std::size_t trim(const strong::Stream& stream) const {
    if (!length && !min_id) return 0;
    const std::size_t excess = stream.size() - std::min(stream.size(), length.value_or(0));
    const std::size_t count_max = is_approximate ? limit.value_or(kApproximateTrimCount) : 0;
    return stream.trim(min_id, count_max != 0 ? std::min(excess, count_max) : excess);
  }

  std::optional<std::size_t> length;
  std::optional<StreamId> min_id;
  std::optional<std::size_t> limit;
  bool is_approximate = false;
  bool creates = true;
};

/// What XADD's ID argument asks for; "*" leaves both parts open, and "MS-*" the second.
struct WantedId {
  explicit WantedId(BytesView text)
      : has_ms(text != "*"), has_sequence(has_ms && !text.ends_with("-*")) {
    if (has_ms)
      id = stream_id_argument(has_sequence ? text : Bytes(text.substr(0, text.size() - 1)) + '0');
  }

  StreamId after(StreamId last, WallTime now) const {
    const std::optional<StreamId> next = last.next();
    if (!next) {
      throw CommandError(
          "ERR The stream has exhausted the last possible ID, unable to add more items");
    }
    if (!has_ms) return std::max(StreamId{static_cast<std::uint64_t>(now.milliseconds)}, *next);
    const StreamId chosen = !has_sequence && id.ms == next->ms ? *next : id;
    if (chosen > last) return chosen;
    throw CommandError(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }

  bool has_ms;
  bool has_sequence;
  StreamId id;
};

/// A bound of XRANGE.
StreamId range_bound(BytesView text, bool is_end) {
  if (text == "-" || text == "+") return text == "-" ? StreamId{} : strong::kStreamIdMax;
  const bool is_excluded = text.size() > 1 && text.starts_with('(');
  const StreamId id = stream_id_argument(text.substr(is_excluded ? 1 : 0), is_end ? UINT64_MAX : 0);
  const std::optional<StreamId> bound = !is_excluded ? id : is_end ? id.previous() : id.next();
  if (!bound)
    throw CommandError(is_end ? "ERR invalid end ID for the interval"
                              : "ERR invalid start ID for the interval");
  return *bound;
}

/// Writes an array of at most `count` entries, and returns their number.
std::size_t reply_with_entries(RespWriter& reply, const strong::Stream& stream,
                               std::pair<StreamId, StreamId> range, bool is_reversed,
                               std::size_t count) {
  const std::size_t start = reply.bytes.size();
  std::size_t found = 0;
  stream.walk(range.first, range.second, is_reversed, [&](StreamId id, BytesView stored) {
    reply.array(2);
    reply.bulk(to_text(id));
    reply.bulks(strong::entry_words(stored));
    return ++found < count;
  });
  reply.enclose(start, found);
  return found;
}

}  // namespace

void xadd(DataCall& call) {
  auto rest = call.from(2);
  const TrimOptions options(rest, true);
  const WantedId wanted(rest.empty() ? "*" : rest.front());
  options.validate(true);
  if (rest.size() < 3 || rest.size() % 2 == 0) throw arity_error(call.command.name);
  if (wanted.has_sequence && wanted.id == StreamId{}) {
    throw CommandError("ERR The ID specified in XADD must be greater than 0-0");
  }
  const strong::Stream stream = stream_at(call, call.arguments[1]);
  if (!stream.exists() && !options.creates) return call.reply.null();
  const StreamId id = wanted.after(stream.last_id(), call.wall());
  const Bytes words = strong::encode_entry_words(rest.subspan(1));
  if (words.size() > call.partition.value_bytes_max()) {
    throw CommandError("ERR the entry is longer than value_bytes_max");
  }
  stream.add(id, words);
  options.trim(stream);
  call.reply.bulk(to_text(id));
}

void xtrim(DataCall& call) {
  auto rest = call.from(2);
  const TrimOptions options(rest, false);
  options.validate(false);
  call.reply.count(options.trim(stream_at(call, call.arguments[1])));
}

void xlen(DataCall& call) { call.reply.count(stream_at(call, call.arguments[1]).size()); }

void xdel(DataCall& call) {
  const strong::Stream stream = stream_at(call, call.arguments[1]);
  std::size_t count = 0;
  for (const BytesView id : call.from(2)) {
    if (stream.exists() && stream.erase(stream_id_argument(id))) ++count;
  }
  call.reply.count(count);
}

void xsetid(DataCall& call) {
  const StreamId id = stream_id_argument(call.arguments[2]);
  call.limit_arguments(3);
  const strong::Stream stream = stream_at(call, call.arguments[1]);
  if (!stream.exists()) throw CommandError("ERR no such key");
  if (id < stream.last_id()) {
    throw CommandError("ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  stream.set_last_id(id);
  call.reply.ok();
}

/// Also XREVRANGE.
void xrange(DataCall& call) {
  const bool is_reversed = call.command.has(kFromEnd);
  const std::pair range{range_bound(call.arguments[is_reversed ? 3 : 2], false),
                        range_bound(call.arguments[is_reversed ? 2 : 3], true)};
  std::size_t count = SIZE_MAX;
  for (auto rest = call.from(4); !rest.empty(); rest = rest.subspan(2)) {
    if (rest.size() < 2 || !is_keyword(rest[0], "count")) throw CommandError(kSyntaxError);
    count = static_cast<std::size_t>(std::max<std::int64_t>(integer_argument(rest[1]), 0));
  }
  const strong::Stream stream = stream_at(call, call.arguments[1]);
  if (count == 0) return stream.exists() ? call.reply.null_array() : call.reply.array(0);
  reply_with_entries(call.reply, stream, range, is_reversed, count);
}

void xread(DataCall& call) {
  const StreamRead asked(call.arguments);
  RespWriter& reply = call.reply;
  const std::size_t start = reply.bytes.size();
  std::size_t found = 0;
  for (std::size_t i = 0; i < asked.keys.size(); ++i) {
    if (call.context->has_waited && !call.can_pop(asked.keys[i], DataType::stream)) continue;
    const strong::Stream stream = stream_at(call, asked.keys[i]);
    const auto first = asked.ids[i] == "$" ? std::nullopt : stream_id_argument(asked.ids[i]).next();
    if (!first) continue;
    const std::size_t own_start = reply.bytes.size();
    if (!reply.is_resp3) reply.array(2);
    reply.bulk(asked.keys[i]);
    const bool has_any =
        reply_with_entries(reply, stream, {*first, strong::kStreamIdMax}, false, asked.count) > 0;
    has_any ? void(++found) : reply.bytes.resize(own_start);
  }
  if (found == 0) {
    if (asked.timeout_ms) call.wait_for(asked.keys);
    return reply.null_array();
  }
  reply.enclose(start, found);
  if (reply.is_resp3) reply.bytes[start] = '%';
}

/// Internal: what "$" stands for in XREAD.
void last_stream_ids(DataCall& call) {
  call.reply.array(call.from(1).size());
  for (const BytesView key : call.from(1)) call.reply.bulk(to_text(stream_at(call, key).last_id()));
}

}  // namespace dynakv::resp
