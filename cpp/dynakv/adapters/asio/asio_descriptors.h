// Keeps accepted connections from using up the file descriptors of the process.
//
// It measures how many are free, so files, other ports, other nodes in the process and a changed
// limit all count. Connections of peers leave one reserve free, those of native clients one and a
// quarter, and those of front ends two. If less than half a reserve is free, connections are
// closed.
//
// Threads: that of its reactor.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "dynakv/adapters/asio/asio_connection.h"

namespace dynakv {

/// A reserve is an eighth of the limit, and at most this.
inline constexpr std::size_t kDescriptorReserveMax = 512;

/// The connections of one port.
class ConnectionPool {
 public:
  virtual ~ConnectionPool() = default;
  /// May contain nulls.
  virtual const std::vector<std::shared_ptr<AsioConnection>>& connections() const = 0;
  virtual bool serves_peers() const = 0;
  virtual void evict(const std::shared_ptr<AsioConnection>& connection,
                     const std::string& reason) = 0;

  /// Closes the oldest connection that has had time to authenticate and has not; false if there is
  /// none.
  bool evict_unauthenticated();
};

class DescriptorBudget {
 public:
  void add(ConnectionPool& pool) { pools_.push_back(&pool); }
  void remove(ConnectionPool& pool) { std::erase(pools_, &pool); }

  /// Whether the pool may keep the socket that it has just accepted.
  static bool has_room_for(const ConnectionPool& pool);
  /// Whether an accepted native client may stay, while peers need this many more connections.
  static bool has_room_for_client(std::size_t peer_connection_count);
  /// ConnectionPool::evict_unauthenticated() in the first pool where it succeeds.
  bool evict_unauthenticated();
  /// Call in every turn. Closes connections if the limit was lowered or more files were opened.
  void enforce();
  static std::string describe_shortage();

 private:
  void evict(std::size_t count, std::size_t limit);

  std::vector<ConnectionPool*> pools_;
  std::size_t limit_ = 0;
  std::chrono::steady_clock::time_point limit_read_at_;
  std::chrono::steady_clock::time_point counted_at_;
};

}  // namespace dynakv
