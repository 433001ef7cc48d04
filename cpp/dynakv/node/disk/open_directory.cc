#include <utility>

#include "dynakv/adapters/rocksdb/rocksdb_reader.h"
#include "dynakv/adapters/rocksdb/rocksdb_store.h"
#include "dynakv/adapters/system/system_directories.h"
#include "dynakv/adapters/system/system_identity.h"
#include "dynakv/node/disk/opened_store.h"
#include "dynakv/node/disk/store_format.h"

namespace dynakv {

Result<OpenedStore> open_directory(const NodeOptions& options) {
  const auto evidence = system_evidence(options.data_dir);
  if (!evidence) return fail(evidence.error());
  RocksDbOptions store;
  store.directory = store_directory(options.data_dir);
  // RocksDB would create its directory world-readable, and would not sync the parent.
  if (const auto made = create_private_directory(store.directory); !made) return fail(made.error());
  if (const Status synced = sync_directory(options.data_dir); !synced) return fail(synced.error());
  if (options.accept_backup) {
    const Status adopted = RocksDbReader::adopt_checkpoint(store.directory);
    if (!adopted) return fail(adopted.error());
  }
  store.boot_id = evidence->boot_id;
  store.block_cache_bytes = options.block_cache_bytes;
  store.memtable_bytes = options.memtable_bytes;
  store.has_slot_memtable = options.has_slot_memtable;
  store.compaction_rate_max = options.compaction_rate_max;
  auto opened = RocksDbStore::open(std::move(store));
  if (!opened) return fail(opened.error());
  if (const Status ready = prepare_store_format(**opened, options); !ready) {
    return fail(ready.error());
  }
  return OpenedStore{std::move(*opened), *evidence};
}

}  // namespace dynakv
