// Keeps disk space for the WAL, whatever else fills the file system.
//
// RocksDB cannot continue after a failed write to its WAL, so the blocks of each write are
// allocated before it. If they cannot be, the ballast is given up.
//
// RocksDB may begin a new WAL file for any write. The *spare*, a file without a name, therefore
// holds the write's space a second time, and releases it to the new file.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "dynakv/adapters/rocksdb/space/rocksdb_ballast.h"
#include "dynakv/adapters/rocksdb/space/rocksdb_space.h"

namespace dynakv {

class RocksDbLogSpace {
 public:
  /// REQUIRES: the arguments outlive it.
  RocksDbLogSpace(RocksDbPlatform& platform, const RocksDbSpace& space, RocksDbBallast& ballast,
                  const RocksDbOptions& options)
      : platform_(platform), space_(space), ballast_(ballast), options_(options) {}

  /// Creates the WAL file that RocksDB writes to from now on, by calling `create`.
  template <typename Create>
  auto begin_file(const std::string& path, Create create) {
    const std::lock_guard lock(mutex_);
    // The new file may need its inode too.
    spare_ = {};
    auto status = create();
    if (status.ok()) take_over(path);
    return status;
  }

  /// Allocates the blocks for a write batch. False: the disk has no space for it.
  bool allocate(std::uint64_t batch_bytes);

 private:
  struct File {
    /// Null if there is none.
    std::unique_ptr<Allocation> allocation;
    /// Behind its end, and not yet promised to a batch.
    std::uint64_t allocated_bytes = 0;
  };

  std::uint64_t small_step_bytes() const;
  void take_over(const std::string& path);
  /// Ensures that `bytes` are allocated. False: the disk has no space for them.
  bool extend(File& file, std::uint64_t bytes, std::uint64_t ahead_bytes);

  RocksDbPlatform& platform_;
  const RocksDbSpace& space_;
  RocksDbBallast& ballast_;
  const RocksDbOptions& options_;
  std::mutex mutex_;
  /// The newest WAL file.
  File log_;
  File spare_;
  /// Of the last batch, for which RocksDB may begin a new file.
  std::uint64_t promised_bytes_ = 0;
};

}  // namespace dynakv
