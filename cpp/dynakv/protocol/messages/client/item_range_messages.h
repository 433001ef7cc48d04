// The messages of a range read of a collection (RangeCoordinator).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/short_list.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/item_key.h"
#include "dynakv/protocol/messages/client/explain.h"
#include "dynakv/protocol/messages/client/item_range.h"
#include "dynakv/protocol/messages/client/request_head.h"
#include "dynakv/protocol/messages/envelope.h"

namespace dynakv {

/// The bound just after a sort key is one byte longer than the key.
inline constexpr std::size_t kSortKeyBoundBytesMax = kSortKeyBytesMax + 1;

struct EncodedItem {
  Bytes sort_key;
  Bytes object;
};

struct ItemRangeReply {
  /// As in the request. The contexts of the items are bound to them.
  Bytes keyspace;
  Bytes collection;
  /// The live items, in the order of the read. A page without items need not be the last.
  std::vector<EncodedItem> items;
  /// For ItemRange::continue_at(); empty when the range is exhausted.
  Bytes next;
  /// The owners that counted towards R.
  ShortList<NodeId> answered;
  bool all_answered = false;
  ExplainRecord explain;
  /// Not on the wire: the layout under which the client asked (ReadOrigin).
  LayoutVersion asked_under{};
  /// See GetReply::time_ms.
  std::int64_t time_ms = 0;
};

/// Coordinator to owner. The envelope's key is the collection: an item_key() without a sort key.
struct ReplicaItemRange {
  Envelope envelope;
  ItemRange range;
  /// The digest of the coordinator's own page; zero if it has none.
  Hash128 known;
};

struct ReplicaItemPage {
  /// Every object from the beginning of the range up to the last one here, tombstones included.
  std::vector<EncodedItem> items;
  /// No object follows in the range. Otherwise there is at least one item.
  bool is_last = false;
  /// The page has the digest `known`, so its items were omitted.
  bool is_known = false;
  /// The replica may lack what it once acknowledged: it is merged but does not count (I15).
  bool is_incomplete = false;
  /// The epoch under which the items were read (ReapFence).
  std::uint64_t reap_epoch = 0;
};

/// Reads one page of a collection. The head names the item keyspace, and the collection as an
/// item_key() without a sort key. Only owners count towards R, whatever its mode.
struct ItemRangeRequest {
  RequestHead head;
  ItemRange range;
  QuorumSize r = QuorumSize::bucket_default();
  ReadRepair read_repair = ReadRepair::bucket_default;
};

}  // namespace dynakv
