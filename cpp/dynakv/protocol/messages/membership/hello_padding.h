// What a Hello says in its padding.
//
// The Hello is the one message that never changes, because its sender does not know yet which
// release will read it. A reader ignores what follows the fields that it knows, so the padding can
// grow.
#pragma once

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/protocol/messages/admin/node_settings.h"
#include "dynakv/protocol/messages/admin/peer_status.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"

namespace dynakv {

/// By which a client proves who it is, behind TLS.
struct Login {
  /// Empty: by its certificate alone.
  Bytes user;
  Bytes password;
};

/// Whether a node has ever been a member, as far as it knows.
enum class Standing : std::uint8_t { unknown = 0, spare = 1, joined = 2 };

struct HelloPadding {
  /// The newest version of the protocol that the sender speaks; 0 until a driver has added it.
  std::uint8_t wire_version = 0;
  Login login;
  /// Of a node.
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
///            disk_total:varint disk_free:varint standing:u8 zero*
/// At least kHelloPaddingBytes. REQUIRES: the login and the settings have less than 1,024 bytes.
Bytes encode_padding(const HelloPadding& said);
/// What is malformed says nothing.
HelloPadding decode_padding(BytesView padding);
/// Errors: version_mismatch, with the remedy, if the sender's release is too old for this one.
Status check_release(const Hello& hello);

}  // namespace dynakv
