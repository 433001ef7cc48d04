#include "dynakv/node/resp/pubsub/publication.h"

#include <cstdint>

#include "dynakv/node/resp/arguments.h"

namespace dynakv::resp {

BytesView channel_argument(BytesView argument) {
  if (argument.size() > kChannelBytesMax) {
    throw CommandError("ERR the channel's name is longer than 1024 bytes");
  }
  return argument;
}

void write_publications(std::span<const Publication> publications, ByteWriter& out) {
  out.varint(publications.size());
  for (const auto& [is_sharded, channel, message] : publications) {
    out.fixed(static_cast<std::uint8_t>(is_sharded));
    out.string(channel);
    out.string(message);
  }
}

std::vector<Publication> read_publications(ByteReader& in) {
  std::vector<Publication> publications;
  for (std::size_t left = in.count(3); left > 0 && in.ok(); --left) {
    publications.push_back({in.fixed<std::uint8_t>() != 0, Bytes(in.string()), Bytes(in.string())});
  }
  return publications;
}

}  // namespace dynakv::resp
