// How tables are read: with or without waiting for the disk, and never short.
//
// It is an error when a table has become shorter while it was open. RocksDB takes a short read for
// the end of the file. Where it reads ahead, it then asks for the rest of a block, and 7.8.3 as
// Debian builds it ends the process in an assertion (FilePrefetchBuffer::CalculateOffsetAndLen). A
// table that is short from the start does not open.
//
// A block that the disk or the file system cannot read is corruption, like one with a wrong
// checksum. File systems with checksums of their own report a flipped bit that way.
#pragma once

#include <rocksdb/env.h>

#include <cstdint>

namespace dynakv {

class RocksDbTableEnv final : public rocksdb::EnvWrapper {
 public:
  /// REQUIRES: `base` outlives it.
  explicit RocksDbTableEnv(rocksdb::Env& base);

  const char* Name() const override { return "RocksDbTableEnv"; }
};

/// While it lives, this thread's reads of tables do not wait for the disk. What is in the page
/// cache is read; for the rest the system is asked to prefetch, and the read fails at once with
/// TryAgain. Where the system cannot prefetch, the read waits after all.
///
/// Why: RocksDB 7.8 waits for one block after the other, also in MultiGet(). A disk does far more
/// when it has many reads at a time, and their thread sleeps once for all of them.
class ReadsWithoutWaiting {
 public:
  /// REQUIRES: the thread has no other.
  ReadsWithoutWaiting();
  ~ReadsWithoutWaiting();
  ReadsWithoutWaiting(const ReadsWithoutWaiting&) = delete;
  ReadsWithoutWaiting& operator=(const ReadsWithoutWaiting&) = delete;

  void note_put_off() { has_put_off_any_ = true; }
  bool has_put_off_any() const { return has_put_off_any_; }

 private:
  bool has_put_off_any_ = false;
};

}  // namespace dynakv
