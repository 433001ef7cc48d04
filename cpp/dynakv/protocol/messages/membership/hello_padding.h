// What a Hello says in its padding.
//
// The Hello is the one message that never changes, because its sender does not know yet which
// release will read it. Older releases fill the padding with zeros and do not look at it. So there
// is room for what came later.
#pragma once

#include "dynakv/base/bytes.h"
#include "dynakv/protocol/messages/admin/node_settings.h"
#include "dynakv/protocol/messages/admin/peer_status.h"

namespace dynakv {

/// By which a client proves who it is, behind TLS.
struct Login {
  /// Empty: by its certificate alone.
  Bytes user;
  Bytes password;
};

/// Whether a node has ever been a member, as far as it knows. Releases before 0.4.0 do not say.
enum class Standing : std::uint8_t { unknown = 0, spare = 1, joined = 2 };

struct HelloPadding {
  /// The newest version of the protocol that the sender speaks; 0: it is from before this was said.
  std::uint8_t wire_version = 0;
  Login login;
  /// Of a node; empty from release 0.2.0 and earlier ones.
  NodeSettings settings;
  /// Of a node whose cluster is forming: ClusterFormation::terms().
  Bytes first_cluster;
  /// Of a node that is not a member.
  DiskSize disk;
  Standing standing = Standing::unknown;
};

inline constexpr std::size_t kFirstClusterBytesMax = 3000;

/// padding := wire_version:u8 user:string password:string
///            count:varint (name:string value:string)* first_cluster:string
///            disk_total:varint disk_free:varint standing:u8? zero*
/// At least kHelloPaddingBytes. REQUIRES: the login and the settings have less than 1,024 bytes.
Bytes encode_padding(const HelloPadding& said);
/// What is malformed says nothing.
HelloPadding decode_padding(BytesView padding);
/// A driver adds all but the standing. Without that, the padding says nothing about the release.
bool has_crossed_wire(BytesView padding);

}  // namespace dynakv
