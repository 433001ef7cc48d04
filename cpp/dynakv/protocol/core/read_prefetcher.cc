#include "dynakv/protocol/core/read_prefetcher.h"

#include <optional>
#include <vector>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/repair/held_objects.h"
#include "dynakv/protocol/repair/recovery_source.h"
#include "dynakv/protocol/requests/reads/pending_read.h"
#include "dynakv/protocol/requests/scans/range_replica.h"
#include "dynakv/protocol/requests/scans/scan_replica.h"
#include "dynakv/protocol/requests/writes/write_event.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"
#include "dynakv/protocol/strong/catch_up/page_source.h"

namespace dynakv {
namespace {

/// The key of the object that the message reads or merges into.
std::optional<KeyRef> object_read_by(const Body& body) {
  const auto key_in = [](const auto& part) { return KeyRef(part.bucket, part.key); };
  switch (body.index()) {
    case kKindOf<GetRequest>:
      return key_in(get_as<GetRequest>(body).head);
    case kKindOf<WriteRequest>:
      if (get_as<WriteRequest>(body).kind == WriteKind::program) return std::nullopt;
      return key_in(get_as<WriteRequest>(body).head);
    case kKindOf<ReplicaGet>:
      return key_in(get_as<ReplicaGet>(body).envelope);
    case kKindOf<ReplicaPut>:
      return key_in(get_as<ReplicaPut>(body).envelope);
    case kKindOf<RelayedPut>:
      return key_in(get_as<RelayedPut>(body).envelope);
    default:
      return std::nullopt;
  }
}

/// Whether the message replaces an object without reading it, or asks only for its version.
bool needs_only_version(const Body& body, const KeyRef& key, const ObjectTable& objects) {
  if (!objects.has_version_of(key)) return false;
  if (const auto* get = get_if<ReplicaGet>(&body)) return get->digest_only;
  if (const auto* get = get_if<GetRequest>(&body)) return need_of(*get) == ReadNeed::version;
  if (const auto* write = get_if<WriteRequest>(&body)) {
    if (write->precondition != Precondition::none) return false;
    const auto version = objects.version_of(key);
    return version && (replaces_all(*write, write->context, *version) ||
                       removes_all(*write, write->context, *version));
  }
  const ReplicaPut* put = get_if<ReplicaPut>(&body);
  if (put == nullptr) put = get_if<RelayedPut>(&body);
  if (put == nullptr) return false;
  const auto incoming = decode_outline(put->object);
  return incoming && objects.replaces_version(key, *incoming);
}

}  // namespace

void ReadPrefetcher::prefetch_slot(const Body& body, Slot slot) const {
  view_.expect(slot);
  if (holds_alternative<WriteRequest>(body) || holds_alternative<ReplicaPut>(body)) {
    objects_.expect_change(slot);
  }
}

bool ReadPrefetcher::needs_object(const Message& message, Bytes& store_key) const {
  const auto key = object_read_by(message.body);
  if (!key) return false;
  prefetch_slot(message.body, key->slot());  // overlaps with the cache miss of the next lookup
  if (has_in_memory(*key, ReadNeed::values)) return false;
  if (needs_only_version(message.body, *key, objects_)) return false;
  write_object_key(*key, store_key);
  return true;
}

void ReadPrefetcher::prefetch(std::span<const Message> messages) {
  std::vector<KeyRef> keys;
  for (const Message& message : messages) {
    const auto key = object_read_by(message.body);
    if (!key) continue;
    prefetch_slot(message.body, key->slot());
    if (needs_only_version(message.body, *key, objects_)) continue;
    if (keys.empty()) keys.reserve(messages.size());
    keys.push_back(*key);
  }
  if (!keys.empty()) objects_.expect(keys);
}

void ReadPrefetcher::prefetch(const MultiGet& request) {
  std::vector<KeyRef> keys;
  keys.reserve(request.gets.size());
  for (const SingleGet& get : request.gets) keys.emplace_back(request.terms.head.bucket, get.key);
  objects_.expect(keys);
}

bool ReadPrefetcher::has_in_memory(const KeyRef& key, ReadNeed need) const {
  return objects_.recent(key, need) != nullptr;
}

Whereabouts ReadPrefetcher::look_for(const KeyRef& key, ReadNeed need) {
  view_.expect(key.slot());
  return objects_.look_for(key, need);
}

std::optional<ReadAhead> ReadPrefetcher::reads_of(Now now, const NodeId& from,
                                                  const Message& message) const {
  const auto* request = get_if<RecoveryRequest>(&message.body);
  if (request != nullptr) return recovery_.reads_of(now, from, *request);
  if (const auto* page = get_if<PartitionPageRequest>(&message.body)) return pages_.reads_of(*page);
  const auto* handover = get_if<HandoverRequest>(&message.body);
  if (handover != nullptr && !handover->objects.empty()) return reads_for_held(handover->objects);
  const auto* status = get_if<StatusRequest>(&message.body);
  if (status != nullptr && !status->wants_report && status->key.empty() &&
      !status->bucket.empty()) {
    if (objects_.census().has_objects_of(status->bucket).has_value()) return std::nullopt;
    return ReadAhead{
        [bucket = status->bucket](Scanner& store) { (void)has_objects_of(store, bucket); }};
  }
  if (holds_alternative<ItemRangeRequest>(message.body) ||
      holds_alternative<ReplicaItemRange>(message.body)) {
    return ranges_.reads_of(now, message);
  }
  return scans_.reads_of(now, message);
}

}  // namespace dynakv
