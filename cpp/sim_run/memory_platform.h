// The RocksDbPlatform of a simulated store: virtual time, the space of MemoryFiles, and background
// tasks that run on the caller's thread when it asks for that.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/adapters/rocksdb/platform/rocksdb_platform.h"
#include "sim_run/memory_files.h"

namespace dynakv {

class MemoryPlatform final : public RocksDbPlatform {
 public:
  static constexpr std::uint64_t kDiskBytes = std::uint64_t{1} << 40;
  /// Is given a run of a task, and whether that was woken. False: it has not run it.
  using Runner = std::function<bool(const std::function<void()>& run, bool was_woken)>;

  /// `can_allocate`: the file system has fallocate().
  MemoryPlatform(MemoryFiles& files, bool can_allocate)
      : files_(files), can_allocate_(can_allocate) {}

  /// What disk_of() reports, unless the files have less space.
  void set_free_bytes(std::uint64_t bytes) { free_bytes_ = bytes; }
  /// Runs each task that is due after this time has passed, once.
  void pass(Duration time, const Runner& runner);

  Instant now() const override { return now_; }
  std::unique_ptr<BackgroundTask> start(const char* name, Duration delay,
                                        BackgroundTask::Work work) override;
  std::optional<Disk> disk_of(const std::string& directory) override;
  std::optional<File> file_at(const std::string& path) override;
  void restrict_file(const std::string&) override {}
  std::unique_ptr<Allocation> allocation_of(const std::string& path) override;
  std::unique_ptr<Allocation> unnamed_allocation(const std::string& directory) override;
  bool occupy(const std::string& path, std::uint64_t bytes) override;

 private:
  class Task;

  MemoryFiles& files_;
  const bool can_allocate_;
  std::uint64_t free_bytes_ = kDiskBytes;
  Instant now_;
  std::vector<Task*> tasks_;
};

}  // namespace dynakv
