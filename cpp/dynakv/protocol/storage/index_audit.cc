#include "dynakv/protocol/storage/index_audit.h"

#include <utility>

#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {

Status IndexAudit::add_index(JsonParser parse, BytesView bucket, const BucketIndex& index,
                             BytesView record) {
  const auto unbuilt = decode_index_record(record);
  if (!unbuilt) return fail(unbuilt.error());
  Tally tally{{Bytes(bucket), index.name}, IndexExtractor(parse), *unbuilt, {}};
  tally.extractor.add(parse_index(index.name).value());
  tallies_.emplace(index.id, std::move(tally));
  return {};
}

Status IndexAudit::add_record(BytesView key, BytesView value) {
  if (const auto id = index_behind(kEntryPrefix, key)) {
    const auto at = tallies_.find(*id);
    if (at == tallies_.end()) return {};
    Tally& tally = at->second;
    const BytesView entry = key.substr(index_key(kEntryPrefix, *id).size());
    if (tally.unbuilt[to_number(KeyRef(tally.finding.bucket, key_of_entry(entry)).slot())]) {
      return {};
    }
    ++tally.finding.stored;
    tally.difference ^= hash128(entry);
    return {};
  }
  const auto parts = parse_object_key(key);
  for (auto& [id, tally] : tallies_) {
    if (!parts || parts->bucket != tally.finding.bucket || tally.unbuilt[to_number(parts->slot)]) {
      continue;
    }
    const auto entries = tally.extractor.entries_of(parts->key, value);
    if (!entries) return fail(entries.error());
    tally.finding.expected += entries->front().size();
    for (const Bytes& entry : entries->front()) tally.difference ^= hash128(entry);
  }
  return {};
}

std::vector<IndexAudit::Finding> IndexAudit::findings() const {
  std::vector<Finding> findings;
  for (const auto& [id, tally] : tallies_) {
    if (tally.difference != Hash128{}) findings.push_back(tally.finding);
  }
  return findings;
}

}  // namespace dynakv
