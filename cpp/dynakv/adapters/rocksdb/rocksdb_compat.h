// Differences between the APIs of the supported RocksDB versions, 7.8 and newer.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/version.h>

#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>  // defines rocksdb::Cache since 8.0
#endif

#include <memory>
#include <type_traits>

namespace dynakv {

/// The output argument of DB::Open() and DB::OpenForReadOnly(), which is a DB** in old versions and
/// a std::unique_ptr<DB>* in new ones. Pass it as a temporary, like C++23's std::out_ptr: `db` is
/// set by the end of the full expression.
class RocksDbOutPtr {
 public:
  explicit RocksDbOutPtr(std::unique_ptr<rocksdb::DB>& db) : db_(db) {}
  RocksDbOutPtr(const RocksDbOutPtr&) = delete;

#if ROCKSDB_MAJOR >= 10
  operator std::unique_ptr<rocksdb::DB>*() && { return &db_; }
#else
  ~RocksDbOutPtr() { db_.reset(opened_); }
  operator rocksdb::DB**() && { return &opened_; }
#endif

 private:
  std::unique_ptr<rocksdb::DB>& db_;
#if ROCKSDB_MAJOR < 10
  rocksdb::DB* opened_ = nullptr;
#endif
};

/// Older versions assert in Resume() that a failed write to the manifest has disabled file
/// deletions, which one by SetOptions() does not do.
inline rocksdb::Status resume_writes(rocksdb::DB& db) {
#if ROCKSDB_MAJOR < 9
  db.DisableFileDeletions().PermitUncheckedError();
  rocksdb::Status status = db.Resume();
  db.EnableFileDeletions(/*force=*/false).PermitUncheckedError();
  return status;
#else
  return db.Resume();
#endif
}

/// ReadOptions::table_filter is a function, and since 11.9 a pointer to one. The filter must
/// outlive the iterator.
template <typename Options, typename Filter>
void set_table_filter(Options& options, Filter& filter) {
  if constexpr (std::is_pointer_v<decltype(options.table_filter)>) {
    options.table_filter = &filter;
  } else {
    options.table_filter = filter;
  }
}

}  // namespace dynakv
