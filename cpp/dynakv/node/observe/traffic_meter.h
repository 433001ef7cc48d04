// Who sends what to this node: requests and bytes by user and by bucket, and the keys with the most
// bytes. Bytes are those of the values in requests, and of the data in replies.
//
// A request is remembered for its reply in a table of fixed size. If a later one has displaced it,
// the reply is not counted.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/short_bytes.h"
#include "dynakv/node/observe/client_requests.h"
#include "dynakv/node/observe/hot_keys.h"
#include "dynakv/node/observe/traffic_table.h"

namespace dynakv {

class TrafficMeter {
 public:
  explicit TrafficMeter(Random random) : large_keys_(random, kByteStrideMax) {}

  /// `user` is empty for an anonymous client.
  void note_request(Instant now, const NodeId& client, BytesView user,
                    const ClientRequest& request);
  /// Any message to a client.
  void note_reply(Instant now, const NodeId& client, const Message& reply);
  void note_reply(Instant now, const Origin& request, std::size_t bytes);

  const TrafficTable& users() const { return users_; }
  const TrafficTable& buckets() const { return buckets_; }
  /// Fills in the users, buckets and large keys.
  void report(Instant now, NodeActivity& activity);

 private:
  static constexpr std::int64_t kByteStrideMax = 256 << 10;
  static constexpr std::size_t kOpenCount = 8192;

  struct Open {
    std::uint64_t request = 0;
    TrafficTable::Place user;
    TrafficTable::Place bucket;
    /// Of an item, the partition key.
    ShortBytes key;
  };

  void note_bytes(Instant now, const Open& open, std::size_t bytes);

  TrafficTable users_;
  TrafficTable buckets_;
  HotKeys large_keys_;
  std::vector<Open> open_ = std::vector<Open>(kOpenCount);
};

}  // namespace dynakv
