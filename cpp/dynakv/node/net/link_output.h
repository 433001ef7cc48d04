// Encodes messages, and appends their frames to the connections that lead to their receivers.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/node/net/peer_table.h"
#include "dynakv/node/support/link_faults.h"

namespace dynakv {

class LinkOutput {
 public:
  /// The referents outlive it. `message_bytes_max` is the largest message that the peers take.
  LinkOutput(const PeerTable& peers, AsioTransport& transport, LinkFaults& faults,
             std::size_t message_bytes_max)
      : peers_(peers),
        transport_(transport),
        faults_(faults),
        message_bytes_max_(message_bytes_max) {}

  /// Encodes the message once, for all of these peers. Other messages pass a large one on its way,
  /// and between datacenters they pass all bulk data.
  /// False: it is larger than they take.
  bool send(Instant now, std::span<const NodeId> to, const Message& message);
  /// Answers on this very connection of the peer.
  void answer(ConnectionId connection, const NodeId& peer, const Message& message);
  /// Where to append frames for this peer; nullptr when it is not connected. One frame at a time,
  /// because each may meet a fault of its own.
  Bytes* buffer_of(Instant now, const NodeId& peer);
  /// Sends the frames that a fault has delayed until now.
  void send_delayed(Instant now);
  /// The dialled connection leads to another datacenter.
  void note_distant(ConnectionId connection);

  /// Messages for peers that were not connected.
  std::uint64_t missed_count() const { return missed_count_; }

 private:
  void send_in_parts(Instant now, const NodeId& peer, const std::shared_ptr<const Bytes>& frames,
                     std::size_t part_bytes);

  const PeerTable& peers_;
  AsioTransport& transport_;
  LinkFaults& faults_;
  const std::size_t message_bytes_max_;
  bool has_distant_peers_ = false;
  std::uint64_t missed_count_ = 0;
  /// Reused for messages that go to several peers.
  Bytes frame_;
};

}  // namespace dynakv
