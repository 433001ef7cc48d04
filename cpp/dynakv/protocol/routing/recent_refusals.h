// Owners that have just refused a strong request, because they lack a majority or are stopping.
// They may be healthy, and fit for other slots. A part of NodeHealth.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <utility>

#include "dynakv/base/error_code.h"
#include "dynakv/base/time.h"
#include "dynakv/base/types.h"

namespace dynakv {

class RecentRefusals {
 public:
  /// After its last failure, an owner is tried again this much later.
  static constexpr Duration kAvoidTime = seconds(2);

  /// Another owner may serve a strong request that one has refused with this error.
  static bool is_reason(ErrorCode code) {
    return code == ErrorCode::quorum_unavailable || code == ErrorCode::not_ready;
  }

  /// Without a slot, in all of them.
  void add(Instant now, const NodeId& owner, std::optional<Slot> slot = {}) {
    if (now >= last_until_ || until_.size() >= kCountMax) until_.clear();
    until_[{owner, slot}] = last_until_ = now + kAvoidTime;
  }
  void forget(const NodeId& owner) {
    std::erase_if(until_, [&owner](const auto& each) { return each.first.first == owner; });
  }
  bool contains(Instant now, const NodeId& owner, std::optional<Slot> slot = {}) const {
    if (now >= last_until_) return false;
    const auto at = until_.find({owner, slot});
    return (at != until_.end() && now < at->second) || (slot && contains(now, owner));
  }

 private:
  static constexpr std::size_t kCountMax = 32'768;

  std::map<std::pair<NodeId, std::optional<Slot>>, Instant> until_;
  Instant last_until_;
};

}  // namespace dynakv
