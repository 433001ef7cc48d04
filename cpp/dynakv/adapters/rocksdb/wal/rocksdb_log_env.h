// Writes zeros ahead of RocksDB's log, so that a sync is done sooner.
//
// Why: a sync of a file that has grown must also save how large the file is now, which is a second
// write elsewhere on the disk, and a third where the file system has a journal. A log that only
// goes over zeros does not grow. Here such a sync took half the time. PostgreSQL and etcd prepare
// their logs for the same reason.
//
// After a crash the log ends in zeros. RocksDB passes over them (db/log_reader.cc, kZeroType),
// also where steps are missing there: see rocksdb_log_gaps.h.
#pragma once

#include <rocksdb/env.h>

#include <cstddef>

namespace dynakv {

class RocksDbLogEnv final : public rocksdb::EnvWrapper {
 public:
  /// `zero_bytes` are written at a time, but not where a sync has more than an eighth of that to
  /// write: there the data takes most of the time. REQUIRES: `base` outlives it.
  RocksDbLogEnv(rocksdb::Env& base, std::size_t zero_bytes);

  const char* Name() const override { return "RocksDbLogEnv"; }
};

}  // namespace dynakv
