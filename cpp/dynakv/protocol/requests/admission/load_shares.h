// Who causes a node's load: the recent cost of requests by user, by bucket and by client.
//
// Names share a fixed number of counters by their hashes, so memory and time are bounded. A
// collision makes a modest sender look costly in one of the three respects only. Clients may differ
// in no other respect, so each has two counters, of which the lower one counts.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>

#include "dynakv/base/bytes.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

/// In small requests.
constexpr std::uint32_t cost_of_bytes(std::size_t bytes) {
  constexpr std::size_t kBytesPerRequest = 4096;
  return static_cast<std::uint32_t>(bytes / kBytesPerRequest);
}

/// A sender's *modesty* sums the three respects. In each, it is by how many percent of the highest
/// cost the sender's stays below half of that.
inline constexpr std::size_t kModestyMax = 150;

class LoadShares {
 public:
  /// Until forget_user(), the client's requests are this user's.
  void note_user(const NodeId& client, BytesView user);
  void forget_user(const NodeId& client) { users_.erase(client); }

  /// Adds a request, served or not, and returns its sender's modesty.
  std::size_t add_request(const Origin& request, std::uint64_t bucket_hash, std::uint32_t cost);
  /// Adds the cost of the reply, if the request is still remembered.
  void add_reply(const Origin& request, std::uint32_t cost);
  /// Takes back the cost of the request itself, under the same condition.
  void refund(const Origin& request);
  /// Halves all costs so often.
  void decay(std::int64_t times);

 private:
  static constexpr std::size_t kCounterCount = 512;
  /// The counters of a user, a bucket and a client.
  using Account = std::array<std::uint16_t, 4>;
  struct Costs {
    std::array<std::uint32_t, kCounterCount> counters{};
    std::uint32_t highest = 0;
  };
  struct Recent {
    std::uint64_t request = 0;
    Account account{};
    std::uint32_t cost = 0;
  };

  std::size_t add(const Account& account, std::uint32_t cost);

  std::map<NodeId, std::uint16_t> users_;
  std::array<Costs, 4> costs_;
  std::array<Recent, kCounterCount> recent_;
};

}  // namespace dynakv
