// The clients' registrations for changes of this node's records.
//
// A new layout ends all registrations, which covers moves, clears and revoked rights. An expiry
// stores nothing, so the client sets a timer for it. Reaping sends no notice, and neither does the
// tombstone that a read of an absent strong key stores; otherwise reads and reaping would keep
// causing each other.
//
// Invariant 1: a confirmed registration ends with a notice in the step that next stores its record
// or adopts a layout, unless its client has cancelled it or is gone. Invariant 2: that notice is
// the only one, so a client receives at most two messages for each of its requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"

namespace dynakv {

/// Registrations at one node, of all clients and of one. A refused client polls instead.
inline constexpr std::size_t kWatchCountMax = 100'000;
inline constexpr std::size_t kClientWatchCountMax = 10'000;

class WatchRegistry final : public Machine {
 public:
  WatchRegistry(const ClusterView& view, ObjectTable& objects) : view_(view), objects_(objects) {}

  /// Sends the step's notices. Call after the step's last write.
  void flush(Outbox& out) {
    if (!due_.empty()) send_notices(out);
  }
  /// The bucket's journal gets entries with this step.
  void note_appended(BytesView bucket);
  /// One of the client's connections has ended, and notices may have been lost with it. Ends all
  /// its registrations, with notices if it has another connection.
  void end_all_of(const NodeId& client, bool is_connected);

  MachineInputs inputs() const override { return {.requests = {kKindOf<WatchRequest>}}; }
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now, const NodeId& peer, Outbox&) override { end_all_of(peer, false); }
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void add_to(Counters& counters) const override;

 private:
  struct Registration {
    Origin watch;
    Bytes bucket;
    bool is_feed = false;
  };
  using ByKeyHash = std::multimap<std::uint64_t, Registration>;

  Status check(const NodeId& client, const WatchRequest& request) const;
  void remove(const Origin& watch);
  void note_saved(const KeyRef& key);
  void send_notices(Outbox& out);
  /// Observes writes only while there are registrations.
  void update_observer();

  const ClusterView& view_;
  ObjectTable& objects_;
  ByKeyHash by_key_hash_;
  std::map<NodeId, std::map<RequestId, ByKeyHash::iterator>> by_client_;
  /// Registrations that have ended in this step.
  std::vector<Origin> due_;
  std::uint64_t notice_count_ = 0;
  std::uint64_t refused_count_ = 0;
};

}  // namespace dynakv
