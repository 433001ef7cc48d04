// RocksDB's memtables, with an index of hashes for gets (rocksdb_entry_index.h), and a skip list
// for each slot for scans and flushes (rocksdb_slot_lists.h).
//
// Only the order in memory is ours: logs and tables are as with any other memtable, so releases
// with and without it open each other's directories.
#pragma once

#include <rocksdb/memtablerep.h>

#include <memory>
#include <span>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// For memtables of about so many bytes.
/// REQUIRES: the column family orders its keys by their bytes, and one thread writes at a time.
std::shared_ptr<rocksdb::MemTableRepFactory> new_slot_memtable_factory(std::size_t bytes);

/// While it lives, the next of these memtables that this thread writes prepares for all
/// the keys at once. RocksDB itself hands them over one by one. Only speed depends on it.
class AnnouncedKeys {
 public:
  explicit AnnouncedKeys(std::span<const BytesView> keys);
  ~AnnouncedKeys();
  AnnouncedKeys(const AnnouncedKeys&) = delete;
  AnnouncedKeys& operator=(const AnnouncedKeys&) = delete;
};

}  // namespace dynakv
