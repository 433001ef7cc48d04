#include "dynakv/adapters/rocksdb/wal/rocksdb_log_env.h"

#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace dynakv {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class LogFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  /// `ahead` is the same file. REQUIRES: `zeros` outlives it.
  LogFile(std::unique_ptr<rocksdb::FSWritableFile> file,
          std::unique_ptr<rocksdb::FSRandomRWFile> ahead, const std::string& zeros)
      : FSWritableFileOwnerWrapper(std::move(file)), ahead_(std::move(ahead)), zeros_(zeros) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    make_way_for(data.size());
    return FSWritableFileOwnerWrapper::Append(data, options, debug);
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* debug) override {
    make_way_for(data.size());
    return FSWritableFileOwnerWrapper::Append(data, options, verification, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    unsynced_ = 0;
    return FSWritableFileOwnerWrapper::Sync(options, debug);
  }

 private:
  void make_way_for(std::size_t bytes) {
    end_ += bytes;
    unsynced_ += bytes;
    if (end_ <= zeros_end_ || unsynced_ > zeros_.size() / 8 || ahead_ == nullptr) return;
    if (ahead_->Write(end_, zeros_, IOOptions(), nullptr).ok()) {
      zeros_end_ = end_ + zeros_.size();
    } else {
      ahead_.reset();  // the disk is full, or worse: the log itself meets that, and reports it
    }
  }

  std::unique_ptr<rocksdb::FSRandomRWFile> ahead_;
  const std::string& zeros_;
  /// Where the log ends, and where the zeros behind it do.
  std::uint64_t end_ = 0;
  std::uint64_t zeros_end_ = 0;
  /// About what the next sync writes: it may run on another thread.
  std::atomic<std::size_t> unsynced_{0};
};

class LogFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  LogFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, std::size_t zero_bytes)
      : FileSystemWrapper(base), zeros_(zero_bytes, '\0') {}

  const char* Name() const override { return "LogFileSystem"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = FileSystemWrapper::NewWritableFile(path, options, file, debug);
    if (!status.ok() || !path.ends_with(".log")) return status;
    std::unique_ptr<rocksdb::FSRandomRWFile> ahead;
    // A log without zeros is only slower.
    if (NewRandomRWFile(path, options, &ahead, debug).ok()) {
      *file = std::make_unique<LogFile>(std::move(*file), std::move(ahead), zeros_);
    }
    return status;
  }

 private:
  const std::string zeros_;
};

}  // namespace

RocksDbLogEnv::RocksDbLogEnv(rocksdb::Env& base, std::size_t zero_bytes) : EnvWrapper(&base) {
  file_system_ = std::make_shared<LogFileSystem>(base.GetFileSystem(), zero_bytes);
  system_clock_ = base.GetSystemClock();
}

}  // namespace dynakv
