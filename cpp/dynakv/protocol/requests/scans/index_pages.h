// The rules by which a ScanCoordinator makes one page of a query (docs/internals/indexes.md).
//
// Any member may have a matching entry, so all are asked. The page is ready once R owners that
// count have answered for every slot, and it ends at the first entry behind which one of them has
// more.
#pragma once

#include <map>
#include <optional>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/requests/scans/scan_flight.h"

namespace dynakv {

class IndexPages {
 public:
  IndexPages(const Identity& identity, const ClusterView& view)
      : identity_(identity), view_(view) {}

  /// Chooses whom to ask, and returns how many entries each of them lists.
  std::uint32_t choose_members(ScanFlight& flight);
  /// The page or the error; nothing while members may still answer.
  std::optional<Body> outcome_of(ScanFlight& flight);
  void forget_layout() { coverage_.clear(); }

 private:
  /// Whether the members that have listed are enough for every slot. Unless it `may_walk` the ring,
  /// which takes milliseconds, false may also mean that this is not known.
  bool covers_all_slots(const ScanFlight& flight, bool may_walk);
  ScanReply make_reply(ScanFlight& flight) const;
  ErrorReply make_refusal(const ScanFlight& flight) const;

  const Identity& identity_;
  const ClusterView& view_;
  /// The results of recent walks under this layout, by a hash of all that they depend on.
  std::map<Hash128, bool> coverage_;
};

}  // namespace dynakv
