// A table's file of the operating system, which can also be read without waiting for the disk.
//
// Why: RocksDB's own files keep their descriptors to themselves, and always wait.
//
// Threads: any.
#pragma once

#include <rocksdb/env.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace dynakv {

class RocksDbSystemTable final : public rocksdb::RandomAccessFile {
 public:
  /// Null when it does not open; RocksDB's own file then says what is wrong.
  static std::unique_ptr<RocksDbSystemTable> open(const std::string& path);
  ~RocksDbSystemTable() override;

  /// Fills `scratch` if the system has all these bytes in its cache. False also where the file
  /// system cannot tell that.
  bool read_at_once(std::uint64_t offset, std::size_t bytes, char* scratch) const;

  rocksdb::Status Read(std::uint64_t offset, std::size_t bytes, rocksdb::Slice* result,
                       char* scratch) const override;
  rocksdb::Status Prefetch(std::uint64_t offset, std::size_t bytes) override;
  void Hint(AccessPattern pattern) override;

 private:
  RocksDbSystemTable(int descriptor, std::string path)
      : descriptor_(descriptor), path_(std::move(path)) {}

  const int descriptor_;
  const std::string path_;
};

}  // namespace dynakv
