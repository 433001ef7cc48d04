// A message for the subscribers of a channel.
//
//   publications := count:varint (is_sharded:u8 channel:string message:string)*
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "dynakv/base/byte_io.h"

namespace dynakv::resp {

inline constexpr std::size_t kChannelBytesMax = 1024;
/// Sentinel clients move to the master that a message on this channel names.
inline constexpr BytesView kSwitchChannel = "+switch-master";

struct Publication {
  /// By SPUBLISH, whose channels are apart from the others.
  bool is_sharded = false;
  Bytes channel;
  Bytes message;
};

/// Throws if it is too long.
BytesView channel_argument(BytesView argument);

void write_publications(std::span<const Publication> publications, ByteWriter& out);
std::vector<Publication> read_publications(ByteReader& in);

}  // namespace dynakv::resp
