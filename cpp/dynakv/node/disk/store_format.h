// The format of a data directory: older ones are migrated, newer ones refused.
// docs/reference/formats.md lists the formats.
#pragma once

#include "dynakv/base/result.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/storage/store.h"

namespace dynakv {

/// Refuses a node_state record that has a later version than this release can read. RocksDB has
/// verified the record's checksum, so an unknown version is not corruption.
/// Errors: version_mismatch.
Status check_record_version(BytesView key, BytesView record, const std::string& data_dir);

/// Brings a store that was just opened to the current format, and logs the progress.
/// Errors: version_mismatch (no record was changed), corruption, disk_full, storage.
Status prepare_store_format(DurableStore& store, const NodeOptions& options);

}  // namespace dynakv
