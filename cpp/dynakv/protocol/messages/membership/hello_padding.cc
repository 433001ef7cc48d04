#include "dynakv/protocol/messages/membership/hello_padding.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"

namespace dynakv {

Bytes encode_padding(const HelloPadding& said) {
  Bytes padding;
  ByteWriter out(padding);
  out.fixed(said.wire_version);
  out.string(said.login.user);
  out.string(said.login.password);
  out.varint(said.settings.size());
  for (const auto& [name, value] : said.settings) {
    out.string(name);
    out.string(value);
  }
  out.string(said.first_cluster);
  out.varint(said.disk.total_bytes);
  out.varint(said.disk.free_bytes);
  out.fixed(static_cast<std::uint8_t>(said.standing));
  padding.resize(std::max(padding.size(), kHelloPaddingBytes), '\0');
  return padding;
}

HelloPadding decode_padding(BytesView padding) {
  ByteReader in(padding);
  HelloPadding said;
  said.wire_version = in.fixed<std::uint8_t>();
  said.login.user = Bytes(in.string());
  said.login.password = Bytes(in.string());
  if (!in.ok()) return {said.wire_version};
  const std::size_t count = in.count(2);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    const BytesView name = in.string();
    said.settings.emplace_back(name, in.string());
  }
  said.first_cluster = Bytes(in.string());
  said.disk = {in.varint(), in.varint()};
  if (!in.ok()) return {said.wire_version, said.login};
  if (!in.at_end()) said.standing = static_cast<Standing>(in.fixed<std::uint8_t>());
  return said;
}

bool has_crossed_wire(BytesView padding) {
  const HelloPadding said = decode_padding(padding);
  return !padding.empty() && (said.wire_version != 0 || said.standing == Standing::unknown);
}

}  // namespace dynakv
