// One page of a scan or query for which a coordinator waits, and how the owners of a slot stand.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "dynakv/domain/bucket/quorum.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/requests/request_table.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/incomplete_slots.h"

namespace dynakv {

/// Owners share the names of a page, but each may list at least this many.
inline constexpr std::size_t kKeysPerOwnerMin = 16;

struct ScanFlight : TrackedRequest {
  using TrackedRequest::TrackedRequest;

  enum class Answer : std::uint8_t { pending, listed, failed };
  struct Asked {
    /// Index in the ring.
    std::uint16_t member = 0;
    Answer answer = Answer::pending;
    ReplicaScanPage page;
    /// It has listed all slots before this one.
    std::uint32_t slot = 0;
    /// Null if there are none.
    std::unique_ptr<SlotSet> incomplete;
  };
  using HasListed = std::function<bool(const Asked&)>;

  /// The quorum that applies. A strong bucket is always read by majorities.
  QuorumSize quorum(const Layout& layout) const;
  bool has_pending() const;
  /// How the owners of the slot stand that `has_listed`, as `self` counts them.
  QuorumState state_of(const ClusterView& view, const NodeId& self, std::uint32_t slot,
                       const HasListed& has_listed) const;
  /// A quorum has listed each slot before this one, whichever of the asked members own it.
  std::uint32_t surely_listed_end(const ClusterView& view) const;

  ScanQuestion question;
  /// Where the page ends at the latest.
  std::uint32_t slot_end = 0;
  /// Enough owners have listed all slots before this one.
  std::uint32_t listed_end = 0;
  /// In the order of the members.
  std::vector<Asked> asked;
  /// As the client gave it.
  QuorumSize r = QuorumSize::bucket_default();
  /// Of a query: ScanOptions::patience has passed.
  bool has_waited = false;
};

}  // namespace dynakv
