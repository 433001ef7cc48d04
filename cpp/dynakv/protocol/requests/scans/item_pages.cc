#include "dynakv/protocol/requests/scans/item_pages.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/requests/scans/scan_replica.h"

namespace dynakv {
namespace {

Status join_item(Bytes& encoded, BytesView other, ObjectKind kind) {
  if (encoded == other) return {};
  auto object = decode_object(encoded);
  const auto more = decode_object(other);
  if (!object) return fail(object.error());
  if (!more) return fail(more.error());
  join_as(kind, *object, *more);
  encoded = encode_object(*object);
  return {};
}

}  // namespace

Hash128 digest_of_page(const ReplicaItemPage& page) {
  Hash128 digest{1, page.is_last ? 1U : 0U};
  for (const auto& [sort_key, object] : page.items) {
    const std::uint64_t key = hash64(sort_key);
    const Hash128 state = hash128(object);
    digest = {hash64_of_pair(digest.high ^ key, state.high),
              hash64_of_pair(digest.low ^ key, state.low)};
  }
  return digest;
}

bool is_page_of(const ItemRange& range, const ReplicaItemPage& page) {
  BytesView previous;
  for (const EncodedItem& item : page.items) {
    const BytesView key = item.sort_key;
    const bool is_inside =
        !key.empty() && key >= range.start && (range.stop.empty() || key < range.stop);
    if (!is_inside || (!previous.empty() && !range.is_before(previous, key))) return false;
    previous = key;
  }
  return page.is_last || !page.items.empty();
}

BytesView common_end(const ItemRange& range, ItemPages pages) {
  BytesView end;
  for (const ReplicaItemPage* page : pages) {
    if (page->is_last && canary(Canary::range_passes_short_page)) return {};
    if (page->is_last) continue;
    const BytesView own = page->items.back().sort_key;
    if (end.empty() || range.is_before(own, end) != canary(Canary::range_passes_short_page)) {
      end = own;
    }
  }
  return end;
}

Result<std::vector<EncodedItem>> join_pages(const ItemRange& range, ItemPages pages,
                                            ObjectKind kind) {
  std::vector<EncodedItem> joined;
  for (const ReplicaItemPage* page : pages) {
    std::vector<EncodedItem> earlier = std::exchange(joined, {});
    joined.reserve(std::max(earlier.size(), page->items.size()));
    auto next = earlier.begin();
    for (const EncodedItem& item : page->items) {
      while (next != earlier.end() && range.is_before(next->sort_key, item.sort_key)) {
        joined.push_back(std::move(*next++));
      }
      const bool is_in_both = next != earlier.end() && next->sort_key == item.sort_key;
      joined.push_back(item);
      if (!is_in_both) continue;
      const Status good = join_item(joined.back().object, (next++)->object, kind);
      if (!good) return fail(good.error());
    }
    std::move(next, earlier.end(), std::back_inserter(joined));
  }
  return joined;
}

std::vector<const EncodedItem*> stale_items(const ItemRange& range, const ReplicaItemPage& page,
                                            const std::vector<EncodedItem>& joined) {
  std::vector<const EncodedItem*> stale;
  auto own = page.items.begin();
  for (const EncodedItem& item : joined) {
    if (own == page.items.end() && !page.is_last) break;
    const bool is_held = own != page.items.end() && !range.is_before(item.sort_key, own->sort_key);
    if (!is_held || own->object != item.object) stale.push_back(&item);
    if (is_held) ++own;
  }
  return stale;
}

Result<Bytes> visible_object(Bytes encoded, ObjectKind kind, WallTime wall) {
  const auto outline = decode_outline(encoded);
  if (!outline) return fail(outline.error());
  if (outline->hides_something() || outline->kind != kind) {
    auto object = decode_object(encoded);
    if (!object) return fail(object.error());
    Object shown = as_kind(kind, std::move(*object));
    shown.expire(wall);
    encoded = encode_object(shown);
  }
  const auto is_live = shows_value(encoded, wall);
  if (!is_live) return fail(is_live.error());
  if (!*is_live) encoded.clear();
  return encoded;
}

}  // namespace dynakv
