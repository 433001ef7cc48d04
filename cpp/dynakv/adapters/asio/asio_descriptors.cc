#include "dynakv/adapters/asio/asio_descriptors.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "dynakv/adapters/system/os.h"

namespace dynakv {
namespace {

/// A new connection is not displaced by a newer one for this long.
constexpr std::chrono::seconds kAuthenticationGrace{1};
constexpr std::chrono::milliseconds kLimitReadInterval{5};
constexpr std::chrono::milliseconds kDescriptorCountInterval{250};

std::size_t descriptor_reserve(std::size_t limit) {
  return std::min(limit / 8, kDescriptorReserveMax);
}

}  // namespace

bool ConnectionPool::evict_unauthenticated() {
  auto opened_before = std::chrono::steady_clock::now() - kAuthenticationGrace;
  std::shared_ptr<AsioConnection> oldest;
  for (const auto& each : connections()) {
    if (each == nullptr || !each->accepted || each->is_authenticated) continue;
    if (each->opened_at > opened_before) continue;
    opened_before = each->opened_at;
    oldest = each;
  }
  if (oldest == nullptr) return false;
  evict(oldest, "closed an idle or unauthenticated connection to accept a new one");
  return true;
}

bool DescriptorBudget::has_room_for(const ConnectionPool& pool) {
  const std::size_t limit = os::descriptor_limit();
  const std::size_t needed = descriptor_reserve(limit) * (pool.serves_peers() ? 1 : 2);
  return os::count_free_descriptors(limit, needed) == needed;
}

bool DescriptorBudget::has_room_for_client(std::size_t peer_connection_count) {
  const std::size_t limit = os::descriptor_limit();
  const std::size_t reserve = descriptor_reserve(limit);
  const std::size_t needed = reserve + std::max(reserve / 4, peer_connection_count);
  return os::count_free_descriptors(limit, needed) == needed;
}

bool DescriptorBudget::evict_unauthenticated() {
  return std::ranges::any_of(pools_, &ConnectionPool::evict_unauthenticated);
}

std::string DescriptorBudget::describe_shortage() {
  return "the remaining file descriptors are reserved for storage and peers (limit " +
         std::to_string(os::descriptor_limit()) +
         "); raise the limit with ulimit -n or LimitNOFILE";
}

void DescriptorBudget::enforce() {
  if (pools_.empty()) return;
  const auto now = std::chrono::steady_clock::now();
  if (now - limit_read_at_ < kLimitReadInterval) return;
  limit_read_at_ = now;
  const std::size_t limit = os::descriptor_limit();
  const bool is_same_limit = std::exchange(limit_, limit) == limit;
  if (is_same_limit && now - counted_at_ < kDescriptorCountInterval) return;
  counted_at_ = now;
  const std::size_t reserve = descriptor_reserve(limit);
  const std::size_t free_count = os::count_free_descriptors(limit, reserve / 2);
  // Beyond one reserve, so that peers can connect again.
  if (free_count < reserve / 2) evict(reserve + reserve / 2 - free_count, limit);
}

void DescriptorBudget::evict(std::size_t count, std::size_t limit) {
  struct Candidate {
    ConnectionPool* pool;
    std::shared_ptr<AsioConnection> connection;
  };
  std::vector<Candidate> candidates;
  for (ConnectionPool* pool : pools_) {
    for (const auto& each : pool->connections()) {
      if (each == nullptr || !each->accepted) continue;
      // A descriptor above a lowered limit cannot be used again.
      if (os::Socket(each->socket.native_handle()) < limit) candidates.push_back({pool, each});
    }
  }
  // Unauthenticated ones first, then those of front ends; the newest first within each group.
  std::ranges::sort(candidates, std::greater(), [](const Candidate& each) {
    return std::tuple(!each.connection->is_authenticated, !each.pool->serves_peers(),
                      each.connection->opened_at);
  });
  candidates.resize(std::min(candidates.size(), count));
  const std::string reason = "closed a connection: " + describe_shortage();
  for (const auto& [pool, connection] : candidates) {
    if (connection->open) pool->evict(connection, reason);
  }
}

}  // namespace dynakv
