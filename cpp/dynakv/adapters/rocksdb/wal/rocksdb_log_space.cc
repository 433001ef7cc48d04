#include "dynakv/adapters/rocksdb/wal/rocksdb_log_space.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

namespace dynakv {
namespace {

constexpr std::uint64_t kAheadBytes = std::uint64_t{2} << 20;
constexpr std::uint64_t kSpareStepBytes = std::uint64_t{256} << 10;

/// With the headers that the WAL adds: 7 bytes for each record and for each block of 32 KiB.
std::uint64_t with_headers(std::uint64_t bytes) { return bytes + bytes / 1024 + 32; }

std::uint64_t size_of_file(const std::string& path) {
  struct stat file {};
  return ::stat(path.c_str(), &file) == 0 ? static_cast<std::uint64_t>(file.st_size) : 0;
}

/// False only for lack of space.
bool allocate_behind_end(int descriptor, std::uint64_t bytes) {
  struct stat file {};
  if (::fstat(descriptor, &file) != 0) return true;
  while (::fallocate(descriptor, FALLOC_FL_KEEP_SIZE, file.st_size, static_cast<off_t>(bytes)) !=
         0) {
    if (errno != EINTR) return errno != ENOSPC && errno != EDQUOT;
  }
  return true;
}

}  // namespace

RocksDbLogSpace::RocksDbLogSpace(const std::string& directory)
    : ballast_path_(directory + "/DYNAKV-BALLAST"),
      spare_{::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, S_IRUSR | S_IWUSR)} {}

RocksDbLogSpace::~RocksDbLogSpace() {
  for (const int descriptor : {log_.descriptor, spare_.descriptor}) {
    if (descriptor >= 0) ::close(descriptor);
  }
}

void RocksDbLogSpace::note_created(const std::string& path) {
  const std::lock_guard lock(mutex_);
  logs_.insert(path);
  if (log_.descriptor >= 0) ::close(log_.descriptor);
  log_ = {::open(path.c_str(), O_WRONLY | O_CLOEXEC)};
  if (::ftruncate(spare_.descriptor, 0) == 0) spare_.allocated_bytes = 0;
  if (extend(log_, promised_bytes_, kAheadBytes)) log_.allocated_bytes -= promised_bytes_;
}

void RocksDbLogSpace::note_deleted(const std::string& path) {
  const std::lock_guard lock(mutex_);
  // RocksDB spells the directory differently when it deletes a file.
  const std::string name = path.substr(path.rfind('/'));
  std::erase_if(logs_, [&name](const std::string& log) { return log.ends_with(name); });
}

std::uint64_t RocksDbLogSpace::log_bytes() const {
  std::unique_lock lock(mutex_);
  const std::set<std::string> logs = logs_;
  lock.unlock();
  std::uint64_t bytes = 0;
  for (const std::string& path : logs) bytes += size_of_file(path);
  return bytes;
}

bool RocksDbLogSpace::allocate(std::uint64_t batch_bytes) {
  const std::uint64_t bytes = with_headers(batch_bytes);
  const std::lock_guard lock(mutex_);
  if (!extend(spare_, bytes, kSpareStepBytes) || !extend(log_, bytes, kAheadBytes)) return false;
  log_.allocated_bytes -= bytes;
  promised_bytes_ = bytes;
  return true;
}

bool RocksDbLogSpace::extend(File& file, std::uint64_t bytes, std::uint64_t ahead_bytes) const {
  const auto try_to_allocate = [&file](std::uint64_t wanted) {
    const bool is_allocated = file.descriptor < 0 || allocate_behind_end(file.descriptor, wanted);
    if (is_allocated) file.allocated_bytes = wanted;
    return is_allocated;
  };
  if (file.allocated_bytes >= bytes || try_to_allocate(bytes + ahead_bytes)) return true;
  resize_ballast(0);
  return try_to_allocate(bytes + 1);
}

std::uint64_t RocksDbLogSpace::ballast_bytes() const { return size_of_file(ballast_path_); }

void RocksDbLogSpace::resize_ballast(std::uint64_t bytes) const {
  if (bytes == 0) return static_cast<void>(::unlink(ballast_path_.c_str()));
  const int file = ::open(ballast_path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (file < 0) return;
  const auto size = static_cast<off_t>(bytes);
  const bool is_resized = ::fallocate(file, 0, 0, size) == 0 && ::ftruncate(file, size) == 0;
  ::close(file);
  if (!is_resized) ::unlink(ballast_path_.c_str());
}

}  // namespace dynakv
