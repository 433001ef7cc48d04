// What a scan asks for.
#pragma once

#include <cstdint>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/index/index_range.h"

namespace dynakv {

/// What is to be listed. The order is that of the store's records (protocol/storage/store_keys.h):
/// keys come by their tokens, and stay where they are when other nodes own them.
struct ScanQuestion {
  /// The keyspace to list. Empty: the names of the buckets that have any.
  Bytes bucket;
  /// Only names that begin with this.
  Bytes prefix;
  /// The place where the page begins; empty: at the first record.
  Bytes from;
  /// The most keys that one page may bring.
  std::uint32_t count_max = 0;
  /// The client will get the listed keys, so the owners cache the objects that they pass.
  bool precedes_gets = false;
  /// If it names an index, the page lists these entries instead, in their order. `from` is then the
  /// entry before the page.
  IndexRange entries;
  /// Keys with a single value on which the owners agree are only counted. A node of the previous
  /// release lists them all the same.
  bool omits_plain = false;

  bool is_query() const { return !entries.index.empty(); }
};

}  // namespace dynakv
