// What a Hello says in its padding.
//
// The Hello is the one message that never changes, because its sender does not know yet which
// release will read it. Older releases fill the padding with zeros and do not look at it. So there
// is room for what came later.
#pragma once

#include "dynakv/base/bytes.h"

namespace dynakv {

/// By which a client proves who it is, behind TLS.
struct Login {
  /// Empty: by its certificate alone.
  Bytes user;
  Bytes password;
};

struct HelloPadding {
  /// The newest version of the protocol that the sender speaks; 0: it is from before this was said.
  std::uint8_t wire_version = 0;
  Login login;
};

/// padding := wire_version:u8 user:string password:string zero*
/// At least kHelloPaddingBytes. REQUIRES: both strings together have less than 1,024 bytes.
Bytes encode_padding(const HelloPadding& said);
/// What is malformed says nothing.
HelloPadding decode_padding(BytesView padding);

}  // namespace dynakv
