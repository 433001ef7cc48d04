#include "dynakv/protocol/requests/admission/load_shares.h"

#include <algorithm>

#include "dynakv/base/hash.h"

namespace dynakv {
namespace {

std::uint64_t fingerprint_of(const Origin& request) {
  return request.node.low + to_number(request.request);
}

}  // namespace

void LoadShares::note_user(const NodeId& client, BytesView user) {
  users_[client] = static_cast<std::uint16_t>(hash64(user) % kCounterCount);
}

std::size_t LoadShares::add_request(const Origin& request, std::uint64_t bucket_hash,
                                    std::uint32_t cost) {
  const auto user = users_.find(request.node);
  const Account account{user != users_.end() ? user->second : std::uint16_t{0},
                        static_cast<std::uint16_t>(bucket_hash % kCounterCount),
                        static_cast<std::uint16_t>(request.node.low % kCounterCount),
                        static_cast<std::uint16_t>(
                            hash64_of_pair(request.node.low, request.node.high) % kCounterCount)};
  recent_[fingerprint_of(request) % kCounterCount] = {fingerprint_of(request), account, cost};
  return add(account, cost);
}

void LoadShares::add_reply(const Origin& request, std::uint32_t cost) {
  const Recent& recent = recent_[fingerprint_of(request) % kCounterCount];
  if (recent.request == fingerprint_of(request)) add(recent.account, cost);
}

void LoadShares::refund(const Origin& request) {
  Recent& recent = recent_[fingerprint_of(request) % kCounterCount];
  if (recent.request != fingerprint_of(request)) return;
  for (std::size_t i = 0; i < costs_.size(); ++i) {
    std::uint32_t& counter = costs_[i].counters[recent.account[i]];
    counter -= std::min(counter, recent.cost);
  }
  recent.cost = 0;
}

std::size_t LoadShares::add(const Account& account, std::uint32_t cost) {
  constexpr std::uint64_t kHalf = 50;
  std::array<std::uint64_t, 4> modesty{};
  for (std::size_t i = 0; i < account.size(); ++i) {
    Costs& costs = costs_[i];
    const std::uint32_t own = costs.counters[account[i]] += cost;
    costs.highest = std::max({costs.highest, own, 1U});
    modesty[i] = kHalf - std::min(kHalf, std::uint64_t{own} * 100 / costs.highest);
  }
  return static_cast<std::size_t>(modesty[0] + modesty[1] + std::max(modesty[2], modesty[3]));
}

void LoadShares::decay(std::int64_t times) {
  const auto shift = static_cast<unsigned>(std::min<std::int64_t>(times, 31));
  for (Costs& costs : costs_) {
    if (costs.highest == 0) continue;
    costs.highest >>= shift;
    for (std::uint32_t& counter : costs.counters) counter >>= shift;
  }
}

}  // namespace dynakv
