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
    if (space_.free_bytes() < space_.floor_bytes() + data.size()) {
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
                      RocksDbLogSpace& log_space)
      : FileSystemWrapper(base), space_(space), log_space_(log_space) {}

  const char* Name() const override { return "AccountedFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    if (!status.ok()) return status;
    if (is_own_log(path)) log_space_.note_created(path);
    if (space_.is_transient(path)) {
      *file = std::make_unique<CompactionOutput>(std::move(*file), path, space_);
    }
    return status;
  }

  rocksdb::IOStatus LockFile(const std::string& path, const rocksdb::IOOptions& options,
                             rocksdb::FileLock** lock, rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::LockFile(path, options, lock, debug);
    if (status.ok()) log_space_.resize_ballast(0);  // for the recovery that follows
    return status;
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::DeleteFile(path, options, debug);
    if (is_own_log(path)) log_space_.note_deleted(path);
    space_.forget_transient(path);
    return status;
  }

 private:
  /// A checkpoint copies WAL files, to a directory that it renames afterwards.
  static bool is_own_log(const std::string& path) {
    return path.ends_with(".log") && !path.substr(0, path.rfind('/')).ends_with(".tmp");
  }

  RocksDbSpace& space_;
  RocksDbLogSpace& log_space_;
};

class TransientTableListener final : public rocksdb::EventListener {
 public:
  TransientTableListener(rocksdb::Env& env, RocksDbSpace& space) : env_(env), space_(space) {}

  void OnTableFileCreationStarted(const rocksdb::TableFileCreationBriefInfo& info) override {
    if (info.reason == rocksdb::TableFileCreationReason::kCompaction) {
      space_.add_transient(info.file_path, 0);
    }
  }

  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) override {
    if (!info.status.ok()) return;
    for (const std::string& path : info.input_files) {
      std::uint64_t bytes = 0;
      if (env_.GetFileSize(path, &bytes).ok()) space_.add_transient(path, bytes);
    }
    // A table that only changes its level is among both.
    for (const std::string& path : info.output_files) space_.forget_transient(path);
  }

 private:
  rocksdb::Env& env_;
  RocksDbSpace& space_;
};

}  // namespace

RocksDbSpaceEnv::RocksDbSpaceEnv(rocksdb::Env& base, RocksDbSpace& space,
                                 RocksDbLogSpace& log_space)
    : EnvWrapper(&base), space_(space) {
  file_system_ = std::make_shared<AccountedFileSystem>(base.GetFileSystem(), space, log_space);
  system_clock_ = base.GetSystemClock();
}

std::shared_ptr<rocksdb::EventListener> RocksDbSpaceEnv::listener() {
  return std::make_shared<TransientTableListener>(*this, space_);
}

}  // namespace dynakv
