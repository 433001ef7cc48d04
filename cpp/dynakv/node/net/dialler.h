// Keeps a dialled connection to each target, and dials the contacts until their nodes are targets.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/node/net/dial_schedule.h"
#include "dynakv/node/net/peer_table.h"

namespace dynakv {

/// Why one of two dials to one node ends. It is no fault.
inline constexpr const char* kReplacedReason = "replaced by another connection";

/// Owns the connections that a Dialler asks for.
class DialledLinks {
 public:
  /// `id` is nil for a contact. `caller` is zero, or a connection that the peer has dialled.
  virtual ConnectionId dial(const NodeId& id, const std::string& address, ConnectionId caller) = 0;
  virtual void hang_up(ConnectionId connection, const std::string& reason) = 0;
  virtual bool has_dialled(const std::string& address) const = 0;

 protected:
  ~DialledLinks() = default;
};

class Dialler {
 public:
  struct Target {
    NodeId id;
    std::string address;
  };

  /// The referents outlive it.
  Dialler(PeerTable& peers, AsioTransport& transport, DialledLinks& links, Random random)
      : peers_(peers), transport_(transport), links_(links), schedule_(random) {}

  /// Former targets are hung up.
  void set_targets(Instant now, const std::vector<Target>& targets);
  std::size_t target_count() const { return target_count_; }
  void set_contacts(Instant now, std::vector<std::string> addresses);

  /// The peer has dialled this side, and its Hello was accepted.
  void note_accepted(Instant now, const NodeId& id, ConnectionId connection);
  /// The dialled connection is ready. It replaces any other one that was dialled to the peer.
  void note_established(const NodeId& id, ConnectionId connection);
  /// The peer's dialled connection has ended.
  void note_ended(Instant now, const NodeId& id);
  /// Forgets a peer that is no target and has no connection.
  void erase_if_idle(const NodeId& id);

  /// Dials what is due.
  void run_timers(Instant now);
  Instant next_timer() const { return schedule_.next_timer(); }

 private:
  PeerTable& peers_;
  AsioTransport& transport_;
  DialledLinks& links_;
  DialSchedule schedule_;
  std::size_t target_count_ = 0;
};

}  // namespace dynakv
