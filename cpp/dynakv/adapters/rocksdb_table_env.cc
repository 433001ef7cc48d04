#include "dynakv/adapters/rocksdb_table_env.h"

#include <rocksdb/file_system.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace dynakv {
namespace {

class TableFile final : public rocksdb::RandomAccessFileWrapper {
 public:
  TableFile(std::unique_ptr<rocksdb::RandomAccessFile> file, std::string path, std::uint64_t size)
      : RandomAccessFileWrapper(file.get()),
        file_(std::move(file)),
        path_(std::move(path)),
        size_(size) {}

  rocksdb::Status Read(std::uint64_t offset, std::size_t bytes, rocksdb::Slice* result,
                       char* scratch) const override {
    rocksdb::Status status = file_->Read(offset, bytes, result, scratch);
    if (!status.ok() || result->size() == bytes || offset + result->size() >= size_) return status;
    return rocksdb::Status::Corruption(path_ + " has become shorter since it was opened");
  }

 private:
  const std::unique_ptr<rocksdb::RandomAccessFile> file_;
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
    std::uint64_t size = 0;
    rocksdb::Status status = EnvWrapper::NewRandomAccessFile(path, file, options);
    if (status.ok()) status = GetFileSize(path, &size);
    if (status.ok()) *file = std::make_unique<TableFile>(std::move(*file), path, size);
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

RocksDbTableEnv::RocksDbTableEnv(rocksdb::Env& base) : EnvWrapper(&base) {
  file_system_ = std::make_shared<TableFileSystem>(base);
  system_clock_ = base.GetSystemClock();
}

}  // namespace dynakv
