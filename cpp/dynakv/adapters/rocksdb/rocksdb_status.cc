#include "dynakv/adapters/rocksdb/rocksdb_status.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "dynakv/base/check.h"

namespace dynakv {
namespace {

bool mentions(const rocksdb::Status& status, const char* words) {
  return status.ToString().find(words) != std::string::npos;
}

/// RocksDB keeps only the text of most errors of the system.
bool is_system_error(const rocksdb::Status& status, int error) {
  return (status.IsIOError() || status.IsIncomplete()) &&
         status.ToString().ends_with(std::generic_category().message(error));
}

/// The process that holds the lock, 0 when that cannot be known.
/// REQUIRES: this process does not hold it, because closing any descriptor of a file gives up all
/// of a process's locks on it.
pid_t lock_holder(const std::string& lock_path) {
  const int file = ::open(lock_path.c_str(), O_RDWR | O_CLOEXEC);
  if (file < 0) return 0;
  struct flock lock {};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  const bool known = ::fcntl(file, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  ::close(file);
  return known ? lock.l_pid : 0;
}

Error in_use(const std::string& directory, pid_t holder) {
  std::string text = "the data directory " + directory + " is in use by another process";
  if (holder > 0) text += ", pid " + std::to_string(holder);
  return {ErrorCode::invalid_argument, text};
}

}  // namespace

bool is_no_space(const rocksdb::Status& status) {
  if (is_system_error(status, EDQUOT)) return true;
  // A write that was stalled behind the failed flush gets only the text of its error (11.8).
  if (status.IsIncomplete()) return mentions(status, "No space left on device");
  return status.IsNoSpace() ||
         (status.IsIOError() && status.subcode() == rocksdb::Status::kSpaceLimit);
}

bool is_media_error(const rocksdb::Status& status) {
  return is_system_error(status, EIO) || is_system_error(status, EBADMSG) ||
         is_system_error(status, EUCLEAN);
}

bool is_passing_open_error(const rocksdb::Status& status) {
  return status.IsInvalidArgument() && mentions(status, "Direct I/O is not supported");
}

Error error_of(const rocksdb::Status& status, const std::string& what) {
  DYNAKV_CHECK(!status.ok() && !status.IsNotFound());
  const std::string text = what + ": " + status.ToString();
  if (is_no_space(status)) return {ErrorCode::disk_full, text};
  if (status.IsCorruption()) return {ErrorCode::corruption, text};
  return {ErrorCode::storage, text};
}

Error newer_format_error(const std::string& directory, const std::string& evidence) {
  return {
      ErrorCode::version_mismatch,
      directory +
          " was written by a newer release of DynaKV, in a format that is too new for this one (" +
          evidence + "); open it with that release or a later one"};
}

Error open_error(const rocksdb::Status& status, const std::string& directory) {
  // RocksDB has no code of its own for a lock that is held.
  if (status.IsIOError() && mentions(status, "lock hold by current process")) {
    return {ErrorCode::invalid_argument, "the data directory " + directory +
                                             " is in use by this process, pid " +
                                             std::to_string(::getpid())};
  }
  if (status.IsIOError() && mentions(status, "While lock file")) {
    return in_use(directory, lock_holder(directory + "/LOCK"));
  }
  if (status.IsInvalidArgument() && mentions(status, "Column families not opened")) {
    return newer_format_error(directory, status.getState());
  }
  Error error = error_of(status, "cannot open " + directory);
  // A missing CURRENT is InvalidArgument, another missing file PathNotFound.
  if (status.IsInvalidArgument() || status.IsPathNotFound()) error.code = ErrorCode::corruption;
  if (error.code == ErrorCode::corruption) error.message += kRejoinRemedy;
  if (error.code == ErrorCode::disk_full) {
    error.message += "; free as much disk space as the *.log files there take, and start again";
  }
  return error;
}

}  // namespace dynakv
