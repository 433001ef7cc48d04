#include "dynakv/protocol/messages/membership/hello_padding.h"

#include <algorithm>
#include <string>

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/messages/wire_version.h"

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
  said.standing = static_cast<Standing>(in.fixed<std::uint8_t>());
  if (!in.ok()) return {said.wire_version, said.login};
  return said;
}

Status check_release(const Hello& hello) {
  if (decode_padding(hello.padding).wire_version >= kWireVersionOldest) return {};
  const std::string oldest = kOldestRelease;
  // Both sides show the text, so it says "this" of neither.
  if (hello.role == Role::client) {
    return fail(ErrorCode::version_mismatch, "the client's release is too old: the node needs " +
                                                 oldest + " or later; upgrade the client");
  }
  return fail(ErrorCode::version_mismatch, "the release of node '" + printable(hello.name) +
                                               "' is too old: its peer needs " + oldest +
                                               " or later; upgrade the nodes through " + oldest +
                                               ", or stop everything and upgrade");
}

}  // namespace dynakv
