#include "dynakv/node/disk/store_format.h"

#include <string>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/membership/membership.h"
#include "dynakv/node/support/log.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/identity/v1_migration.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// A kind of node_state record whose first byte holds its version.
struct VersionedRecord {
  const char* name;
  BytesView key_prefix;
  /// The other bits are flags.
  std::uint8_t version_mask;
  /// A record of this version or an earlier one that cannot be read is corrupt.
  std::uint8_t version_known;
  bool (*is_readable)(BytesView record);
};

constexpr VersionedRecord kVersionedRecords[] = {
    {"identity", kIdentityKey, 0xff, 4, [](BytesView r) { return !!name_in_identity(r); }},
    {"layout", kLayoutKey, 0x3f, 5, [](BytesView r) { return !!decode_layout(r); }},
    {"member", kMemberPrefix, 0xff, 3, [](BytesView r) { return !!decode_member_state(r); }},
};

Status check_record_versions(Store& store, const std::string& data_dir) {
  for (const VersionedRecord& kind : kVersionedRecords) {
    const auto records = store.scan(Space::node_state, kind.key_prefix,
                                    end_of_prefix(kind.key_prefix), kMemberCountMax);
    if (!records) return fail(records.error());
    for (const auto& [key, record] : *records) {
      if (Status known = check_record_version(key, record, data_dir); !known) return known;
    }
  }
  return {};
}

Status migrate_with_log(DurableStore& store, const NodeOptions& options) {
  const Log log(options.log_level, options.log_format, options.name);
  const std::string what = options.data_dir + " from format 1 to format 2";
  log.write(LogLevel::info, "migrating " + what);
  std::uint64_t tenths_logged = 0;
  const Status migrated = migrate_v1_store(
      store, options.protocol.reaping, [&](std::uint64_t done, std::uint64_t total) {
        if (done * 10 / total == tenths_logged) return;
        tenths_logged = done * 10 / total;
        log.write(LogLevel::info,
                  "migrated " + std::to_string(done) + " of " + std::to_string(total) + " records");
      });
  if (migrated) return {};
  const Error& error = migrated.error();
  const char* remedy = error.code == ErrorCode::corruption
                           ? "; move the directory away and let the node rejoin empty"
                           : "; remove the cause and start the node again to resume";
  return fail(error.code, "cannot migrate " + what + ": " + error.message + remedy);
}

}  // namespace

Status check_record_version(BytesView key, BytesView record, const std::string& data_dir) {
  for (const VersionedRecord& kind : kVersionedRecords) {
    if (!key.starts_with(kind.key_prefix) || record.empty()) continue;
    const int version = static_cast<std::uint8_t>(record.front()) & kind.version_mask;
    if (version <= kind.version_known || kind.is_readable(record)) continue;
    return fail(ErrorCode::version_mismatch,
                data_dir + " was written by a newer release of DynaKV: the format of its " +
                    kind.name + " record, " + std::to_string(version) +
                    ", is too new for this one; open it with that release or a later one");
  }
  return {};
}

Status prepare_store_format(DurableStore& store, const NodeOptions& options) {
  if (Status known = check_record_versions(store, options.data_dir); !known) return known;
  const auto identity = store.get(Space::node_state, kIdentityKey);
  if (!identity) return fail(identity.error());
  const std::optional<Bytes>& record = *identity;
  if (!record || !is_v1_identity(*record)) return {};
  return migrate_with_log(store, options);
}

}  // namespace dynakv
