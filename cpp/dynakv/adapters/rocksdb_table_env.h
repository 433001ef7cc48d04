// Makes it an error when a table has become shorter while it was open.
//
// Why: RocksDB takes a short read for the end of the file. Where it reads ahead, it then asks for
// the rest of a block, and 7.8.3 as Debian builds it ends the process in an assertion
// (FilePrefetchBuffer::CalculateOffsetAndLen). A table that is short from the start does not open.
#pragma once

#include <rocksdb/env.h>

namespace dynakv {

class RocksDbTableEnv final : public rocksdb::EnvWrapper {
 public:
  /// REQUIRES: `base` outlives it.
  explicit RocksDbTableEnv(rocksdb::Env& base);

  const char* Name() const override { return "RocksDbTableEnv"; }
};

}  // namespace dynakv
