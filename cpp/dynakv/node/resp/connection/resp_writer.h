// Encodes replies of the Redis protocol. RESP2 represents maps and sets as arrays.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// With 17 significant digits, as Redis 7.0 writes a score.
Bytes real_text(double number);

/// Whether the bytes are exactly one reply, in which each aggregate has its announced length.
bool is_one_reply(BytesView bytes);

class RespWriter {
 public:
  /// Line breaks in the text of a status or an error become spaces.
  void status(BytesView text) { line('+', text); }
  void ok() { status("OK"); }
  /// The text begins with its code, such as ERR.
  void error(BytesView text) { line('-', text); }
  void integer(std::int64_t number);
  void count(std::size_t number) { integer(static_cast<std::int64_t>(number)); }
  /// This and append() throw RequestFailed if the reply would exceed `bytes_max`.
  void bulk(BytesView value);
  /// Part of a reply that is encoded already.
  void append(BytesView encoded);
  void bulk_or_null(const std::optional<Bytes>& value);
  /// Text for people.
  void verbatim(BytesView text);
  void null() { bytes += is_resp3 ? "_\r\n" : "$-1\r\n"; }
  void null_array() { bytes += is_resp3 ? "_\r\n" : "*-1\r\n"; }
  /// A score.
  void real(double number);

  /// The elements follow; for a map, each key and then its value.
  void array(std::size_t size) { header('*', size); }
  void set(std::size_t size) { header(is_resp3 ? '~' : '*', size); }
  void push(std::size_t size) { header(is_resp3 ? '>' : '*', size); }
  void map(std::size_t size) { header(is_resp3 ? '%' : '*', is_resp3 ? size : 2 * size); }

  /// Turns what was written from `start` on into an array of this many elements.
  void enclose(std::size_t start, std::size_t size);

  template <typename Values>
  void bulks(const Values& values) {
    array(values.size());
    for (const auto& value : values) bulk(value);
  }

  /// True once for every 64 KiB that were written; a loop over many elements then pauses.
  bool is_pause_due();

  bool is_resp3 = false;
  std::size_t bytes_max = SIZE_MAX;
  /// Of other replies that count towards the same limit.
  std::size_t other_bytes = 0;
  Bytes bytes;

 private:
  std::size_t paused_at_ = 0;

  void check_room(std::size_t size) const;
  void line(char type, BytesView text);
  void header(char type, std::size_t size);
};

}  // namespace dynakv
