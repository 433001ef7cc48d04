#include "dynakv/protocol/core/read_prefetcher.h"

#include <optional>
#include <type_traits>
#include <vector>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/repair/recovery_source.h"
#include "dynakv/protocol/requests/range_replica.h"
#include "dynakv/protocol/requests/scan_replica.h"
#include "dynakv/protocol/requests/write_event.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

/// The key of the object that the message reads or merges into.
std::optional<KeyRef> object_read_by(const Body& body) {
  return std::visit(
      [](const auto& message) -> std::optional<KeyRef> {
        using M = std::decay_t<decltype(message)>;
        if constexpr (std::is_same_v<M, GetRequest> || std::is_same_v<M, WriteRequest>) {
          return KeyRef(message.head.bucket, message.head.key);
        } else if constexpr (std::is_same_v<M, ReplicaGet> || std::is_base_of_v<ReplicaPut, M>) {
          return KeyRef(message.envelope.bucket, message.envelope.key);
        } else {
          return std::nullopt;
        }
      },
      body);
}

/// Whether this is a put that replaces an object without reading it.
bool needs_only_version(const Body& body, const KeyRef& key, const ObjectTable& objects) {
  if (!objects.has_version_of(key)) return false;
  if (const auto* write = std::get_if<WriteRequest>(&body)) {
    if (write->precondition != Precondition::none) return false;
    const auto version = objects.version_of(key);
    return version && replaces_all(*write, write->context, *version);
  }
  const ReplicaPut* put = std::get_if<ReplicaPut>(&body);
  if (put == nullptr) put = std::get_if<RelayedPut>(&body);
  if (put == nullptr) return false;
  const auto incoming = decode_outline(put->object);
  return incoming && objects.replaces_version(key, *incoming);
}

}  // namespace

void ReadPrefetcher::prefetch_slot(const Body& body, Slot slot) const {
  view_.expect(slot);
  if (std::holds_alternative<WriteRequest>(body) || std::holds_alternative<ReplicaPut>(body)) {
    objects_.expect_change(slot);
  }
}

bool ReadPrefetcher::needs_object(const Message& message, Bytes& store_key) const {
  const auto key = object_read_by(message.body);
  if (!key) return false;
  prefetch_slot(message.body, key->slot());  // overlaps with the cache miss of the next lookup
  if (has_in_memory(*key)) return false;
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

bool ReadPrefetcher::has_in_memory(const KeyRef& key) const {
  return objects_.recent(key) != nullptr;
}

Whereabouts ReadPrefetcher::look_for(const KeyRef& key) {
  view_.expect(key.slot());
  return objects_.look_for(key);
}

std::optional<ReadAhead> ReadPrefetcher::reads_of(Now now, const NodeId& from,
                                                  const Message& message) const {
  const auto* request = std::get_if<RecoveryRequest>(&message.body);
  if (request != nullptr) return recovery_.reads_of(now, from, *request);
  const auto* status = std::get_if<StatusRequest>(&message.body);
  if (status != nullptr && !status->wants_report && status->key.empty() &&
      !status->bucket.empty()) {
    if (objects_.census().has_objects_of(status->bucket).has_value()) return std::nullopt;
    return ReadAhead{
        [bucket = status->bucket](Scanner& store) { (void)has_objects_of(store, bucket); }};
  }
  if (std::holds_alternative<ItemRangeRequest>(message.body) ||
      std::holds_alternative<ReplicaItemRange>(message.body)) {
    return ranges_.reads_of(now, message);
  }
  return scans_.reads_of(now, message);
}

}  // namespace dynakv
