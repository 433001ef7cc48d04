#include "dynakv/node/disk/stored_copies.h"

#include <utility>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/adapters/rocksdb/rocksdb_reader.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/v1_format.h"
#include "dynakv/node/disk/store_format.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/identity/v1_migration.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr std::size_t kStoredPageBytes = std::size_t{256} << 10;

std::optional<Hash128> digest_of_shown(Object object, WallTime wall) {
  object.expire(wall);
  if (object.live_count() == 0) return std::nullopt;
  if (is_causal(object.kind())) object.shorten_context();
  return hash128(encode_object(object));
}

}  // namespace

StoredCopies::StoredCopies(std::unique_ptr<RocksDbReader> reader, std::string name, Layout layout,
                           WallTime wall)
    : reader_(std::move(reader)), wall_(wall), name_(std::move(name)), layout_(std::move(layout)) {}

StoredCopies::~StoredCopies() = default;

Result<std::unique_ptr<StoredCopies>> StoredCopies::open(const std::string& data_dir,
                                                         WallTime wall) {
  auto reader = RocksDbReader::open(store_directory(data_dir));
  if (!reader) return fail(reader.error());
  const auto identity = (*reader)->get(Space::node_state, kIdentityKey);
  if (!identity) return fail(identity.error());
  const auto encoded = (*reader)->get(Space::node_state, kLayoutKey);
  if (!encoded) return fail(encoded.error());
  if (!identity->has_value() || !encoded->has_value()) {
    return fail(ErrorCode::invalid_argument, "the node in " + data_dir + " never joined a cluster");
  }
  Status known = check_record_version(kIdentityKey, **identity, data_dir);
  if (known) known = check_record_version(kLayoutKey, **encoded, data_dir);
  if (!known) return fail(known.error());
  const auto current = is_v1_identity(**identity) ? upgrade_v1_identity(**identity) : **identity;
  if (!current) return fail(current.error());
  auto name = name_in_identity(*current);
  if (!name) return fail(name.error());
  auto layout = decode_layout(**encoded);
  if (!layout) return fail(layout.error());
  std::unique_ptr<StoredCopies> copies(
      new StoredCopies(std::move(*reader), std::move(*name), std::move(*layout), wall));
  if (const Status loaded = copies->load_clears(); !loaded) return fail(loaded.error());
  return copies;
}

Status StoredCopies::load_clears() {
  for (Bytes next(kClearingPrefix);;) {
    const auto records = reader_->scan(Space::node_state, next, 1, kStoredPageBytes);
    if (!records) return fail(records.error());
    if (records->empty() || !records->front().first.starts_with(kClearingPrefix)) return {};
    if (Status added = add_pending_clear(records->front(), clears_); !added) return added;
    next = records->front().first + '\0';
  }
}

Result<StoredCopy> StoredCopies::copy_of(const Bytes& place, Bytes object) const {
  const auto parsed = parse_object_key(place);
  if (!parsed) return fail(ErrorCode::corruption, "malformed key " + printable(place));
  if (is_v1_object(object)) {
    auto upgraded = upgrade_v1_object(object);
    if (!upgraded) return fail(upgraded.error());
    object = std::move(*upgraded);
  }
  auto decoded = decode_object(object);
  if (!decoded) return fail(decoded.error());
  return StoredCopy{place, Bytes(parsed->bucket), Bytes(parsed->key),
                    digest_of_shown(std::move(*decoded), wall_), std::move(object)};
}

Result<std::vector<StoredCopy>> StoredCopies::next(std::size_t count_max) {
  std::vector<StoredCopy> copies;
  while (copies.empty()) {
    if (next_.starts_with(kEntryPrefix) && audit_.empty()) break;
    auto records = reader_->scan(Space::objects, next_, count_max, kStoredPageBytes);
    if (!records) return fail(records.error());
    if (records->empty()) break;
    next_ = records->back().first + '\0';
    for (auto& [place, object] : *records) {
      const auto is_hidden = is_cleared(clears_, *reader_, Space::objects, place);
      if (!is_hidden) return fail(is_hidden.error());
      if (*is_hidden) continue;
      if (const Status added = audit_.add_record(place, object); !added) return fail(added.error());
      if (place.starts_with(kEntryPrefix)) continue;
      auto copy = copy_of(place, std::move(object));
      if (!copy) return fail(copy.error());
      copies.push_back(std::move(*copy));
    }
  }
  return copies;
}

Status StoredCopies::audit_indexes() {
  for (const auto& [bucket, indexes] : layout_.indexes) {
    for (const BucketIndex& index : indexes) {
      const auto record = reader_->get(Space::node_state, index_key(kIndexRecordPrefix, index.id));
      if (!record) return fail(record.error());
      if (!*record) continue;
      if (Status added = audit_.add_index(parse_json, bucket, index, **record); !added)
        return added;
    }
  }
  return {};
}

Result<std::vector<NodeId>> StoredCopies::hint_owners() {
  std::vector<NodeId> owners;
  Bytes first;
  do {
    const auto records = reader_->scan(Space::hints, first, 1, kStoredPageBytes);
    if (!records) return fail(records.error());
    if (records->empty()) break;
    const auto parsed = parse_hint_key(records->front().first);
    if (!parsed) return fail(ErrorCode::corruption, "a stored hint is malformed");
    owners.push_back(parsed->owner);
    first = end_of_hints(parsed->owner);
  } while (!first.empty());
  return owners;
}

Result<std::vector<StoredCopy>> StoredCopies::next_hints(const NodeId& owner,
                                                         std::size_t count_max) {
  Bytes& next = next_hint_.try_emplace(owner, hint_key(owner, {})).first->second;
  std::vector<StoredCopy> copies;
  while (copies.empty()) {
    const auto records = reader_->scan(Space::hints, next, count_max, kStoredPageBytes);
    if (!records) return fail(records.error());
    if (records->empty()) break;
    for (const auto& [store_key, hint] : *records) {
      const auto parsed = parse_hint_key(store_key);
      const auto object = object_of_hint(hint);
      if (!parsed || !object) return fail(ErrorCode::corruption, "a stored hint is malformed");
      if (parsed->owner != owner) return copies;
      next = store_key + '\0';
      // A delivered hint leaves a record that holds only its actor.
      if (object->empty()) continue;
      const auto is_hidden = is_cleared(clears_, *reader_, Space::hints, store_key);
      if (!is_hidden) return fail(is_hidden.error());
      if (*is_hidden) continue;
      auto copy = copy_of(object_key({parsed->bucket, parsed->key}), Bytes(*object));
      if (!copy) return fail(copy.error());
      copies.push_back(std::move(*copy));
    }
  }
  return copies;
}

Result<std::vector<SlotRange>> StoredCopies::incomplete_slots() {
  const auto record = reader_->get(Space::node_state, kIncompleteKey);
  if (!record) return fail(record.error());
  const Bytes encoded = record->value_or(Bytes());
  std::vector<SlotRange> ranges;
  ByteReader in(encoded);
  while (!in.at_end()) ranges.push_back({in.fixed<std::uint16_t>(), in.fixed<std::uint16_t>()});
  if (!in.ok()) return fail(ErrorCode::corruption, "the record of incomplete slots is malformed");
  return ranges;
}

}  // namespace dynakv
