// Reports RocksDB's files to the account of disk space, and fails a compaction before it takes the
// space that the WAL and flushes need.
//
// RocksDB's SstFileManager cannot do that. It judges a compaction by the size of its inputs, so it
// would refuse exactly those that free the most.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <memory>

#include "dynakv/adapters/rocksdb/space/rocksdb_ballast.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_space.h"

namespace dynakv {

class RocksDbSpaceEnv final : public rocksdb::EnvWrapper {
 public:
  /// REQUIRES: the arguments outlive it, and the database has listener().
  RocksDbSpaceEnv(rocksdb::Env& base, RocksDbPlatform& platform, RocksDbSpace& space,
                  RocksDbBallast& ballast);

  const char* Name() const override { return "RocksDbSpaceEnv"; }
  std::shared_ptr<rocksdb::EventListener> listener();

 private:
  RocksDbPlatform& platform_;
  RocksDbSpace& space_;
};

}  // namespace dynakv
