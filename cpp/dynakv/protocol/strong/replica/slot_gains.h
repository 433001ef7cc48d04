// Which slots of a strong bucket a node must copy when it goes from one layout to another.
//
// Ordinary buckets copy everything if the node may have missed a move. That would make a strong
// slot permanently unavailable if two of its owners do it at once, so these rules are narrower.
// They rely on the fact that a move ends only when every remaining owner has taken part.
//
// A node cannot vouch for its slots if it missed the end of a move, or three layouts, before the
// removal of a dead member: it may have lost a slot in a move, and inherited it again. Together
// with the dead member, that can be a majority. Accepting the loss then loses nothing, since the
// node still has its data.
#pragma once

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/storage/incomplete_slots.h"

namespace dynakv::strong {

/// A layout with its ring. Both are null for a node that had no layout.
struct Placement {
  const Layout* layout = nullptr;
  const Ring* ring = nullptr;
};

struct SlotGains {
  /// The node is in either group of owners.
  SlotSet held;
  /// It may lack decided data, so it does not count until it has copied.
  SlotSet lacking;
  /// N shrinks. It still counts, but must copy before the other owners are released.
  SlotSet shrinking;
};

/// `bucket` is a listed name of `after`. `is_emptied`: see emptied_between().
SlotGains slot_gains(const Placement& before, const Placement& after, const NodeId& self,
                     BytesView bucket, bool is_emptied);

}  // namespace dynakv::strong
