// Keeps reads of small records away from the blocks of large ones.
//
// A seek reads a block of each level even if that level has no key in the wanted range, and a few
// blocks of several MiB do not fit in the cache together. So a large record gets a block of its
// own, and its table lists the gaps beside it, in a property that other readers ignore:
//
//   property := gap*
//   gap      := after:string before:string      two adjacent keys; empty at the table's ends
#pragma once

#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/table_properties.h>

#include <cstddef>

#include "dynakv/adapters/rocksdb/reads/rocksdb_scan.h"

namespace dynakv {

/// One smaller block from each level fits in the cache.
inline constexpr std::size_t kLargeRecordBytes = std::size_t{256} << 10;

/// Call it before the table factory is made from `table`.
void isolate_large_records(rocksdb::BlockBasedTableOptions& table,
                           rocksdb::ColumnFamilyOptions& family);

/// Whether the table is known to have neither a record nor a deletion marker in the range.
bool lies_in_gap(const rocksdb::TableProperties& table, RecordScan range);

}  // namespace dynakv
