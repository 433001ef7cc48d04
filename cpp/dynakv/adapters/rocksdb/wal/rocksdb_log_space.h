// Keeps disk space for the WAL, whatever else fills the file system.
//
// RocksDB cannot continue after a failed write to its WAL, so the blocks of each write are
// allocated before it. If they cannot be, the *ballast* is given up: a file that only occupies
// space. It is also given up at each start, when RocksDB writes the WAL's contents to a table.
//
// RocksDB may begin a new WAL file for any write. The *spare*, a file without a name, therefore
// holds the write's space a second time, and releases it to the new file.
//
// On a file system without fallocate(), this class does nothing.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <mutex>
#include <set>
#include <string>

namespace dynakv {

class RocksDbLogSpace {
 public:
  explicit RocksDbLogSpace(const std::string& directory);
  ~RocksDbLogSpace();
  RocksDbLogSpace(const RocksDbLogSpace&) = delete;
  RocksDbLogSpace& operator=(const RocksDbLogSpace&) = delete;

  /// RocksDB has created this WAL file, and writes to it from now on.
  void note_created(const std::string& path);
  void note_deleted(const std::string& path);
  /// The size of all WAL files.
  std::uint64_t log_bytes() const;

  /// Allocates the blocks for a write batch. False: the disk has no space for it.
  bool allocate(std::uint64_t batch_bytes);

  std::uint64_t ballast_bytes() const;
  /// Best effort.
  void resize_ballast(std::uint64_t bytes) const;

 private:
  struct File {
    /// -1 if there is none.
    int descriptor = -1;
    /// Behind its end, and not yet promised to a batch.
    std::uint64_t allocated_bytes = 0;
  };

  /// Ensures that `bytes` are allocated. False: the disk has no space for them.
  bool extend(File& file, std::uint64_t bytes, std::uint64_t ahead_bytes) const;

  const std::string ballast_path_;
  mutable std::mutex mutex_;
  std::set<std::string> logs_;
  /// The newest WAL file.
  File log_;
  File spare_;
  /// Of the last batch, for which RocksDB may begin a new file.
  std::uint64_t promised_bytes_ = 0;
};

}  // namespace dynakv
