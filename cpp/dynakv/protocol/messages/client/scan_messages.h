// The messages by which a client lists keys and buckets (ScanCoordinator).
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/index/index_entries.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/client/scan_question.h"
#include "dynakv/protocol/messages/envelope.h"
#include "dynakv/protocol/messages/repair/repair_parts.h"

namespace dynakv {

inline constexpr std::size_t kEntryBytesMax = kTermBytesMax + 1 + kKeyBytesMax;
/// Of a record's key in the store, or of a place behind one.
inline constexpr std::size_t kPlaceBytesMax =
    2 + 1 + kKeyspaceBytesMax + 8 + kStoredKeyBytesMax + 1;

static_assert(kEntryBytesMax <= kPlaceBytesMax);

/// A key, the name of a bucket, or an entry of an index.
struct ListedName {
  Bytes name;

  auto operator<=>(const ListedName&) const = default;
};

struct ScanRequest {
  ScanQuestion question;
  Duration time_left;
  /// How many owners must list each slot.
  QuorumSize r = QuorumSize::bucket_default();
};

struct ScanReply {
  /// Keys in order, each once. A bucket may come again with a later page.
  std::vector<ListedName> names;
  /// Where the next page begins; empty: nothing is left. A page without names need not be the last.
  Bytes next;
  /// See ScanQuestion::omits_plain.
  std::uint32_t omitted_count = 0;
};

/// Coordinator to an owner: what do you have of this, before the slot `slot_end`?
struct ReplicaScan {
  LayoutStamp layout;
  ScanQuestion question;
  std::uint16_t slot_end = 0;
};

struct ReplicaScanPage {
  /// What shows a value. Keys are in order.
  std::vector<ListedName> names;
  /// Everything before this place was looked at. Of a query: the last entry, if more may follow.
  Bytes next;
  /// Of these slots, those in which the sender lacks something, so that its word does not count.
  std::vector<SlotRange> incomplete;
  /// With `omits_plain`, a hash of each name's object; 0 unless it shows exactly one value.
  std::vector<std::uint64_t> marks;
};

}  // namespace dynakv
