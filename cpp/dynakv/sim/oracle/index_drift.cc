#include "dynakv/sim/oracle/index_drift.h"

#include <set>

#include "dynakv/protocol/storage/index_table.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Adds the store keys of the entries that the objects have. Returns one that is missing.
Bytes add_due_entries(const SimDisk& disk, const IndexExtractor& extractor, BytesView bucket,
                      std::uint64_t id, std::set<Bytes>& due) {
  const MemoryStore::Records& state = disk.written().written(Space::node_state);
  const MemoryStore::Records& objects = disk.written().written(Space::objects);
  const auto record = state.find(index_key(kIndexRecordPrefix, id));
  const SlotSet unbuilt =
      record == state.end() ? SlotSet().set() : decode_index_record(record->second).value();
  for (const auto& [key, object] : objects) {
    const auto parts = parse_object_key(key);
    if (!parts || parts->bucket != bucket) continue;
    const auto entries = extractor.entries_of(parts->key, object);
    for (const Bytes& entry : entries.value().front()) {
      const Bytes& stored = *due.insert(index_key(kEntryPrefix, id) + entry).first;
      if (!objects.contains(stored) && !unbuilt[to_number(parts->slot)]) return stored;
    }
  }
  return {};
}

}  // namespace

std::string index_drift(const SimDisk& disk, JsonParser parse, bool may_have_leftovers) {
  const MemoryStore::Records& state = disk.written().written(Space::node_state);
  const auto encoded = state.find(Bytes(kLayoutKey));
  const auto clearing = state.lower_bound(Bytes(kClearingPrefix));
  if (encoded == state.end() ||
      (clearing != state.end() && clearing->first.starts_with(kClearingPrefix))) {
    return {};
  }
  const Layout layout = decode_layout(encoded->second).value();
  std::set<Bytes> due;
  std::set<std::uint64_t> listed;
  for (const auto& [bucket, indexes] : layout.indexes) {
    for (const auto& [id, name] : indexes) {
      listed.insert(id);
      IndexExtractor extractor(parse);
      extractor.add(parse_index(name).value());
      const Bytes missing = add_due_entries(disk, extractor, bucket, id, due);
      if (!missing.empty()) return "lacks the entry " + printable(missing);
    }
  }
  for (const auto& [key, value] : disk.written().written(Space::objects)) {
    const auto id = index_behind(kEntryPrefix, key);
    if (!id || may_have_leftovers || due.contains(key)) continue;
    const bool is_being_erased =
        !listed.contains(*id) && state.contains(index_key(kIndexRecordPrefix, *id));
    if (!is_being_erased) return "has the stray entry " + printable(key);
  }
  return {};
}

}  // namespace dynakv
