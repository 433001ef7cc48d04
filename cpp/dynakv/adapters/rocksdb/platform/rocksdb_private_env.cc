#include "dynakv/adapters/rocksdb/platform/rocksdb_private_env.h"

#include <rocksdb/file_system.h>
#include <sys/stat.h>

#include <filesystem>
#include <memory>
#include <string>

namespace dynakv {
namespace {

/// Best effort: some file systems have no permissions.
void restrict_file(const std::string& path) {
  struct stat file {};
  struct stat directory {};
  if (::stat(path.c_str(), &file) != 0 ||
      ::stat(std::filesystem::path(path).parent_path().c_str(), &directory) != 0) {
    return;
  }
  (void)::chmod(path.c_str(), file.st_mode & (S_IRWXU | (directory.st_mode & S_IRWXG)));
}

class PrivateFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "PrivateFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    if (status.ok()) restrict_file(path);
    return status;
  }
};

}  // namespace

RocksDbPrivateEnv::RocksDbPrivateEnv(rocksdb::Env& base) : EnvWrapper(&base) {
  file_system_ = std::make_shared<PrivateFileSystem>(base.GetFileSystem());
  system_clock_ = base.GetSystemClock();
}

rocksdb::Status RocksDbPrivateEnv::NewWritableFile(const std::string& path,
                                                   std::unique_ptr<rocksdb::WritableFile>* file,
                                                   const rocksdb::EnvOptions& options) {
  rocksdb::Status status = EnvWrapper::NewWritableFile(path, file, options);
  if (status.ok()) restrict_file(path);
  return status;
}

rocksdb::Status RocksDbPrivateEnv::LockFile(const std::string& path, rocksdb::FileLock** lock) {
  rocksdb::Status status = EnvWrapper::LockFile(path, lock);
  if (status.ok()) restrict_file(path);
  return status;
}

}  // namespace dynakv
