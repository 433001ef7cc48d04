#include "dynakv/adapters/rocksdb/space/rocksdb_space_env.h"

#include <rocksdb/file_system.h>

#include <string>
#include <utility>

namespace dynakv {
namespace {

class CompactionOutput final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CompactionOutput(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path,
                   RocksDbSpace& space)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), space_(space) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    if (space_.free_bytes() < space_.budget().floor_bytes() + data.size()) {
      return rocksdb::IOStatus::NoSpace("the remaining disk space is reserved for the WAL");
    }
    space_.add_transient(path_, data.size());
    return FSWritableFileOwnerWrapper::Append(data, options, debug);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo&,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

 private:
  const std::string path_;
  RocksDbSpace& space_;
};

class AccountedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  AccountedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, RocksDbSpace& space,
                      RocksDbBallast& ballast)
      : FileSystemWrapper(base), space_(space), ballast_(ballast) {}

  const char* Name() const override { return "AccountedFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    if (status.ok() && space_.is_transient(path)) {
      *file = std::make_unique<CompactionOutput>(std::move(*file), path, space_);
    }
    return status;
  }

  rocksdb::IOStatus LockFile(const std::string& path, const rocksdb::IOOptions& options,
                             rocksdb::FileLock** lock, rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::LockFile(path, options, lock, debug);
    if (status.ok()) ballast_.give_up();  // for the recovery that follows
    return status;
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::DeleteFile(path, options, debug);
    space_.forget_transient(path);
    return status;
  }

 private:
  RocksDbSpace& space_;
  RocksDbBallast& ballast_;
};

class TransientTableListener final : public rocksdb::EventListener {
 public:
  TransientTableListener(RocksDbPlatform& platform, RocksDbSpace& space)
      : platform_(platform), space_(space) {}

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override {
    if (info.reason == rocksdb::TableFileCreationReason::kCompaction) {
      space_.add_transient(info.file_path, 0);
    }
  }

  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) override {
    if (!info.status.ok()) return;
    for (const std::string& path : info.input_files) {
      // One that a snapshot shares frees nothing.
      const auto file = platform_.file_at(path);
      if (file && file->link_count == 1) space_.add_transient(path, file->bytes);
    }
    // A table that only changes its level is among both.
    for (const std::string& path : info.output_files) space_.forget_transient(path);
  }

 private:
  RocksDbPlatform& platform_;
  RocksDbSpace& space_;
};

}  // namespace

RocksDbSpaceEnv::RocksDbSpaceEnv(rocksdb::Env& base, RocksDbPlatform& platform, RocksDbSpace& space,
                                 RocksDbBallast& ballast)
    : EnvWrapper(&base), platform_(platform), space_(space) {
  file_system_ = std::make_shared<AccountedFileSystem>(base.GetFileSystem(), space, ballast);
  system_clock_ = base.GetSystemClock();
}

std::shared_ptr<rocksdb::EventListener> RocksDbSpaceEnv::listener() {
  return std::make_shared<TransientTableListener>(platform_, space_);
}

}  // namespace dynakv
