// The messages by which an owner fetches what it lost (Recovery).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/repair/repair_parts.h"

namespace dynakv {

/// What a node's Merkle trees say of a slot, of the objects that two nodes both own.
struct SlotDigest {
  std::uint16_t slot = 0;
  std::uint64_t digest = 0;
};

/// An owner that lost something asks another owner: which objects do you have in these slots?
struct RecoveryRequest {
  LayoutStamp layout;
  ObjectCursor from;
  /// In order; the cursor is in the first one.
  std::vector<SlotRange> slots;
  /// Only from slots in which you lack nothing yourself.
  bool only_whole = false;
  /// Leave out those of the slots in which you have just this.
  std::vector<SlotDigest> known;
};

struct RecoveryPage {
  std::vector<RecoveryRecord> records;
  /// Where the next page begins: behind the last slot when nothing is left.
  ObjectCursor next;
  /// Of the slots of this page, those in which the sender itself lacks something.
  std::vector<SlotRange> incomplete;
  /// Of the slots that end in this page.
  std::vector<ForgottenCell> forgotten;
};

}  // namespace dynakv
