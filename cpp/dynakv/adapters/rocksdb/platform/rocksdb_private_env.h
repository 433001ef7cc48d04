// Gives the files that RocksDB creates no wider permissions than their directory has.
//
// RocksDB creates files with mode 0644 and relies on the umask, which a node cannot change: it may
// run inside another program. The directory is what keeps others out; the modes of the files matter
// once they are copied or archived.
#pragma once

#include <rocksdb/env.h>

namespace dynakv {

class RocksDbPrivateEnv final : public rocksdb::EnvWrapper {
 public:
  /// REQUIRES: `base` works on the machine's real file system, and outlives this.
  explicit RocksDbPrivateEnv(rocksdb::Env& base);

  const char* Name() const override { return "RocksDbPrivateEnv"; }

  rocksdb::Status NewWritableFile(const std::string& path,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override;
  rocksdb::Status LockFile(const std::string& path, rocksdb::FileLock** lock) override;
};

}  // namespace dynakv
