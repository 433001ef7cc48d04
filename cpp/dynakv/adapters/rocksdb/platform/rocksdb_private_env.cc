#include "dynakv/adapters/rocksdb/platform/rocksdb_private_env.h"

#include <rocksdb/file_system.h>

#include <memory>
#include <string>

namespace dynakv {
namespace {

class PrivateFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  PrivateFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, RocksDbPlatform& platform)
      : FileSystemWrapper(base), platform_(platform) {}

  const char* Name() const override { return "PrivateFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    if (status.ok()) platform_.restrict_file(path);
    return status;
  }

 private:
  RocksDbPlatform& platform_;
};

}  // namespace

RocksDbPrivateEnv::RocksDbPrivateEnv(rocksdb::Env& base, RocksDbPlatform& platform)
    : EnvWrapper(&base), platform_(platform) {
  file_system_ = std::make_shared<PrivateFileSystem>(base.GetFileSystem(), platform);
  system_clock_ = base.GetSystemClock();
}

rocksdb::Status RocksDbPrivateEnv::NewWritableFile(const std::string& path,
                                                   std::unique_ptr<rocksdb::WritableFile>* file,
                                                   const rocksdb::EnvOptions& options) {
  rocksdb::Status status = EnvWrapper::NewWritableFile(path, file, options);
  if (status.ok()) platform_.restrict_file(path);
  return status;
}

rocksdb::Status RocksDbPrivateEnv::LockFile(const std::string& path, rocksdb::FileLock** lock) {
  rocksdb::Status status = EnvWrapper::LockFile(path, lock);
  if (status.ok()) platform_.restrict_file(path);
  return status;
}

}  // namespace dynakv
