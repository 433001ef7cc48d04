// What a build with -DDYNAKV_ROCKSDB=OFF has in place of open_directory.cc.
#include "dynakv/node/disk/opened_store.h"

#ifdef DYNAKV_WITHOUT_ROCKSDB

namespace dynakv {

Result<OpenedStore> open_directory(const NodeOptions& /*options*/) {
  return fail(ErrorCode::invalid_argument, "this build has no RocksDB; use storage in memory");
}

}  // namespace dynakv

#endif
