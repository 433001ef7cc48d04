#include "dynakv/adapters/rocksdb/reads/rocksdb_table_env.h"

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "dynakv/adapters/rocksdb/reads/rocksdb_page_cache.h"
#include "dynakv/adapters/rocksdb/reads/rocksdb_system_table.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {
namespace {

constinit thread_local ReadsWithoutWaiting* reads_without_waiting = nullptr;

class TableFile final : public rocksdb::RandomAccessFileWrapper {
 public:
  /// `of_system` is the same file, or null where it is of another kind.
  TableFile(std::unique_ptr<rocksdb::RandomAccessFile> file, const RocksDbSystemTable* of_system,
            std::string path, std::uint64_t size)
      : RandomAccessFileWrapper(file.get()),
        file_(std::move(file)),
        of_system_(of_system),
        path_(std::move(path)),
        size_(size) {}

  rocksdb::Status Read(std::uint64_t offset, std::size_t bytes, rocksdb::Slice* result,
                       char* scratch) const override {
    if (PageCacheReader* reader = PageCacheReader::of_this_thread()) {
      const bool is_read = reader->read(of_system_, offset, {scratch, bytes});
      *result = {scratch, is_read ? bytes : 0};
      return is_read ? rocksdb::Status::OK() : rocksdb::Status::TryAgain();
    }
    if (ReadsWithoutWaiting* reads = reads_without_waiting) {
      if (of_system_ != nullptr && of_system_->read_at_once(offset, bytes, scratch)) {
        *result = {scratch, bytes};
        return rocksdb::Status::OK();
      }
      if (file_->Prefetch(offset, bytes).ok()) {
        reads->note_put_off();
        *result = {};
        return rocksdb::Status::TryAgain();
      }
    }
    rocksdb::Status status = file_->Read(offset, bytes, result, scratch);
    // Once more, so that a brief fault of the device does not count as corruption.
    if (is_media_error(status)) status = file_->Read(offset, bytes, result, scratch);
    if (is_media_error(status)) {
      return rocksdb::Status::Corruption(path_ + " has an unreadable block", status.ToString());
    }
    if (!status.ok() || result->size() == bytes || offset + result->size() >= size_) return status;
    return rocksdb::Status::Corruption(path_ + " was truncated after it was opened");
  }

  /// The base class hands each to Read(); the wrapper would go past that.
  rocksdb::Status MultiRead(rocksdb::ReadRequest* reads, std::size_t count) override {
    return RandomAccessFile::MultiRead(reads, count);
  }

 private:
  const std::unique_ptr<rocksdb::RandomAccessFile> file_;
  const RocksDbSystemTable* const of_system_;
  const std::string path_;
  const std::uint64_t size_;
};

class TableOpener final : public rocksdb::EnvWrapper {
 public:
  using EnvWrapper::EnvWrapper;

  const char* Name() const override { return "TableOpener"; }

  rocksdb::Status NewRandomAccessFile(const std::string& path,
                                      std::unique_ptr<rocksdb::RandomAccessFile>* file,
                                      const rocksdb::EnvOptions& options) override {
    auto own = target() == Env::Default() ? RocksDbSystemTable::open(path) : nullptr;
    const RocksDbSystemTable* of_system = own.get();
    std::unique_ptr<rocksdb::RandomAccessFile> opened = std::move(own);
    rocksdb::Status status;
    if (opened == nullptr) status = EnvWrapper::NewRandomAccessFile(path, &opened, options);
    std::uint64_t size = 0;
    if (status.ok()) status = GetFileSize(path, &size);
    if (status.ok()) *file = std::make_unique<TableFile>(std::move(opened), of_system, path, size);
    return status;
  }
};

/// Only reads of tables go through an Env: its errors tell RocksDB less than a file system's do.
class TableFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit TableFileSystem(rocksdb::Env& base)
      : FileSystemWrapper(base.GetFileSystem()), opener_(&base) {}

  const char* Name() const override { return "TableFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::FileSystem& system = path.ends_with(".sst") ? *opener_.GetFileSystem() : *target();
    return system.NewRandomAccessFile(path, options, file, debug);
  }

 private:
  TableOpener opener_;
};

}  // namespace

ReadsWithoutWaiting::ReadsWithoutWaiting() { reads_without_waiting = this; }

ReadsWithoutWaiting::~ReadsWithoutWaiting() { reads_without_waiting = nullptr; }

RocksDbTableEnv::RocksDbTableEnv(rocksdb::Env& base) : EnvWrapper(&base) {
  file_system_ = std::make_shared<TableFileSystem>(base);
  system_clock_ = base.GetSystemClock();
}

}  // namespace dynakv
