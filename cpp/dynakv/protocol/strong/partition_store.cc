#include "dynakv/protocol/strong/partition_store.h"

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {
namespace {

constexpr std::size_t kLaggingCountMax = 4096;

Result<HeadRecord> decode_head_record(BytesView encoded) {
  auto record = decode_record(encoded);
  if (!record) return fail(record.error());
  auto head = decode_head(record->head);
  if (!head) return fail(head.error());
  return HeadRecord{record->stamp, std::move(*head), std::move(record->value)};
}

}  // namespace

PartitionStore::PartitionStore(const Dependencies& dependencies) : uses_(dependencies) {
  uses_.objects.set_strong_merge(
      [this](const KeyRef& key, BytesView encoded) { return merge(key, encoded); });
}

Error PartitionStore::lose(const KeyRef& key, Error error) {
  if (error.code == ErrorCode::corruption) {
    uses_.voter.lose(key.bucket, key.slot());
    uses_.objects.erase(key);
    reaped_head_.reset();
  }
  return error;
}

Result<Bytes> PartitionStore::load(const KeyRef& key) {
  auto encoded = uses_.objects.load_encoded(key);
  if (!encoded) return fail(lose(key, encoded.error()));
  return encoded;
}

Result<HeadRecord> PartitionStore::load_head(const KeyRef& head) {
  ObjectTable::Place place = uses_.objects.find(head);
  const auto encoded = uses_.objects.view(place);
  if (!encoded) return fail(lose(head, encoded.error()));
  auto record = decode_head_record(*encoded);
  if (!record) return fail(lose(head, record.error()));
  return record;
}

Result<ScanResult> PartitionStore::scan(const KeyRef& head, const NameRange& range,
                                        ScanLimit limit) {
  const Bytes prefix = object_key(head);
  const Bytes first = prefix + (range.first.empty() ? Bytes(1, '\0') : range.first);
  const Bytes last = range.last.empty() ? end_of_prefix(prefix) : prefix + range.last;
  if (first >= last) return ScanResult(limit);
  auto records = range.is_reversed ? uses_.store.scan_backward(first, last, limit)
                                   : uses_.store.scan(Space::objects, first, last, limit);
  if (!records) {
    if (records.error().code == ErrorCode::corruption) uses_.objects.note_damage(head.slot());
    return records;
  }
  for (auto& [key, record] : *records) key.erase(0, prefix.size());
  return records;
}

Status PartitionStore::merge(const KeyRef& key, BytesView encoded) {
  return is_collection_head(key.bucket, key.key) ? merge_head(key, encoded)
                                                 : store_if_newer(key, encoded);
}

Status PartitionStore::store_if_newer(const KeyRef& key, BytesView encoded) {
  const auto outline = decode_outline(encoded);
  if (!outline) return fail(outline.error());
  if (outline->kind != ObjectKind::strong) {
    return fail(ErrorCode::corruption, "a strong bucket was sent an object of another kind");
  }
  ObjectTable::Place place = uses_.objects.find(key);
  const auto own = uses_.objects.view(place);
  const auto stored = own ? decode_stamp(*own) : Result<Stamp>(fail(own.error()));
  if (!stored) {
    if (lose(key, stored.error()).code != ErrorCode::corruption) return fail(stored.error());
    uses_.objects.save(key, *outline, encoded);
  } else if (stamp_in(outline->context) > *stored) {
    uses_.objects.save(place, *outline, encoded);
  }
  return {};
}

Status PartitionStore::merge_head(const KeyRef& key, BytesView encoded) {
  reaped_head_.reset();
  const auto incoming = decode_head_record(encoded);
  if (!incoming) return fail(incoming.error());
  auto stored = load_head(key);
  if (!stored && stored.error().code == ErrorCode::corruption) stored = HeadRecord{};
  if (!stored) return fail(stored.error());
  const bool is_newer = incoming->stamp > stored->stamp;
  const Head& newer = is_newer ? incoming->head : stored->head;
  const Head& older = is_newer ? stored->head : incoming->head;
  if (newer.base == older.effects_id && !canary(StrongCanary::replaced_head_is_dropped)) {
    if (Status applied = apply(key, older); !applied) return applied;
  }
  if (!is_newer) return {};
  // An incomplete slot is being copied anyway.
  if (uses_.voter.is_complete(key.bucket, key.slot()) && !is_whole(key, newer.base)) {
    note_lagging(key);
  }
  return store_if_newer(key, encoded);
}

Status PartitionStore::learn(const KeyRef& head, Stamp decided) {
  const auto stored = load_head(head);
  if (!stored) return fail(stored.error());
  return stored->head.effects_id == decided ? apply(head, stored->head) : Status();
}

Status PartitionStore::apply(const KeyRef& key, const Head& head) {
  if (is_whole(key, head.effects_id)) return {};
  Bytes item(key.key);
  for (ByteReader in(head.effects); !in.at_end();) {
    item.resize(key.key.size());
    item.append(in.string());
    const BytesView record = in.string();
    if (!in.ok() || item.size() == key.key.size()) {
      return fail(ErrorCode::corruption, "the effects of a proposal are malformed");
    }
    const KeyRef name(key.bucket, item, {key.token, hash64(item), key.bucket_hash});
    if (Status stored = store_if_newer(name, record); !stored) return stored;
  }
  uses_.applied.note_effects(key, head.base, head.effects_id);
  return {};
}

bool PartitionStore::may_reap(const KeyRef& item, Stamp tombstone) {
  if (canary(StrongCanary::reaping_ignores_lag)) return true;
  const Location location = locate_record(item.bucket, item.key);
  const KeyRef head = location.partition.head();
  if (!reaped_head_ || reaped_head_->name != location.partition) {
    const auto stored = load_head(head);
    reaped_head_ = {location.partition, stored ? stored->stamp : 0, stored ? stored->head.base : 0};
  }
  const auto& [name, stamp, base] = *reaped_head_;
  if (stamp >= tombstone && is_whole(head, base)) return true;
  note_lagging(head);
  return false;
}

void PartitionStore::note_lagging(const KeyRef& head) {
  if (lagging_.size() < kLaggingCountMax) lagging_.insert({Bytes(head.bucket), Bytes(head.key)});
}

std::optional<PartitionName> PartitionStore::take_lagging() {
  if (lagging_.empty()) return std::nullopt;
  return std::move(lagging_.extract(lagging_.begin()).value());
}

}  // namespace dynakv::strong
