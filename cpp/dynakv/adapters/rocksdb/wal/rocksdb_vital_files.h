// Guards the files without which a restart would lose acknowledged writes: the WAL, the manifest,
// and the directory that names them.
//
// Invariant 1: a failed sync of one of them is final, whatever its cause and whichever thread made
// it (I21). RocksDB would take a lack of space for temporary, and sync the file again.
// Invariant 2: check() fails once one of them has been removed or replaced. Writes to an open file
// would go on succeeding.
//
// Threads: any.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"
#include "dynakv/adapters/rocksdb/rocksdb_health.h"
#include "dynakv/adapters/rocksdb/wal/rocksdb_log_space.h"

namespace dynakv {

class RocksDbVitalFiles final : public rocksdb::EnvWrapper {
 public:
  /// The referents outlive this object.
  struct Dependencies {
    const std::string& directory;
    RocksDbPlatform& platform;
    RocksDbHealth& health;
    RocksDbLogSpace& log_space;
  };
  /// REQUIRES: the directory has its RocksDbMark.
  RocksDbVitalFiles(rocksdb::Env& base, const Dependencies& dependencies);

  const char* Name() const override { return "RocksDbVitalFiles"; }
  /// RocksDB deletes manifests through its Env, and WAL files through its FileSystem.
  rocksdb::Status DeleteFile(const std::string& path) override {
    return file_system_->DeleteFile(path, rocksdb::IOOptions(), nullptr);
  }

  /// Errors: storage.
  Status check() const;
  /// The size of all WAL files.
  std::uint64_t log_bytes() const;

 private:
  class FileSystem;
  class File;
  class Folder;

  /// Calls `sync` unless the store has failed.
  rocksdb::IOStatus guard_sync(const std::function<rocksdb::IOStatus()>& sync);
  std::set<std::string> names() const;
  std::string path_of(const std::string& name) const { return uses_.directory + "/" + name; }

  const Dependencies uses_;
  /// Identifies the directory. Nothing if the platform does not see it.
  const std::optional<RocksDbPlatform::File> mark_;
  mutable std::mutex mutex_;
  /// The WAL files and manifests that RocksDB has created and not deleted.
  std::set<std::string> names_;
};

}  // namespace dynakv
