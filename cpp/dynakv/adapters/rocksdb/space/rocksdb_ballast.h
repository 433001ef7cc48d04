// The *ballast*: a file that only occupies space, and is given up when nothing else is left. That
// happens for a write to the WAL, for a flush, and at each start, when RocksDB writes the WAL's
// contents to a table.
//
// It also shows when the file system refuses space that it reports as free, as at a quota: the disk
// counts as full while the ballast cannot be made.
//
// It is resized every 250 ms, so a node that is killed right after a burst of writes, and whose
// disk is then filled, may need space to start.
//
// Threads: follow() one; the rest any.
#pragma once

#include <cstdint>
#include <string>

#include "dynakv/adapters/rocksdb/space/rocksdb_space.h"

namespace dynakv {

class RocksDbBallast {
 public:
  struct State {
    Instant now;
    std::uint64_t wanted_bytes = 0;
    /// Little has changed in the last seconds.
    bool is_settled = false;
    /// RocksDB waits for space.
    bool are_writes_stopped = false;
  };

  /// REQUIRES: the referents outlive it.
  RocksDbBallast(RocksDbPlatform& platform, RocksDbSpace& space, const std::string& directory)
      : platform_(platform), space_(space), path_(directory + "/DYNAKV-BALLAST") {}

  std::uint64_t bytes() const;
  void give_up() { platform_.occupy(path_, 0); }
  /// Resizes it if the free space calls for that.
  void follow(const State& state);

 private:
  RocksDbPlatform& platform_;
  RocksDbSpace& space_;
  const std::string path_;
  std::uint64_t last_free_bytes_ = 0;
  Instant next_growth_at_;
};

}  // namespace dynakv
