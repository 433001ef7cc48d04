// Merges the pages that the owners of a collection return for one range. No I/O.
//
// Each owner ends its page at its own limits, so pages end at different keys. Beyond the end of a
// page nothing is known about that owner: it may hold the only tombstone of an item there, or the
// only value. A merged page therefore stops at the earliest end among the owners that count.
#pragma once

#include <span>
#include <vector>

#include "dynakv/base/result.h"
#include "dynakv/base/time.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/message_table.h"

namespace dynakv {

using ItemPages = std::span<const ReplicaItemPage* const>;

/// Equal for pages with the same items and the same end.
Hash128 digest_of_page(const ReplicaItemPage& page);

/// Whether the page is sorted, within the range, and makes progress.
bool is_page_of(const ItemRange& range, const ReplicaItemPage& page);

/// The last sort key that all pages cover; empty if they all reach the end of the range.
BytesView common_end(const ItemRange& range, ItemPages pages);

/// Every item of the pages, with the join of its objects. Errors: corruption.
Result<std::vector<EncodedItem>> join_pages(const ItemRange& range, ItemPages pages,
                                            ObjectKind kind);

/// The items of `joined` that the page covers but lacks, or has in another state.
std::vector<const EncodedItem*> stale_items(const ItemRange& range, const ReplicaItemPage& page,
                                            const std::vector<EncodedItem>& joined);

/// What a reader may see of the object, without expired values; empty if there is nothing to see.
/// Errors: corruption.
Result<Bytes> visible_object(Bytes encoded, ObjectKind kind, WallTime wall);

}  // namespace dynakv
