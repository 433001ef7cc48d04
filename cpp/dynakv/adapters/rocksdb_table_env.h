// How tables are read: with or without waiting for the disk, and never short.
//
// It is an error when a table has become shorter while it was open. RocksDB takes a short read for
// the end of the file. Where it reads ahead, it then asks for the rest of a block, and 7.8.3 as
// Debian builds it ends the process in an assertion (FilePrefetchBuffer::CalculateOffsetAndLen). A
// table that is short from the start does not open.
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

/// While it lives, this thread's reads of tables do not wait for the disk. They are put off: they
/// fail at once with TryAgain.
///
/// Why: RocksDB 7.8 waits for one block after the other, also in MultiGet(). A disk does far more
/// when it has many reads at a time, and their thread sleeps once for all of them.
class ReadsWithoutWaiting {
 public:
  enum class Reach : std::uint8_t {
    /// Each read is put off, so RocksDB finds only what is in its own memory.
    process,
    /// What is in the system's cache is read, and the system is asked to bring the rest there.
    /// Where it cannot do that, the read waits after all.
    system,
  };

  /// REQUIRES: the thread has no other.
  explicit ReadsWithoutWaiting(Reach reach);
  ~ReadsWithoutWaiting();
  ReadsWithoutWaiting(const ReadsWithoutWaiting&) = delete;
  ReadsWithoutWaiting& operator=(const ReadsWithoutWaiting&) = delete;

  Reach reach() const { return reach_; }
  void note_put_off() { has_put_off_any_ = true; }
  bool has_put_off_any() const { return has_put_off_any_; }

 private:
  const Reach reach_;
  bool has_put_off_any_ = false;
};

}  // namespace dynakv
