#include "dynakv/adapters/rocksdb/reads/rocksdb_corrupt_tables.h"

namespace dynakv {

std::string table_named_in(std::string_view message) {
  constexpr std::string_view kSuffix = ".sst";
  const std::size_t end = message.rfind(kSuffix);
  if (end == std::string_view::npos) return {};
  const std::size_t begin = message.substr(0, end).find_last_not_of("0123456789") + 1;
  if (begin == end) return {};
  return std::string(message.substr(begin, end + kSuffix.size() - begin));
}

void RocksDbCorruptTables::add(const std::string& name) {
  const std::lock_guard lock(mutex_);
  names_.insert(name);
}

void RocksDbCorruptTables::remove(const std::string& name) {
  const std::lock_guard lock(mutex_);
  names_.erase(name);
}

void RocksDbCorruptTables::keep_only(const std::set<std::string>& live) {
  const std::lock_guard lock(mutex_);
  std::erase_if(names_, [&live](const std::string& name) { return !live.contains(name); });
}

std::vector<std::string> RocksDbCorruptTables::names() const {
  const std::lock_guard lock(mutex_);
  return {names_.begin(), names_.end()};
}

}  // namespace dynakv
