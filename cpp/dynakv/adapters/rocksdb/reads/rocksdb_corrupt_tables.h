// The tables in which a read, a compaction or the scrubber has met corruption.
//
// Threads: any.
#pragma once

#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dynakv {

/// The last file name of a table in RocksDB's error message, such as "000012.sst"; empty if none.
std::string table_named_in(std::string_view message);

class RocksDbCorruptTables {
 public:
  void add(const std::string& name);
  /// It has passed a check.
  void remove(const std::string& name);
  /// Forgets all but these.
  void keep_only(const std::set<std::string>& live);
  std::vector<std::string> names() const;

 private:
  mutable std::mutex mutex_;
  std::set<std::string> names_;
};

}  // namespace dynakv
