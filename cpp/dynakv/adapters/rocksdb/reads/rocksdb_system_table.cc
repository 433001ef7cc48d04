#include "dynakv/adapters/rocksdb/reads/rocksdb_system_table.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace dynakv {

std::unique_ptr<RocksDbSystemTable> RocksDbSystemTable::open(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return nullptr;
  return std::unique_ptr<RocksDbSystemTable>(new RocksDbSystemTable(descriptor, path));
}

RocksDbSystemTable::~RocksDbSystemTable() { ::close(descriptor_); }

rocksdb::Status RocksDbSystemTable::Read(std::uint64_t offset, std::size_t bytes,
                                         rocksdb::Slice* result, char* scratch) const {
  *result = {};
  std::size_t done = 0;
  while (done < bytes) {
    const ssize_t more =
        ::pread(descriptor_, scratch + done, bytes - done, static_cast<off_t>(offset + done));
    if (more == 0) break;
    if (more > 0) {
      done += static_cast<std::size_t>(more);
    } else if (errno != EINTR) {
      return rocksdb::Status::IOError(path_, std::generic_category().message(errno));
    }
  }
  *result = {scratch, done};
  return rocksdb::Status::OK();
}

#ifdef __linux__

bool RocksDbSystemTable::read_at_once(std::uint64_t offset, std::size_t bytes,
                                      char* scratch) const {
  const iovec room{scratch, bytes};
  return ::preadv2(descriptor_, &room, 1, static_cast<off_t>(offset), RWF_NOWAIT) ==
         static_cast<ssize_t>(bytes);
}

rocksdb::Status RocksDbSystemTable::Prefetch(std::uint64_t offset, std::size_t bytes) {
  const bool has_begun = ::posix_fadvise(descriptor_, static_cast<off_t>(offset),
                                         static_cast<off_t>(bytes), POSIX_FADV_WILLNEED) == 0;
  return has_begun ? rocksdb::Status::OK() : rocksdb::Status::NotSupported();
}

void RocksDbSystemTable::Hint(AccessPattern pattern) {
  const int advice = pattern == RANDOM ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL;
  (void)::posix_fadvise(descriptor_, 0, 0, advice);
}

#else

bool RocksDbSystemTable::read_at_once(std::uint64_t, std::size_t, char*) const { return false; }

rocksdb::Status RocksDbSystemTable::Prefetch(std::uint64_t, std::size_t) {
  return rocksdb::Status::NotSupported();
}

void RocksDbSystemTable::Hint(AccessPattern) {}

#endif

}  // namespace dynakv
