// Lets the event loop read blocks of tables from the operating system's page cache. Handing such a
// read to a fetch thread would cost several times as much as the read itself.
//
// The loop's time is bounded for each block and each step. A miss makes the kernel begin the read,
// which is costly, so misses suspend the attempts for a growing number of lookups. A file system
// that lacks RWF_NOWAIT has only misses.
//
// Threads: one strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "dynakv/adapters/rocksdb/reads/rocksdb_system_table.h"

namespace dynakv {

class PageCacheReader {
 public:
  /// Both count the bytes after decompression.
  static constexpr std::size_t kBlockBytes = 64U << 10;
  static constexpr std::size_t kStepBytes = 4U << 20;
  static constexpr int kLongestPause = 63;

  /// While it lives, this thread reads tables only through the reader.
  class Scope {
   public:
    explicit Scope(PageCacheReader& reader);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
  };
  /// Null outside a Scope.
  static PageCacheReader* of_this_thread();

  /// Whether the next lookup should try the page cache.
  bool is_ready() const { return pause_left_ == 0 && step_bytes_ < kStepBytes; }
  /// A lookup was left to a fetch thread without an attempt.
  void note_skipped() { pause_left_ -= pause_left_ > 0 ? 1 : 0; }
  void begin_step() { step_bytes_ = 0; }

  /// Fills `block`, or returns false at once. `table` is null if it is no file of the system.
  bool read(const RocksDbSystemTable* table, std::uint64_t offset, std::span<char> block);
  std::uint64_t read_count() const { return read_count_; }

 private:
  std::size_t step_bytes_ = 0;
  int pause_ = 0;
  int pause_left_ = 0;
  std::uint64_t read_count_ = 0;
};

}  // namespace dynakv
