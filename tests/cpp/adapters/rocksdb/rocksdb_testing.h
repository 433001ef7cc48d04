// What the tests of RocksDbStore share: a temporary directory, a small store, and an environment
// whose disk fills up and fails on command.
#pragma once

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/adapters/rocksdb/platform/system_platform.h"
#include "dynakv/adapters/rocksdb/rocksdb_store.h"
#include "tests/cpp/support/temp_directory.h"

namespace dynakv {

/// Small memtables, so that flushes and compactions take part.
inline RocksDbOptions small_options(std::string directory) {
  RocksDbOptions options;
  options.directory = std::move(directory);
  options.boot_id = "boot 1";
  options.memtable_bytes = 256 << 10;
  options.block_cache_bytes = 1 << 20;
  options.reserve_bytes = 0;
  options.margin_bytes = 64 << 10;
  return options;
}

inline std::unique_ptr<RocksDbStore> open_or_die(const RocksDbOptions& options) {
  auto store = RocksDbStore::open(options);
  if (!store) {
    ADD_FAILURE() << store.error().message;
    return nullptr;
  }
  return std::move(*store);
}

inline Bytes read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

inline void write_file(const std::string& path, const Bytes& content) {
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  file.write(content.data(), static_cast<std::streamsize>(content.size()));
}

/// The paths of all files of `directory` with this beginning and end of their names, oldest first.
inline std::vector<std::string> find_files(const std::string& directory, const std::string& begin,
                                           const std::string& end) {
  std::vector<std::string> found;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    const std::string name = entry.path().filename().string();
    if (name.starts_with(begin) && name.ends_with(end)) found.push_back(entry.path().string());
  }
  std::sort(found.begin(), found.end());
  return found;
}

/// The newest of them; empty when there is none.
inline std::string find_file(const std::string& directory, const std::string& begin,
                             const std::string& end) {
  const std::vector<std::string> found = find_files(directory, begin, end);
  return found.empty() ? std::string() : found.back();
}

/// Faults of the disk, switched by a test while RocksDB's threads run.
struct DiskFaults {
  std::atomic<bool> sync_fails{false};       // of the log
  std::atomic<bool> log_is_full{false};      // appends to the log
  std::atomic<bool> tables_are_full{false};  // appends to table files
  std::atomic<bool> manifest_is_full{false};
  std::atomic<int> sync_count{0};
  std::function<void()> before_compaction_writes;
};

class FaultyFile final : public rocksdb::WritableFileWrapper {
 public:
  FaultyFile(std::unique_ptr<rocksdb::WritableFile> file, const std::string& name,
             DiskFaults& faults)
      : WritableFileWrapper(file.get()),
        file_(std::move(file)),
        is_log_(name.ends_with(".log")),
        is_table_(name.ends_with(".sst")),
        is_manifest_(name.find("MANIFEST-") != name.npos),
        faults_(faults) {}

  rocksdb::Status Append(const rocksdb::Slice& data) override {
    if (is_table_ && faults_.before_compaction_writes &&
        read_file("/proc/thread-self/comm") == "rocksdb:low\n")
      faults_.before_compaction_writes();
    const bool full = (is_log_ && faults_.log_is_full) || (is_table_ && faults_.tables_are_full) ||
                      (is_manifest_ && faults_.manifest_is_full);
    if (!full) return file_->Append(data);
    // Half of it arrives, as on a real disk.
    file_->Append(rocksdb::Slice(data.data(), data.size() / 2)).PermitUncheckedError();
    return rocksdb::Status::NoSpace("planted");
  }
  rocksdb::Status Append(const rocksdb::Slice& data,
                         const rocksdb::DataVerificationInfo&) override {
    return Append(data);
  }
  rocksdb::Status Sync() override {
    if (is_log_) ++faults_.sync_count;
    if (is_log_ && faults_.sync_fails) return rocksdb::Status::IOError("planted");
    return file_->Sync();
  }

 private:
  std::unique_ptr<rocksdb::WritableFile> file_;
  const bool is_log_;
  const bool is_table_;
  bool is_manifest_;
  DiskFaults& faults_;
};

class FaultyEnv final : public rocksdb::EnvWrapper {
 public:
  explicit FaultyEnv(rocksdb::Env* base = rocksdb::Env::Default()) : EnvWrapper(base) {}

  rocksdb::Status NewWritableFile(const std::string& name,
                                  std::unique_ptr<rocksdb::WritableFile>* file,
                                  const rocksdb::EnvOptions& options) override {
    std::unique_ptr<rocksdb::WritableFile> inner;
    const rocksdb::Status status = EnvWrapper::NewWritableFile(name, &inner, options);
    if (status.ok()) *file = std::make_unique<FaultyFile>(std::move(inner), name, faults);
    return status;
  }
  /// RocksDB rests a second after a failed flush.
  void SleepForMicroseconds(int) override {}
  const char* Name() const override { return "FaultyEnv"; }

  DiskFaults faults;
};

/// Real files, with the free space that the test sets. The upkeep runs when the test says so.
class SteppedPlatform final : public SystemPlatform {
 public:
  /// Lets the upkeep's interval pass, and runs it.
  void tick() { now_ += upkeep_(idle_).nanoseconds; }

  Instant now() const override { return {now_}; }
  std::unique_ptr<BackgroundTask> start(const char* name, Duration delay,
                                        BackgroundTask::Work work) override {
    if (name != std::string("dynakv upkeep")) return SystemPlatform::start(name, delay, work);
    upkeep_ = std::move(work);
    return std::make_unique<Idle>();
  }
  std::optional<Disk> disk_of(const std::string&) override { return Disk{total_bytes, free_bytes}; }
  bool occupy(const std::string& path, std::uint64_t bytes) override {
    return SystemPlatform::occupy(path, is_at_quota ? 0 : bytes) && (bytes == 0 || !is_at_quota);
  }

  std::uint64_t total_bytes = std::uint64_t{1} << 40;
  std::atomic<std::uint64_t> free_bytes{1 << 30};
  std::atomic<bool> is_at_quota{false};

 private:
  struct Idle final : BackgroundTask {
    void wake() override {}
    bool rest(Duration) override { return true; }
  };

  std::atomic<std::int64_t> now_{0};
  BackgroundTask::Work upkeep_;
  Idle idle_;
};

}  // namespace dynakv
