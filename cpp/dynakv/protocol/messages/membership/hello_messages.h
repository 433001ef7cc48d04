// The messages that open a connection or refuse it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/protocol/messages/message_table.h"
#include "dynakv/protocol/messages/progress.h"

namespace dynakv {

enum class Role : std::uint8_t { node = 1, client = 2 };

/// The most that the sender of a Hello of this role may be: whether a node is a member is decided
/// by the layout, not by the connection.
inline Sender sender_of(Role role) {
  return role == Role::client ? Sender::client : Sender::member;
}

/// First message on every connection, in both directions; id 0.
struct Hello {
  Role role = Role::node;
  NodeId sender;
  Bytes name;
  /// Where the sender listens, "host:port"; empty for a client.
  Bytes address;
  /// Of a node: see MemberState.
  Bytes zone;
  std::uint32_t capacity_percent = 100;
  /// Nil before the sender has a layout.
  NodeId cluster;
  LayoutVersion layout{};
  Hash128 layout_digest;
  /// How far the sender has got, and how far it has seen the receiver get in each of its last runs.
  /// A node that hears of a step of its own that it does not remember was rolled back (B6).
  Progress progress;
  std::vector<Progress> progress_seen;
  /// Drawn when the sender's directory was formatted: two directories may claim one id (Rejoin).
  NodeId directory;
  /// How far tombstones were reaped, and the last round that every member took part in (ReapFence).
  std::uint64_t reap_epoch = 0;
  std::uint64_t reap_sealed = 0;
  /// It makes room for a whole refusal, which is never longer than the message that it answers (as
  /// RFC 9000 §8.1 asks of a first packet), and for what is said in hello_padding.h.
  Bytes padding;
};
inline constexpr std::size_t kHelloPaddingBytes = 512;
inline constexpr std::size_t kHelloPaddingBytesMax = 4096;

/// What the member `by` knows of an identity that concerns a refused node. `by` is nil when nothing
/// is known.
struct IdentityClaim {
  NodeId by;
  NodeId cluster;
  /// The id that the name belongs to, its directory, and the greatest incarnation that `by` knows.
  NodeId node;
  NodeId directory;
  std::uint64_t incarnation = 0;
  std::uint32_t member_count = 0;
  /// `by` has no connection to that node and has heard nothing of it for a long time.
  bool is_free = false;
  /// `node` was a member, and has left the cluster.
  bool has_left = false;
};

/// The sender will not talk to the receiver: wrong cluster, a name with another id, wrong version.
struct Refusal {
  Error error;
  IdentityClaim claim;
};

}  // namespace dynakv
