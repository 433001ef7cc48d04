// What a store needs of the operating system beyond RocksDB's Env: time, background tasks, free
// space and allocation. A node uses SystemPlatform; the simulator runs the same store on its own.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "dynakv/base/time.h"

namespace dynakv {

/// Repeats one piece of work. Its destructor waits for a run that is in progress.
class BackgroundTask {
 public:
  /// Returns the time until its next run.
  using Work = std::function<Duration(BackgroundTask&)>;

  virtual ~BackgroundTask() = default;
  /// The next run begins at once.
  virtual void wake() = 0;
  /// For the work: waits, and returns false at once if the task is to end.
  virtual bool rest(Duration interval) = 0;
};

/// The blocks behind the end of one file.
class Allocation {
 public:
  virtual ~Allocation() = default;
  /// Ensures that the file can grow by `bytes`. False only for lack of space.
  virtual bool extend(std::uint64_t bytes) = 0;
};

class RocksDbPlatform {
 public:
  struct Disk {
    std::uint64_t total_bytes = 0;
    /// What any process can use; 0 if the file system is out of inodes.
    std::uint64_t free_bytes = 0;
  };
  /// All zero if the system does not tell.
  struct File {
    std::uint64_t id = 0;
    std::uint64_t bytes = 0;
    std::uint64_t link_count = 0;
  };

  virtual ~RocksDbPlatform() = default;

  virtual Instant now() const = 0;
  /// The first run begins after `delay`. Throws std::system_error if no thread can be started.
  virtual std::unique_ptr<BackgroundTask> start(const char* name, Duration delay,
                                                BackgroundTask::Work work) = 0;

  /// Nothing if the file system does not report its size.
  virtual std::optional<Disk> disk_of(const std::string& directory) = 0;
  /// Nothing if it does not exist.
  virtual std::optional<File> file_at(const std::string& path) = 0;
  /// Gives a file no wider permissions than its directory has. Best effort.
  virtual void restrict_file(const std::string& path) = 0;

  /// Null if the file cannot be opened.
  virtual std::unique_ptr<Allocation> allocation_of(const std::string& path) = 0;
  /// Of a new file without a name, whose blocks are freed with it. Null if none can be made.
  virtual std::unique_ptr<Allocation> unnamed_allocation(const std::string& directory) = 0;
  /// Makes a file that only occupies `bytes`; 0 removes it, and so does a failure. False only for
  /// lack of space.
  virtual bool occupy(const std::string& path, std::uint64_t bytes) = 0;
};

}  // namespace dynakv
