#include "dynakv/protocol/storage/space_rule.h"

#include <algorithm>

#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

bool adds_data(const KeyRef& key, ObjectKind kind, const Object& stored, const Object& incoming) {
  if (canary(Canary::full_disk_refuses_deletes)) return true;
  if (canary(Canary::replicas_ignore_reserve)) return false;
  if (kind == ObjectKind::strong || incoming.kind() == ObjectKind::strong) {
    // A collection's head holds the items of its last proposal.
    return stamp_in(incoming.context()) > stamp_in(stored.context()) &&
           (incoming.live_count() > 0 || is_collection_head(key.bucket, key.key));
  }
  Object joined = incoming;
  if (!stored.is_absent()) join_as(kind, joined, stored);
  return std::ranges::any_of(joined.siblings(), [&](const Sibling& sibling) {
    if (sibling.deleted ||
        std::ranges::binary_search(stored.siblings(), sibling.dot, {}, &Sibling::dot)) {
      return false;
    }
    if (!traits_of(joined.kind()).has_entries) return true;
    const auto entry = decode_entry(sibling.payload.value);
    return !entry || entry->type != DataType::none;
  });
}

Status check_space(const Store& store, bool is_adding, std::size_t bytes) {
  if (fits_on_disk(store, bytes) && (!is_adding || !is_full(store))) return {};
  sometimes(Sometimes::disk_full_refused);
  return fail(
      ErrorCode::disk_full,
      "the node's disk is nearly full; nothing was stored; delete data or free space on it");
}

}  // namespace dynakv
