// Gives the files that RocksDB creates no wider permissions than their directory has.
//
// RocksDB creates files with mode 0644 and relies on the umask, which a node cannot change: it may
// run inside another program. The directory is what keeps others out; the modes of the files matter
// once they are copied or archived.
#pragma once

#include <rocksdb/env.h>

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"

namespace dynakv {

class RocksDbPrivateEnv final : public rocksdb::EnvWrapper {
 public:
  /// REQUIRES: the arguments outlive it.
  RocksDbPrivateEnv(rocksdb::Env& base, RocksDbPlatform& platform);

  const char* Name() const override { return "RocksDbPrivateEnv"; }

  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override;
  rocksdb::Status LockFile(const std::string& path, rocksdb::FileLock** lock) override;

 private:
  RocksDbPlatform& platform_;
};

}  // namespace dynakv
