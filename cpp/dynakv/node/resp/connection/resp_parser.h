// Parses the requests of the Redis protocol: arrays of bulk strings, and inline commands.
//
// It does no I/O. Input may be cut anywhere, and each byte is examined a bounded number of times.
// Memory grows only with the bytes that have arrived, never with a length that a client announces.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/node/net/upload_turns.h"

namespace dynakv {

/// Of an inline command, or the header of an array or bulk string.
inline constexpr std::size_t kRespLineBytesMax = std::size_t{64} << 10;
inline constexpr std::size_t kRespArgumentCountMax = 200'001;
/// Of all arguments of one command.
inline constexpr std::size_t kRespCommandBytesMax = std::size_t{32} << 20;

struct RespLimits {
  std::size_t argument_bytes_max = std::size_t{1} << 20;
  /// Until a client has authenticated, it may send only short commands.
  bool is_authenticated = true;
};

struct RespRequest {
  enum class Kind : std::uint8_t {
    command,
    /// A command beyond a limit. The parser skips the rest of it and continues.
    refused,
    /// The connection must be closed.
    malformed,
  };

  Kind kind = Kind::command;
  /// Of a command; at least one.
  std::vector<Bytes> arguments;
  /// Otherwise: the text of the error reply.
  std::string error;

  bool operator==(const RespRequest&) const = default;
};

class RespParser {
 public:
  void feed(BytesView received);
  /// The next request; nothing if more input is needed. REQUIRES: none was malformed.
  std::optional<RespRequest> next(const RespLimits& limits);

  /// Input that next() has not examined yet.
  std::size_t unread_bytes() const { return input_.size() - position_; }
  /// That, and the arguments of an incomplete command.
  std::size_t held_bytes() const { return input_.size() + command_bytes_; }
  /// A command that is being skipped has no bytes.
  UploadProgress progress(bool is_serving) const;

 private:
  enum class State : std::uint8_t { command, bulk_header, bulk_data, bulk_end };

  /// Each step returns false if it needs more input, and may set `found_`.
  bool read_command_start(const RespLimits& limits);
  bool read_bulk_header(const RespLimits& limits);
  bool read_bulk_data();
  bool read_bulk_end();
  /// Without its line ending. Nothing if it is incomplete or too long.
  std::optional<BytesView> read_line(const char* too_long);
  bool reject(const std::string& reason);
  void refuse(std::string error);

  Bytes input_;
  std::size_t position_ = 0;
  /// The bytes from `position_` on that are known to contain no newline.
  std::size_t searched_ = 0;
  State state_ = State::command;
  std::size_t arguments_left_ = 0;
  std::size_t bulk_left_ = 0;
  bool is_skipping_ = false;
  std::vector<Bytes> arguments_;
  std::size_t command_bytes_ = 0;
  std::uint64_t array_count_ = 0;
  std::optional<RespRequest> found_;
};

}  // namespace dynakv
