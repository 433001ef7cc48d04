#include "dynakv/protocol/strong/execution/garbage.h"

#include <algorithm>
#include <vector>

#include "dynakv/domain/strong/container_header.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv::strong {
namespace {

/// Returns whether nothing is left of the marker's container.
bool collect_container(Draft& draft, const Bytes& marker, std::size_t record_count,
                       std::size_t read_max) {
  const Bytes content(plain_bytes(draft.get(marker)));
  if (content.empty()) return true;
  ByteReader in(content);
  const BytesView id = in.string();
  const Bytes prefix = Bytes(1, kElementTag).append(id);
  std::vector<Bytes> names;
  const Bytes next = draft.scan({prefix + Bytes(in.raw(in.left())), end_of_prefix(prefix)},
                                record_count, [&](BytesView name, const Value&) {
                                  names.emplace_back(name);
                                  return draft.read_bytes() < read_max;
                                });
  for (const Bytes& name : names) draft.put(name, Object(ObjectKind::crdt));
  draft.put(marker, next.empty() ? Object(ObjectKind::crdt)
                                 : marker_entries(id, next.substr(prefix.size()), draft.wall()));
  sometimes(StrongSometimes::garbage_took_proposals, !next.empty());
  return next.empty();
}

}  // namespace

Bytes marker_name(std::uint64_t number) { return kGarbageTag + sortable(number); }

Object marker_entries(BytesView id, BytesView next, WallTime wall) {
  Bytes content;
  ByteWriter(content).string(id);
  return plain_entries(content.append(next), {}, wall, 0);
}

void collect_garbage(Draft& draft) {
  const KeyState& keys = draft.head().keys;
  if (!keys.has_garbage()) return;
  const std::size_t written = std::min(draft.written_bytes(), kOperationEffectBytesMax);
  const std::size_t share = draft.options().collected_record_count +
                            std::min(draft.change_count(), kOperationChangesMax / 2);
  draft.begin_operation();
  draft.sweep(share);
  const std::size_t count_max = draft.record_count() + share;
  const std::size_t read_max = draft.read_bytes() + draft.options().collected_bytes + 2 * written;
  while (keys.garbage_first != keys.garbage_end && draft.record_count() < count_max &&
         draft.read_bytes() < read_max && !draft.failure()) {
    const Bytes marker = marker_name(keys.garbage_first);
    if (!collect_container(draft, marker, count_max - draft.record_count(), read_max)) break;
    ++draft.change_head().keys.garbage_first;
  }
}

}  // namespace dynakv::strong
