// What other threads see of a node without asking its thread.
//
// Threads: any.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/node/observe/node_status.h"

namespace dynakv {

struct NodeBoard {
  /// Of the core; a takeover changes it (protocol/membership/rejoin.h).
  NodeId id;
  bool ready = false;
  bool ended = false;
  std::size_t connected_peer_count = 0;
  /// What the last peer said that would not talk to this node; empty: none did.
  std::string refusal;
  /// Behind TLS: the last failed handshake of a dial; empty if there was none.
  std::string handshake_failure;
  /// Why peers would reject the certificate that the node started with; empty if they would not.
  std::string certificate_problem;
  std::optional<Error> failure;
  /// See Node::former_cluster().
  std::vector<std::string> former_cluster;
  /// The result of a graceful end.
  Status end_status;
  /// Filled in at the end.
  NodeStatus last_status;
  Bytes last_layout;
  bool is_discardable = false;
};

class SharedBoard {
 public:
  NodeBoard read() const {
    const std::lock_guard lock(mutex_);
    return board_;
  }
  /// Waits until `is_done(board)`; false at the timeout.
  template <typename Predicate>
  bool wait(Duration timeout, Predicate is_done) const {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::nanoseconds(timeout.nanoseconds),
                             [&] { return is_done(board_); });
  }

  /// Wakes nobody; see announce().
  template <typename Change>
  void edit(Change change) {
    const std::lock_guard lock(mutex_);
    change(board_);
  }
  void announce() { changed_.notify_all(); }
  /// Announces these if they are news. Cheap enough for every turn.
  void publish(const NodeId& id, bool ready, std::size_t connected_peer_count) {
    const std::lock_guard lock(mutex_);
    if (board_.id == id && board_.ready == ready &&
        board_.connected_peer_count == connected_peer_count) {
      return;
    }
    board_.id = id;
    board_.ready = ready;
    board_.connected_peer_count = connected_peer_count;
    announce();
  }

 private:
  mutable std::mutex mutex_;
  mutable std::condition_variable changed_;
  NodeBoard board_;
};

}  // namespace dynakv
