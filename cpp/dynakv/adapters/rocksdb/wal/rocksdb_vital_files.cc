#include "dynakv/adapters/rocksdb/wal/rocksdb_vital_files.h"

#include <memory>
#include <string_view>
#include <utility>

#include "dynakv/adapters/rocksdb/wal/rocksdb_mark.h"

namespace dynakv {
namespace {

/// RocksDB spells a directory with varying numbers of slashes at its end.
std::string_view without_last_slashes(std::string_view path) {
  return path.substr(0, path.find_last_not_of('/') + 1);
}

/// The name of a WAL file or manifest in `directory`; otherwise empty. Checkpoints have such files
/// in other directories.
std::string vital_name(std::string_view path, std::string_view directory) {
  const std::size_t start = path.rfind('/') + 1;
  const std::string_view name = path.substr(start);
  const bool is_own =
      without_last_slashes(path.substr(0, start)) == without_last_slashes(directory);
  const bool is_vital = name.ends_with(".log") || name.starts_with("MANIFEST-");
  return std::string(is_own && is_vital ? name : "");
}

}  // namespace

class RocksDbVitalFiles::File final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  File(std::unique_ptr<rocksdb::FSWritableFile> file, RocksDbVitalFiles& owner)
      : FSWritableFileOwnerWrapper(std::move(file)), owner_(owner) {}

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                         rocksdb::IODebugContext* debug) override {
    return owner_.guard_sync([&] { return target()->Sync(options, debug); });
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    return owner_.guard_sync([&] { return target()->Fsync(options, debug); });
  }

 private:
  RocksDbVitalFiles& owner_;
};

class RocksDbVitalFiles::Folder final : public rocksdb::FSDirectoryWrapper {
 public:
  Folder(std::unique_ptr<rocksdb::FSDirectory> folder, RocksDbVitalFiles& owner)
      : FSDirectoryWrapper(std::move(folder)), owner_(owner) {}

  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    return FsyncWithDirOptions(options, debug, rocksdb::DirFsyncOptions());
  }
  rocksdb::IOStatus FsyncWithDirOptions(const rocksdb::IOOptions& options,
                                        rocksdb::IODebugContext* debug,
                                        const rocksdb::DirFsyncOptions& reason) override {
    return owner_.guard_sync(
        [&] { return FSDirectoryWrapper::FsyncWithDirOptions(options, debug, reason); });
  }

 private:
  RocksDbVitalFiles& owner_;
};

class RocksDbVitalFiles::FileSystem final : public rocksdb::FileSystemWrapper {
 public:
  FileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, RocksDbVitalFiles& owner)
      : FileSystemWrapper(base), owner_(owner) {}

  const char* Name() const override { return "VitalFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    const auto create = [&] { return target()->NewWritableFile(path, options, file, debug); };
    std::string name = vital_name(path, owner_.uses_.directory);
    rocksdb::IOStatus status =
        name.ends_with(".log") ? owner_.uses_.log_space.begin_file(path, create) : create();
    if (!status.ok() || name.empty()) return status;
    *file = std::make_unique<File>(std::move(*file), owner_);
    const std::lock_guard lock(owner_.mutex_);
    owner_.names_.insert(std::move(name));
    return status;
  }

  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* folder,
                                 rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewDirectory(path, options, folder, debug);
    if (status.ok() && without_last_slashes(path) == without_last_slashes(owner_.uses_.directory)) {
      *folder = std::make_unique<Folder>(std::move(*folder), owner_);
    }
    return status;
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    std::unique_lock lock(owner_.mutex_);
    owner_.names_.erase(vital_name(path, owner_.uses_.directory));
    lock.unlock();
    return target()->DeleteFile(path, options, debug);
  }

 private:
  RocksDbVitalFiles& owner_;
};

RocksDbVitalFiles::RocksDbVitalFiles(rocksdb::Env& base, const Dependencies& dependencies)
    : EnvWrapper(&base),
      uses_(dependencies),
      mark_(uses_.platform.file_at(path_of(RocksDbMark::kFileName))) {
  file_system_ = std::make_shared<FileSystem>(base.GetFileSystem(), *this);
  system_clock_ = base.GetSystemClock();
}

rocksdb::IOStatus RocksDbVitalFiles::guard_sync(const std::function<rocksdb::IOStatus()>& sync) {
  // The store syncs the manifest too, so the failure need not be one of these calls.
  if (const auto failure = uses_.health.failure())
    return rocksdb::IOStatus::IOError(failure->message);
  rocksdb::IOStatus status = sync();
  if (status.ok()) return status;
  uses_.health.note_failure({ErrorCode::storage, "cannot sync: " + status.ToString()});
  // Without the subcode for a lack of space, so that RocksDB stops too.
  return rocksdb::IOStatus::IOError(status.ToString());
}

std::set<std::string> RocksDbVitalFiles::names() const {
  const std::lock_guard lock(mutex_);
  return names_;
}

Status RocksDbVitalFiles::check() const {
  if (!mark_) return {};
  const auto lost = [this](const std::string& name) {
    return fail(ErrorCode::storage,
                path_of(name) +
                    " was removed, moved or replaced while the node ran, so a restart would lose "
                    "further writes; put the directory back, or let the node rejoin empty");
  };
  const auto mark = uses_.platform.file_at(path_of(RocksDbMark::kFileName));
  if (!mark || (mark->id != mark_->id && mark->id != 0 && mark_->id != 0)) {
    return lost(RocksDbMark::kFileName);
  }
  if (!uses_.platform.file_at(path_of("CURRENT"))) return lost("CURRENT");
  for (const std::string& name : names()) {
    // RocksDB may have deleted it meanwhile.
    if (!uses_.platform.file_at(path_of(name)) && names().contains(name)) return lost(name);
  }
  return {};
}

std::uint64_t RocksDbVitalFiles::log_bytes() const {
  std::uint64_t bytes = 0;
  for (const std::string& name : names()) {
    if (!name.ends_with(".log")) continue;
    bytes += uses_.platform.file_at(path_of(name)).value_or(RocksDbPlatform::File{}).bytes;
  }
  return bytes;
}

}  // namespace dynakv
