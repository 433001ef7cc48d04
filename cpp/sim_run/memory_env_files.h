// What RocksDB sees of a file in memory: its own kinds of open files, over MemoryFiles.
#pragma once

#include <rocksdb/env.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "sim_run/memory_files.h"

namespace dynakv {

/// What RocksDB makes of the error that MemoryFiles::fault_of() has for an operation.
template <typename PathOrFile>
rocksdb::Status injected_status(const MemoryFiles& files, FileOperation operation,
                                const PathOrFile& file) {
  const std::error_code error = files.fault_of(operation, file);
  if (!error) return rocksdb::Status::OK();
  return error == std::errc::no_space_on_device
             ? rocksdb::Status::NoSpace("an injected fault", error.message())
             : rocksdb::Status::IOError("an injected fault", error.message());
}

/// Copies into RocksDB's buffer, as files do.
inline rocksdb::Status read_into(const MemoryFiles& files, const MemoryFiles::File& file,
                                 std::size_t offset, std::size_t count, rocksdb::Slice* result,
                                 char* scratch) {
  *result = {};
  if (auto status = injected_status(files, FileOperation::read, file); !status.ok()) return status;
  const Bytes bytes = files.read(file, offset, count);
  std::memcpy(scratch, bytes.data(), bytes.size());
  *result = rocksdb::Slice(scratch, bytes.size());
  return rocksdb::Status::OK();
}

inline rocksdb::Status write_into(MemoryFiles& files, MemoryFiles::File& file, std::size_t offset,
                                  const rocksdb::Slice& data) {
  if (auto status = injected_status(files, FileOperation::write, file); !status.ok()) return status;
  return files.write(file, offset, {data.data(), data.size()})
             ? rocksdb::Status::OK()
             : rocksdb::Status::NoSpace("the simulated disk is full");
}

inline rocksdb::Status sync_file(MemoryFiles& files, const MemoryFiles::FilePtr& file) {
  if (auto status = injected_status(files, FileOperation::sync, *file); !status.ok()) return status;
  return files.sync(file) ? rocksdb::Status::OK()
                          : rocksdb::Status::IOError("the simulated sync failed");
}

class MemorySequentialFile final : public rocksdb::SequentialFile {
 public:
  MemorySequentialFile(MemoryFiles& files, MemoryFiles::FilePtr file)
      : files_(files), file_(std::move(file)) {}

  rocksdb::Status Read(std::size_t count, rocksdb::Slice* result, char* scratch) override {
    const rocksdb::Status status = read_into(files_, *file_, at_, count, result, scratch);
    at_ += result->size();
    return status;
  }
  rocksdb::Status Skip(std::uint64_t count) override {
    at_ = std::min(at_ + count, files_.size(*file_));
    return rocksdb::Status::OK();
  }

 private:
  MemoryFiles& files_;
  MemoryFiles::FilePtr file_;
  std::size_t at_ = 0;
};

class MemoryRandomAccessFile final : public rocksdb::RandomAccessFile {
 public:
  MemoryRandomAccessFile(MemoryFiles& files, MemoryFiles::FilePtr file)
      : files_(files), file_(std::move(file)) {}

  rocksdb::Status Read(std::uint64_t offset, std::size_t count, rocksdb::Slice* result,
                       char* scratch) const override {
    return read_into(files_, *file_, offset, count, result, scratch);
  }

 private:
  MemoryFiles& files_;
  MemoryFiles::FilePtr file_;
};

class MemoryWritableFile final : public rocksdb::WritableFile {
 public:
  MemoryWritableFile(MemoryFiles& files, MemoryFiles::FilePtr file)
      : files_(files), file_(std::move(file)), end_(files_.size(*file_)) {}

  using rocksdb::WritableFile::Append;
  rocksdb::Status Append(const rocksdb::Slice& data) override {
    const std::size_t at = std::exchange(end_, end_ + data.size());
    files_.note_appended(*file_, data.size());
    return write_into(files_, *file_, at, data);
  }
  rocksdb::Status Close() override { return injected_status(files_, FileOperation::close, *file_); }
  rocksdb::Status Flush() override { return rocksdb::Status::OK(); }
  rocksdb::Status Sync() override { return sync_file(files_, file_); }
  bool IsSyncThreadSafe() const override { return true; }
  std::uint64_t GetFileSize() override { return end_; }

 private:
  MemoryFiles& files_;
  MemoryFiles::FilePtr file_;
  /// Others may write behind it.
  std::size_t end_;
};

class MemoryRandomRWFile final : public rocksdb::RandomRWFile {
 public:
  MemoryRandomRWFile(MemoryFiles& files, MemoryFiles::FilePtr file)
      : files_(files), file_(std::move(file)) {}

  rocksdb::Status Write(std::uint64_t offset, const rocksdb::Slice& data) override {
    return write_into(files_, *file_, offset, data);
  }
  rocksdb::Status Read(std::uint64_t offset, std::size_t count, rocksdb::Slice* result,
                       char* scratch) const override {
    return read_into(files_, *file_, offset, count, result, scratch);
  }
  rocksdb::Status Flush() override { return rocksdb::Status::OK(); }
  rocksdb::Status Sync() override { return sync_file(files_, file_); }
  rocksdb::Status Close() override { return rocksdb::Status::OK(); }

 private:
  MemoryFiles& files_;
  MemoryFiles::FilePtr file_;
};

class MemoryDirectory final : public rocksdb::Directory {
 public:
  MemoryDirectory(MemoryFiles& files, std::string path) : files_(files), path_(std::move(path)) {}
  rocksdb::Status Fsync() override {
    rocksdb::Status status = injected_status(files_, FileOperation::sync, path_);
    if (status.ok()) files_.sync_names();
    return status;
  }
  rocksdb::Status Close() override { return rocksdb::Status::OK(); }

 private:
  MemoryFiles& files_;
  const std::string path_;
};

}  // namespace dynakv
