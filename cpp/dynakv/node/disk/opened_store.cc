#include "dynakv/node/disk/opened_store.h"

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/protocol/identity/volatile_directory.h"

namespace dynakv {

Result<OpenedStore> open_store(const NodeOptions& options, Random& random) {
  if (options.storage == StorageKind::rocksdb) return open_directory(options);
  if (options.kept_store == nullptr) {
    // It has no past to prove, so any evidence will do.
    return OpenedStore{std::make_shared<MemoryStore>(), {random.bytes(16), Bytes(kVolatilePlace)}};
  }
  options.kept_store->drop_pending();
  // It cannot be copied, and does not outlive the machine's run.
  return OpenedStore{options.kept_store, {"this process", "its memory"}};
}

}  // namespace dynakv
