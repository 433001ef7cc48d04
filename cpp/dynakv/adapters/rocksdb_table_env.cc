#include "dynakv/adapters/rocksdb_table_env.h"

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace dynakv {
namespace {

class TableFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  TableFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string path, std::uint64_t size)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)), size_(size) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    rocksdb::IOStatus status = target()->Read(offset, bytes, options, result, scratch, debug);
    if (!status.ok() || result->size() == bytes || offset + result->size() >= size_) return status;
    return rocksdb::IOStatus::Corruption(path_ + " has become shorter since it was opened");
  }

 private:
  const std::string path_;
  const std::uint64_t size_;
};

class TableFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "TableFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (!status.ok() || !path.ends_with(".sst")) return status;
    std::uint64_t size = 0;
    status = GetFileSize(path, options.io_options, &size, debug);
    if (status.ok()) *file = std::make_unique<TableFile>(std::move(*file), path, size);
    return status;
  }
};

}  // namespace

RocksDbTableEnv::RocksDbTableEnv(rocksdb::Env& base) : EnvWrapper(&base) {
  file_system_ = std::make_shared<TableFileSystem>(base.GetFileSystem());
  system_clock_ = base.GetSystemClock();
}

}  // namespace dynakv
