// The RocksDbPlatform of a real node. On a file system without fallocate(), it allocates nothing.
#pragma once

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"

namespace dynakv {

class SystemPlatform : public RocksDbPlatform {
 public:
  /// A file system with fewer free inodes counts as full. A flush needs two, and a compaction one
  /// for each of its outputs.
  static constexpr std::uint64_t kFreeInodeCountMin = 32;

  Instant now() const override;
  std::unique_ptr<BackgroundTask> start(const char* name, Duration delay,
                                        BackgroundTask::Work work) override;
  std::optional<Disk> disk_of(const std::string& directory) override;
  std::optional<File> file_at(const std::string& path) override;
  void restrict_file(const std::string& path) override;
  std::unique_ptr<Allocation> allocation_of(const std::string& path) override;
  std::unique_ptr<Allocation> unnamed_allocation(const std::string& directory) override;
  bool occupy(const std::string& path, std::uint64_t bytes) override;
};

}  // namespace dynakv
