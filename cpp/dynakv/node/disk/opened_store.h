// Opens the store that a node's options ask for.
#pragma once

#include <memory>

#include "dynakv/base/random.h"
#include "dynakv/base/result.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv {

struct OpenedStore {
  std::shared_ptr<DurableStore> store;
  StartEvidence evidence;
};

/// Errors: invalid_argument (also if the build has no RocksDB), corruption, disk_full, storage,
/// version_mismatch.
Result<OpenedStore> open_store(const NodeOptions& options, Random& random);

/// The part of it that needs RocksDB.
Result<OpenedStore> open_directory(const NodeOptions& options);

}  // namespace dynakv
