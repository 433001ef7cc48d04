#include "dynakv/adapters/rocksdb/platform/system_platform.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <utility>

#include "dynakv/adapters/rocksdb/platform/background_thread.h"

namespace dynakv {
namespace {

constexpr mode_t kOwnerOnly = S_IRUSR | S_IWUSR;

bool is_lack_of_space(int error) { return error == ENOSPC || error == EDQUOT; }

/// Returns 0 or the error.
int allocate_blocks(int descriptor, int mode, off_t offset, std::uint64_t bytes) {
  while (::fallocate(descriptor, mode, offset, static_cast<off_t>(bytes)) != 0) {
    if (errno != EINTR) return errno;
  }
  return 0;
}

class SystemAllocation final : public Allocation {
 public:
  static std::unique_ptr<Allocation> open(const std::string& path, int flags) {
    const int descriptor = ::open(path.c_str(), flags | O_WRONLY | O_CLOEXEC, kOwnerOnly);
    return descriptor < 0 ? nullptr : std::make_unique<SystemAllocation>(descriptor);
  }

  explicit SystemAllocation(int descriptor) : descriptor_(descriptor) {}
  SystemAllocation(const SystemAllocation&) = delete;
  SystemAllocation& operator=(const SystemAllocation&) = delete;
  ~SystemAllocation() override { ::close(descriptor_); }

  bool extend(std::uint64_t bytes) override {
    struct stat file {};
    return ::fstat(descriptor_, &file) != 0 ||
           !is_lack_of_space(
               allocate_blocks(descriptor_, FALLOC_FL_KEEP_SIZE, file.st_size, bytes));
  }

 private:
  const int descriptor_;
};

}  // namespace

Instant SystemPlatform::now() const {
  return {std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count()};
}

std::unique_ptr<BackgroundTask> SystemPlatform::start(const char* name, Duration delay,
                                                      BackgroundTask::Work work) {
  return std::make_unique<BackgroundThread>(name, delay, std::move(work));
}

std::optional<RocksDbPlatform::Disk> SystemPlatform::disk_of(const std::string& directory) {
  struct statvfs found {};
  if (::statvfs(directory.c_str(), &found) != 0 || found.f_blocks == 0) return std::nullopt;
  // A file system without a fixed number of inodes reports none.
  const bool lacks_inodes = found.f_files != 0 && found.f_favail < kFreeInodeCountMin;
  const std::uint64_t block_bytes = found.f_frsize;
  // Not f_bfree, even for root: on btrfs that includes space which only metadata can use.
  return Disk{found.f_blocks * block_bytes, lacks_inodes ? 0 : found.f_bavail * block_bytes};
}

std::optional<RocksDbPlatform::File> SystemPlatform::file_at(const std::string& path) {
  struct stat file {};
  if (::stat(path.c_str(), &file) == 0) {
    return File{file.st_ino, static_cast<std::uint64_t>(file.st_size), file.st_nlink};
  }
  const bool is_missing = errno == ENOENT || errno == ENOTDIR || errno == ESTALE;
  return is_missing ? std::nullopt : std::optional(File{});
}

void SystemPlatform::restrict_file(const std::string& path) {
  struct stat file {};
  struct stat directory {};
  if (::stat(path.c_str(), &file) != 0 ||
      ::stat(std::filesystem::path(path).parent_path().c_str(), &directory) != 0) {
    return;
  }
  (void)::chmod(path.c_str(), file.st_mode & (S_IRWXU | (directory.st_mode & S_IRWXG)));
}

std::unique_ptr<Allocation> SystemPlatform::allocation_of(const std::string& path) {
  return SystemAllocation::open(path, 0);
}

std::unique_ptr<Allocation> SystemPlatform::unnamed_allocation(const std::string& directory) {
  return SystemAllocation::open(directory, O_TMPFILE);
}

bool SystemPlatform::occupy(const std::string& path, std::uint64_t bytes) {
  int error = 0;
  if (bytes != 0) {
    const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, kOwnerOnly);
    if (file < 0) return !is_lack_of_space(errno);
    error = allocate_blocks(file, 0, 0, bytes);
    if (error == 0 && ::ftruncate(file, static_cast<off_t>(bytes)) != 0) error = errno;
    ::close(file);
  }
  if (bytes == 0 || error != 0) ::unlink(path.c_str());
  return !is_lack_of_space(error);
}

}  // namespace dynakv
