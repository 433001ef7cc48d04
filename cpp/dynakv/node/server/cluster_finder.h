// Finds the cluster that a node belonged to before it lost its disk.
//
// A takeover (protocol/membership/rejoin.h) needs the consent of half of the members, but a
// configuration may name only one of them, or only nodes that have left. This class reads the
// layout of nodes that refuse this one or dial it. If the layout has a member with this node's
// name, its members become contacts, or the node must give up the cluster that it has formed
// meanwhile (protocol/membership/former_cluster.h).
//
// Delaying every first start to listen for a former cluster was rejected, because clients of a new
// single node would fail during the delay.
//
// Threads: the node's.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/node/net/layout_fetcher.h"
#include "dynakv/node/support/log.h"
#include "dynakv/node/support/log_throttle.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv {

class ClusterFinder {
 public:
  /// All of them must outlive this object; `tls` may be null.
  struct Dependencies {
    const NodeCore& core;
    const std::string& address;
    AsioReactor& reactor;
    StreamFilters* tls;
    const Log& log;
    /// A node that has some joins as a spare if the cluster has formed without it.
    const std::vector<std::string>& contact_points;
  };

  ClusterFinder(const Dependencies& dependencies, Random random)
      : node_(dependencies), random_(random) {}

  /// Another node has dialled this one, which may refuse it.
  void note_caller(Instant now, const Hello& hello);
  /// The handshake with a node that this one has dialled has failed or succeeded.
  void note_failed_dial(const std::string& address);
  void note_peer_up(const Hello& hello);

  /// Returns whether contacts() has changed.
  bool advance(Now now);
  Instant next_timer() const;
  void close();

  /// The addresses of the former cluster's other members; empty until it is found.
  const std::vector<std::string>& contacts() const { return contacts_; }
  /// Set when the node must stop, because it has formed a second cluster.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  void fetch(LayoutFetcher::Source source);
  /// Whether the layout is that of the former cluster.
  bool examine(Instant now, const LayoutFetcher::Fetched& fetched);

  Dependencies node_;
  Random random_;
  /// Null until it is needed, which on most nodes is never.
  std::unique_ptr<LayoutFetcher> fetcher_;
  /// When nodes of other clusters last dialled this one.
  std::map<NodeId, Instant> callers_;
  std::vector<std::string> contacts_;
  std::optional<Error> failure_;
  LogThrottle throttle_;
};

}  // namespace dynakv
