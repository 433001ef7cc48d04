// Which wire version all members have, so that a node stores nothing that one of them cannot read.
//
// A member that is down says no Hello. So the version is raised only while all are connected, and
// is stored for later starts. The Hello of an older member lowers it again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/store.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

class MemberReleases {
 public:
  MemberReleases(const Identity& identity, const ClusterView& view, Store& store)
      : identity_(identity), view_(view), store_(store) {}

  /// Call it after each change of the connections or the layout.
  void review() {
    if (!version_) {
      const auto record = store_.get(Space::node_state, kReleasesKey).value_or(std::nullopt);
      stored_ = record && record->size() == 1 ? record->front() : kWireVersionOldest;
      version_ = !record && identity_.is_new() ? kUnknown : stored_;
    }
    if (!view_.has_layout()) return;
    const auto is_up = [this](const Member& member) {
      return member.id == identity_.id() || view_.is_up(member.id);
    };
    std::uint8_t version = *version_;
    if (!view_.member_before(kWireVersion).is_nil()) {
      version = kWireVersionOldest;
    } else if (std::ranges::all_of(view_.layout().members, is_up)) {
      version = kWireVersion;
    }
    version_ = version;
    if (std::exchange(stored_, version) == version) return;
    store_.put(Space::node_state, kReleasesKey, Bytes(1, static_cast<char>(version)));
  }

  bool all_have(std::uint8_t wire_version) const { return version_ >= wire_version; }
  /// False on a node that has never run beside an older one, even if it has not met every member.
  bool any_may_lack(std::uint8_t wire_version) const {
    return version_ != kUnknown && !all_have(wire_version);
  }

 private:
  /// This release created the directory, and the node has met neither all members nor an older one.
  static constexpr std::uint8_t kUnknown = 0;

  const Identity& identity_;
  const ClusterView& view_;
  Store& store_;
  std::optional<std::uint8_t> version_;
  std::uint8_t stored_ = kWireVersionOldest;
};

}  // namespace dynakv
