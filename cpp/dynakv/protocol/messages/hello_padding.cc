#include "dynakv/protocol/messages/hello_padding.h"

#include <algorithm>

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/messages/hello_messages.h"

namespace dynakv {

Bytes encode_padding(const HelloPadding& said) {
  Bytes padding;
  ByteWriter out(padding);
  out.fixed(said.wire_version);
  out.string(said.login.user);
  out.string(said.login.password);
  padding.resize(std::max(padding.size(), kHelloPaddingBytes), '\0');
  return padding;
}

HelloPadding decode_padding(BytesView padding) {
  ByteReader in(padding);
  HelloPadding said;
  said.wire_version = in.fixed<std::uint8_t>();
  said.login.user = Bytes(in.string());
  said.login.password = Bytes(in.string());
  if (!in.ok()) said.login = {};
  return said;
}

}  // namespace dynakv
