#include "dynakv/adapters/rocksdb/reads/rocksdb_scrubber.h"

#include <rocksdb/convenience.h>
#include <rocksdb/file_system.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <random>
#include <utility>
#include <vector>

#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {
namespace {

constexpr Duration kFirstScrubAfter = seconds(5);
constexpr std::int64_t kScrubBytesPerSecond = 4 << 20;
constexpr std::size_t kScrubReadBytes = 256 << 10;
/// The rest after a cycle is this many times as long as the cycle, and at least a minute.
constexpr int kScrubRestFactor = 9;
constexpr Duration kScrubRestMin = seconds(60);

/// Is called before each read with its size. False cancels the read.
using ReadPacer = std::function<bool(std::size_t)>;

class PacedFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  PacedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, const ReadPacer& pace)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), pace_(pace) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (!pace_(size)) return rocksdb::IOStatus::Aborted("the store is closing");
    return FSRandomAccessFileOwnerWrapper::Read(offset, size, options, result, scratch, debug);
  }

 private:
  const ReadPacer& pace_;
};

class PacedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  PacedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, ReadPacer pace)
      : FileSystemWrapper(base), pace_(std::move(pace)) {}

  const char* Name() const override { return "PacedFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<PacedFile>(std::move(*file), pace_);
    return status;
  }

 private:
  const ReadPacer pace_;
};

/// Other failures, such as a lack of file descriptors, say nothing about the table.
bool is_unreadable(const rocksdb::Status& status) {
  return status.IsCorruption() || status.IsPathNotFound() || is_media_error(status);
}

}  // namespace

std::set<std::string> live_tables_of(rocksdb::DB& db) {
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  std::set<std::string> names;
  for (const auto& table : tables) names.insert(table.relative_filename);
  return names;
}

RocksDbScrubber::RocksDbScrubber(RocksDbPlatform& platform, rocksdb::DB& db, rocksdb::Env& env,
                                 RocksDbCorruptTables& corrupt)
    : platform_(platform),
      db_(db),
      env_(env),
      corrupt_(corrupt),
      task_(platform.start("dynakv scrub", kFirstScrubAfter,
                           [this](BackgroundTask& task) { return run_cycle(task); })) {}

Duration RocksDbScrubber::run_cycle(BackgroundTask& task) {
  const Instant begun = platform_.now();
  const std::set<std::string> live = live_tables_of(db_);
  std::vector<std::string> names(live.begin(), live.end());
  if (names.empty()) return kFirstScrubAfter;
  // Otherwise a node that restarts often would never reach the last tables.
  const auto first = static_cast<std::ptrdiff_t>(std::random_device()() % names.size());
  std::ranges::rotate(names, names.begin() + first);

  const auto pace = [&](std::size_t bytes) {
    verified_bytes_ += bytes;
    return task.rest(seconds(1) * static_cast<std::int64_t>(bytes) / kScrubBytesPerSecond);
  };
  const std::unique_ptr<rocksdb::Env> paced =
      rocksdb::NewCompositeEnv(std::make_shared<PacedFileSystem>(env_.GetFileSystem(), pace));
  rocksdb::Options options;
  options.env = paced.get();
  rocksdb::ReadOptions reads = read_options();
  reads.readahead_size = kScrubReadBytes;
  for (const std::string& name : names) {
    if (!task.rest({})) break;
    const rocksdb::Status status =
        rocksdb::VerifySstFileChecksum(options, {}, reads, db_.GetName() + "/" + name);
    if (status.ok()) corrupt_.remove(name);
    if (is_unreadable(status) && live_tables_of(db_).contains(name)) corrupt_.add(name);
  }
  return std::max((platform_.now() - begun) * kScrubRestFactor, kScrubRestMin);
}

}  // namespace dynakv
