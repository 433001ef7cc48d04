// The arguments of commands on streams.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "dynakv/protocol/containers/stream.h"

namespace dynakv::resp {

/// "MS-SEQUENCE", or "MS" for the given sequence.
strong::StreamId stream_id_argument(BytesView argument, std::uint64_t missing_sequence = 0);
Bytes to_text(strong::StreamId id);

/// XREAD.
struct StreamRead {
  /// The first argument is the command's name. Throws if they are invalid.
  explicit StreamRead(std::span<const BytesView> arguments);

  std::size_t count = SIZE_MAX;
  /// Nothing without BLOCK; 0 is no timeout.
  std::optional<std::int64_t> timeout_ms;
  std::span<const BytesView> keys;
  /// The last arguments, one for each key.
  std::span<const BytesView> ids;
};

}  // namespace dynakv::resp
