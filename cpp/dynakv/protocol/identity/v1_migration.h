// Migrates a store from format 1, written by release 8691680, to the current format.
//
//   record         format 1                            after the migration
//   object         version 1 (domain/object/v1_format.h)      version 2
//   hint           version 1 object, wall-clock time   version 2 object, time 0 of the hint clock
//   identity       format 2, ends in a recovery flag   format 3, without the flag
//   incomplete     absent                              all slots, if that flag was set
//   tombstones/    absent                              the slots that the reaper must visit
//
// All other records of format 1 are still read as they are.
//
// Invariant 1: nothing is written until every record has been read and found convertible, so a
// corrupt store stays as the old release left it.
// Invariant 2: from the first change to the last, the identity record begins with the byte 0. No
// release serves such a store, and this one resumes the migration.
// Invariant 3: converting a record twice gives the same result, so resuming needs no cursor.
#pragma once

#include <cstdint>
#include <functional>

#include "dynakv/base/result.h"
#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// Whether this identity record belongs to a store in format 1, or to a partly migrated one.
bool is_v1_identity(BytesView record);

/// The record as Identity reads it. REQUIRES: is_v1_identity(). Errors: corruption.
Result<Bytes> upgrade_v1_identity(BytesView record);

/// Called after each batch with the number of objects and hints converted so far, and in total.
using MigrationProgress = std::function<void(std::uint64_t done, std::uint64_t total)>;

/// The result is durable when this returns. REQUIRES: is_v1_identity() of the store's identity
/// record, and no pending changes. Errors: corruption, disk_full, storage; the store must then be
/// closed, and the migration can be run again.
Status migrate_v1_store(DurableStore& store, const ReapOptions& reap,
                        const MigrationProgress& progress);

}  // namespace dynakv
