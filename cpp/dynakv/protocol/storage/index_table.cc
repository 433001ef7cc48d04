#include "dynakv/protocol/storage/index_table.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/index/index_canary.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

Result<SlotSet> decode_index_record(BytesView record) {
  ByteReader in(record);
  const SlotSet unbuilt = read_slot_bits(in);
  if (!in.finished()) return fail(ErrorCode::corruption, "the record of an index is malformed");
  return unbuilt;
}

Status IndexTable::load() {
  const auto records = store_.scan(Space::node_state, kIndexRecordPrefix,
                                   end_of_prefix(kIndexRecordPrefix), SIZE_MAX);
  if (!records) return fail(records.error());
  for (const auto& [key, record] : *records) {
    const auto unbuilt = decode_index_record(record);
    if (!unbuilt) return fail(unbuilt.error());
    if (const auto id = index_behind(kIndexRecordPrefix, key)) loaded_[*id] = *unbuilt;
  }
  return {};
}

void IndexTable::save(std::uint64_t id) {
  Bytes record;
  ByteWriter(record).string(bits_of(indexes_.at(id).unbuilt));
  store_.put(Space::node_state, index_key(kIndexRecordPrefix, id), record);
}

void IndexTable::follow(const Layout& layout, const BucketCensus& census) {
  Indexes before = std::exchange(indexes_, {});
  buckets_.clear();
  for (const auto& [name, listed] : layout.indexes) {
    Bucket& bucket = buckets_.emplace(name, Bucket{IndexExtractor(parse_), {}}).first->second;
    for (const auto& [id, definition] : listed) {
      if (auto known = before.extract(id)) {
        indexes_.insert(std::move(known));
      } else {
        const auto stored = loaded_.extract(id);
        indexes_[id] = {name, parse_index(definition).value(),
                        stored ? stored.mapped() : census.slots_of(name)};
        if (!stored) save(id);
      }
      bucket.extractor.add(indexes_.at(id).definition);
      bucket.ids.push_back(id);
    }
  }
  for (const auto& [id, index] : before) dropped_.insert(id);
  for (const auto& [id, unbuilt] : std::exchange(loaded_, {})) dropped_.insert(id);
}

void IndexTable::change(const KeyRef& key, BytesView before, BytesView after) {
  const Bucket& bucket = buckets_.find(key.bucket)->second;
  const auto entries_of = [&](BytesView object) {
    auto entries = bucket.extractor.entries_of(key.key, object);
    return entries ? std::move(*entries) : std::vector<IndexExtractor::Entries>(bucket.ids.size());
  };
  const auto all_before = entries_of(before);
  const auto all_after = entries_of(after);
  for (std::size_t i = 0; i < bucket.ids.size(); ++i) {
    if (canary(IndexCanary::entries_wait_for_build) &&
        indexes_.at(bucket.ids[i]).unbuilt[to_number(key.slot())]) {
      continue;
    }
    const Bytes prefix = index_key(kEntryPrefix, bucket.ids[i]);
    for (const Bytes& entry : all_before[i]) {
      if (std::ranges::binary_search(all_after[i], entry)) continue;
      store_.erase(Space::objects, prefix + entry);
    }
    for (const Bytes& entry : all_after[i]) {
      if (std::ranges::binary_search(all_before[i], entry)) continue;
      store_.put(Space::objects, prefix + entry, {});
    }
  }
}

Result<std::size_t> IndexTable::build(std::uint64_t id, BytesView key, BytesView object) {
  const Bucket& bucket = buckets_.find(indexes_.at(id).bucket)->second;
  const auto all = bucket.extractor.entries_of(key, object);
  if (!all) return fail(all.error());
  const auto position = std::ranges::find(bucket.ids, id) - bucket.ids.begin();
  const IndexExtractor::Entries& entries = all->begin()[position];
  const Bytes prefix = index_key(kEntryPrefix, id);
  for (const Bytes& entry : entries) store_.put(Space::objects, prefix + entry, {});
  return entries.size();
}

void IndexTable::note_built(std::uint64_t id, const SlotSet& slots) {
  if (slots.none()) return;
  indexes_.at(id).unbuilt &= ~slots;
  save(id);
}

void IndexTable::note_erased(std::uint64_t id) {
  dropped_.erase(id);
  store_.erase(Space::node_state, index_key(kIndexRecordPrefix, id));
}

}  // namespace dynakv
