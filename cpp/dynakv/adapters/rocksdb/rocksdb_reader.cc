#include "dynakv/adapters/rocksdb/rocksdb_reader.h"

#include <rocksdb/table.h>

#include <algorithm>

#include "dynakv/adapters/rocksdb/rocksdb_compat.h"
#include "dynakv/adapters/rocksdb/rocksdb_setup.h"
#include "dynakv/adapters/rocksdb/rocksdb_status.h"
#include "dynakv/adapters/rocksdb/wal/rocksdb_mark.h"

namespace dynakv {
namespace {

/// Each open SST file keeps its index in memory.
constexpr int kReaderOpenFilesMax = 32;

/// A reader passes over the data once, so it needs neither a block cache nor filters.
std::vector<rocksdb::ColumnFamilyDescriptor> reader_families(const RocksDbOptions& options) {
  rocksdb::BlockBasedTableOptions table;
  table.no_block_cache = true;
  auto families = column_families(options, nullptr);
  for (rocksdb::ColumnFamilyDescriptor& family : families) {
    family.options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  }
  return families;
}

/// A checkpoint holds only live SST files, so any other shows that the manifest lost records.
Status check_all_tables_are_live(rocksdb::DB& db, const std::string& directory) {
  std::vector<std::string> names;
  const rocksdb::Status status = db.GetEnv()->GetChildren(directory, &names);
  if (!status.ok()) return fail(error_of(status, "cannot list " + directory));
  std::vector<rocksdb::LiveFileMetaData> live;
  db.GetLiveFilesMetaData(&live);
  const auto is_table = [](const std::string& name) { return name.ends_with(".sst"); };
  if (std::cmp_equal(std::count_if(names.begin(), names.end(), is_table), live.size())) return {};
  return fail(ErrorCode::corruption, "the manifest in " + directory + " has lost records");
}

}  // namespace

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
  rocksdb::DBOptions setup = database_options(options);
  setup.max_open_files = kReaderOpenFilesMax;
  const auto read = RocksDbMark::read(*setup.env, directory);
  if (!read) return fail(read.error());
  const RocksDbMark* mark = read->get();
  if (mark != nullptr) {
    const Status whole = check_manifest(*setup.env, directory, mark->manifest());
    if (!whole) return fail(whole.error());
  }
  const rocksdb::Status status = rocksdb::DB::OpenForReadOnly(
      setup, directory, reader_families(options), &parts->families, RocksDbOutPtr(parts->db));
  if (status.IsPathNotFound() || status.IsNotFound()) {
    return fail(ErrorCode::invalid_argument, "no store found in " + directory);
  }
  if (!status.ok()) return fail(error_of(status, "cannot read " + directory));
  if (mark == nullptr) {
    const Status whole = check_all_tables_are_live(*parts->db, directory);
    if (!whole) return fail(whole.error());
  } else if (parts->db->GetLatestSequenceNumber() < mark->sequence_min()) {
    return fail(ErrorCode::corruption, "the WAL in " + directory + " has lost records");
  }
  return std::unique_ptr<RocksDbReader>(new RocksDbReader(std::move(parts)));
}

Status RocksDbReader::adopt_checkpoint(const std::string& directory) {
  rocksdb::Env& env = *rocksdb::Env::Default();
  const auto mark = RocksDbMark::read(env, directory);
  if (!mark) return fail(mark.error());
  if (*mark != nullptr || !env.FileExists(directory + "/CURRENT").ok()) return {};
  const auto reader = open(directory);
  if (!reader) return fail(reader.error());
  return RocksDbMark::create_for_checkpoint(env, directory,
                                            (*reader)->parts_->db->GetLatestSequenceNumber());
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
                                                                 std::size_t count_max,
                                                                 std::size_t bytes_max) {
  const std::unique_ptr<rocksdb::Iterator> at(
      parts_->db->NewIterator(scan_options(), parts_->family(space)));
  std::vector<std::pair<Bytes, Bytes>> found;
  std::size_t bytes = 0;
  for (at->Seek({first.data(), first.size()}); at->Valid(); at->Next()) {
    found.emplace_back(at->key().ToString(), at->value().ToString());
    bytes += at->key().size() + at->value().size();
    if (found.size() >= count_max || bytes >= bytes_max) break;
  }
  // An iterator that met an error is not valid, which must not read as the end of the data.
  if (!at->status().ok()) {
    return fail(error_of(at->status(), "cannot scan from " + printable(first)));
  }
  return found;
}

}  // namespace dynakv
