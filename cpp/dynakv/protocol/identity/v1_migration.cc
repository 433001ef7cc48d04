#include "dynakv/protocol/identity/v1_migration.h"

#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/v1_format.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/tombstone_slots.h"

namespace dynakv {
namespace {

constexpr char kV1IdentityFormat = 2;
constexpr char kMigratingIdentityFormat = 0;
constexpr char kMigratedIdentityFormat = 3;
/// One batch. It bounds the memory of a migration.
constexpr ScanLimit kMigrationBatch(1024, 4u << 20);

/// Accepts an object that an interrupted migration has converted already.
Result<Bytes> migrated_object(BytesView stored) {
  if (is_v1_object(stored)) return upgrade_v1_object(stored);
  if (const auto outline = decode_outline(stored); !outline) return fail(outline.error());
  return Bytes(stored);
}

/// Wall-clock times cannot be mapped to the hint clock, so the age of a hint restarts. It only
/// limits which further hints are accepted.
Result<Bytes> migrated_hint(BytesView stored) {
  ByteReader in(stored);
  Bytes hint(in.raw(4 * sizeof(std::uint64_t)));  // version, run, actor, counter
  in.fixed<std::uint64_t>();
  const BytesView object = in.string();
  if (!in.finished()) return fail(ErrorCode::corruption, "a stored hint is malformed");
  Result<Bytes> upgraded = object.empty() ? Bytes() : migrated_object(object);
  if (!upgraded) return upgraded;
  ByteWriter out(hint);
  out.fixed(std::uint64_t{0});
  out.string(*upgraded);
  return hint;
}

Result<Bytes> migrated_record(Space space, BytesView key, BytesView stored) {
  const bool is_hint = space == Space::hints;
  if (is_hint ? !parse_hint_key(key) : !parse_object_key(key)) {
    return fail(ErrorCode::corruption, "malformed key " + printable(key));
  }
  auto record = is_hint ? migrated_hint(stored) : migrated_object(stored);
  if (!record) return fail(record.error().code, printable(key) + ": " + record.error().message);
  return record;
}

class V1Migration {
 public:
  V1Migration(DurableStore& store, const ReapOptions& reap, const MigrationProgress& progress)
      : store_(store), tombstones_(store, reap), progress_(progress) {}

  Status run(Bytes identity) {
    const Result<Bytes> upgraded = upgrade_v1_identity(identity);
    if (!upgraded) return fail(upgraded.error());
    if (Status checked = for_each_batch(&V1Migration::check); !checked) return checked;

    identity.front() = kMigratingIdentityFormat;
    store_.put(Space::node_state, kIdentityKey, identity);
    if (Status marked = commit(); !marked) return marked;
    if (Status converted = for_each_batch(&V1Migration::convert); !converted) return converted;
    if (Status synced = store_.sync(); !synced) return synced;

    const bool was_recovering = identity.back() != 0;
    if (was_recovering) {
      IncompleteSlots incomplete(store_);
      incomplete.add_all();
      incomplete.save(0);
    }
    store_.put(Space::node_state, kIdentityKey, *upgraded);
    return commit();
  }

 private:
  using Batch = std::vector<ScanLimit::Record>;

  Status for_each_batch(Status (V1Migration::*handle)(Space, const Batch&)) {
    for (const Space space : {Space::objects, Space::hints}) {
      for (Bytes first;;) {
        const auto batch = store_.scan(space, first, {}, kMigrationBatch);
        if (!batch) return fail(batch.error());
        if (batch->empty()) break;
        if (Status handled = (this->*handle)(space, batch->records); !handled) return handled;
        first = batch->back().first + '\0';
      }
    }
    return {};
  }

  Status check(Space space, const Batch& batch) {
    for (const auto& [key, stored] : batch) {
      const auto record = migrated_record(space, key, stored);
      if (!record) return fail(record.error());
    }
    total_ += batch.size();
    return {};
  }

  Status convert(Space space, const Batch& batch) {
    for (const auto& [key, stored] : batch) {
      const auto record = migrated_record(space, key, stored);
      if (!record) return fail(record.error());
      if (*record == stored) continue;
      store_.put(space, key, *record);
      if (space == Space::objects) {
        const auto parts = parse_object_key(key);
        if (!parts) return fail(ErrorCode::corruption, "the key of a stored object is malformed");
        tombstones_.note(parts->slot, key, *decode_outline(*record));
      }
    }
    if (Status written = store_.write_step(); !written) return written;
    done_ += batch.size();
    progress_(done_, total_);
    return {};
  }

  Status commit() {
    if (Status written = store_.write_step(); !written) return written;
    return store_.sync();
  }

  DurableStore& store_;
  TombstoneSlots tombstones_;
  const MigrationProgress& progress_;
  std::uint64_t done_ = 0;
  std::uint64_t total_ = 0;
};

}  // namespace

bool is_v1_identity(BytesView record) {
  return record.starts_with(kV1IdentityFormat) || record.starts_with(kMigratingIdentityFormat);
}

Result<Bytes> upgrade_v1_identity(BytesView record) {
  constexpr std::size_t kWord = sizeof(std::uint64_t);
  ByteReader in(record);
  in.raw(1 + 2 * kWord);                    // format, node id
  for (int i = 0; i < 3; ++i) in.string();  // name, boot id, location of the directory
  in.raw(2 * kWord + 2);                    // incarnation, run, two flags
  in.raw(in.count(3 * kWord) * 3 * kWord);  // earlier runs
  in.raw(3 * kWord + 1);                    // directory id, forgotten_until, recovery flag
  if (!in.finished()) return fail(ErrorCode::corruption, "the node's identity record is malformed");
  return kMigratedIdentityFormat + Bytes(record.substr(1, record.size() - 2));
}

Status migrate_v1_store(DurableStore& store, const ReapOptions& reap,
                        const MigrationProgress& progress) {
  auto identity = store.get(Space::node_state, kIdentityKey);
  if (!identity) return fail(identity.error());
  Bytes record = std::move(*identity).value_or(Bytes());
  DYNAKV_CHECK(is_v1_identity(record) && !store.has_pending());
  return V1Migration(store, reap, progress).run(std::move(record));
}

}  // namespace dynakv
