#include "dynakv/adapters/rocksdb/rocksdb_reader.h"

#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"

namespace dynakv {

struct RocksDbReader::Parts {
  ~Parts() {
    for (rocksdb::ColumnFamilyHandle* handle : families) {
      db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
    }
  }
  rocksdb::ColumnFamilyHandle* family(Space space) {
    return families[static_cast<std::size_t>(space)];
  }

  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> families;
};

RocksDbReader::RocksDbReader(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

RocksDbReader::~RocksDbReader() = default;

Result<std::unique_ptr<RocksDbReader>> RocksDbReader::open(const std::string& directory) {
  auto parts = std::make_unique<Parts>();
  const RocksDbOptions options{.directory = directory};
  const auto cache = new_block_cache(options.block_cache_bytes);
  const rocksdb::Status status = rocksdb::DB::OpenForReadOnly(
      database_options(options), directory, column_families(options, cache), &parts->families,
      RocksDbOutPtr(parts->db));
  if (status.IsPathNotFound() || status.IsNotFound()) {
    return fail(ErrorCode::invalid_argument, "no store found in " + directory);
  }
  if (!status.ok()) return fail(error_of(status, "cannot read " + directory));
  return std::unique_ptr<RocksDbReader>(new RocksDbReader(std::move(parts)));
}

Result<std::optional<Bytes>> RocksDbReader::get(Space space, BytesView key) {
  Bytes value;
  const rocksdb::Status status =
      parts_->db->Get(read_options(), parts_->family(space), {key.data(), key.size()}, &value);
  if (status.ok()) return std::optional<Bytes>(std::move(value));
  if (status.IsNotFound()) return std::optional<Bytes>();
  return fail(error_of(status, "cannot read " + printable(key)));
}

Result<std::vector<std::pair<Bytes, Bytes>>> RocksDbReader::scan(Space space, BytesView first,
                                                                 std::size_t count_max) {
  const std::unique_ptr<rocksdb::Iterator> at(
      parts_->db->NewIterator(scan_options(), parts_->family(space)));
  std::vector<std::pair<Bytes, Bytes>> found;
  for (at->Seek({first.data(), first.size()}); found.size() < count_max && at->Valid();
       at->Next()) {
    found.emplace_back(at->key().ToString(), at->value().ToString());
  }
  // An iterator that met an error is not valid, which must not read as the end of the data.
  if (!at->status().ok()) {
    return fail(error_of(at->status(), "cannot scan from " + printable(first)));
  }
  return found;
}

}  // namespace dynakv
