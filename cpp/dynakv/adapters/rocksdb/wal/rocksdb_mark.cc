#include "dynakv/adapters/rocksdb/wal/rocksdb_mark.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "dynakv/adapters/rocksdb/rocksdb_status.h"
#include "dynakv/base/byte_io.h"

namespace dynakv {
namespace {

constexpr BytesView kMarkMagic = "DKVMARK1";
constexpr std::size_t kMarkBytes = 68;

bool belongs_to_rocksdb(const std::string& name) {
  const auto ends_with = [&name](BytesView end) { return BytesView(name).ends_with(end); };
  return name == "CURRENT" || name.starts_with("MANIFEST-") || ends_with(".sst") ||
         ends_with(".log");
}

/// Whether the magic ends in a higher digit than ours. Not if the checksum shows that the digit is
/// only a corrupted one of ours.
bool has_newer_version(BytesView bytes) {
  const std::size_t digit = kMarkMagic.size() - 1;
  if (bytes.size() <= digit || !bytes.starts_with(kMarkMagic.substr(0, digit))) return false;
  if (bytes[digit] <= kMarkMagic.back() || bytes[digit] > '9') return false;
  if (bytes.size() != kMarkBytes) return true;
  const std::size_t covered = kMarkBytes - sizeof(std::uint32_t);
  const Bytes restored = Bytes(kMarkMagic).append(bytes.substr(digit + 1, covered - digit - 1));
  return ByteReader(bytes.substr(covered)).fixed<std::uint32_t>() != crc32c(restored);
}

Status check_has_no_database(rocksdb::Env& env, const std::string& directory) {
  std::vector<std::string> names;
  const rocksdb::Status status = env.GetChildren(directory, &names);
  if (!status.ok()) return fail(error_of(status, "cannot list " + directory));
  if (std::any_of(names.begin(), names.end(), belongs_to_rocksdb)) {
    return fail(ErrorCode::corruption, directory + " contains database files, but lacks the file " +
                                           RocksDbMark::kFileName + kRejoinRemedy);
  }
  return {};
}

/// Writes the file under another name first: half a mark, for want of room or power, would look
/// like damage.
Status create_file(rocksdb::Env& env, const std::string& directory, const std::string& path,
                   const Bytes& content) {
  const std::string unfinished = path + ".new";
  std::unique_ptr<rocksdb::WritableFile> file;
  rocksdb::Status status = env.NewWritableFile(unfinished, &file, rocksdb::EnvOptions());
  if (status.ok()) status = file->Append(content);
  if (status.ok()) status = file->Sync();
  if (status.ok()) status = file->Close();
  if (status.ok()) status = env.RenameFile(unfinished, path);
  std::unique_ptr<rocksdb::Directory> folder;
  if (status.ok()) status = env.NewDirectory(directory, &folder);
  if (status.ok()) status = folder->Fsync();
  if (!status.ok()) return fail(error_of(status, "cannot create " + path));
  return {};
}

}  // namespace

Result<std::unique_ptr<RocksDbMark>> RocksDbMark::open(rocksdb::Env& env,
                                                       const std::string& directory,
                                                       BytesView boot_id) {
  std::unique_ptr<RocksDbMark> mark(new RocksDbMark());
  const Hash128 boot_now = boot_id.empty() ? Hash128{} : hash128(boot_id);
  const std::string path = directory + "/" + kFileName;
  rocksdb::Status status = env.FileExists(path);
  if (status.IsNotFound()) {
    Status created = check_has_no_database(env, directory);
    if (created) created = create_file(env, directory, path, mark->encode());
    if (!created) return fail(created.error());
    status = rocksdb::Status::OK();
  }
  if (status.ok()) status = env.NewRandomRWFile(path, &mark->file_, rocksdb::EnvOptions());
  char buffer[kMarkBytes + 1];
  rocksdb::Slice content;
  if (status.ok()) status = mark->file_->Read(0, sizeof(buffer), &content, buffer);
  if (!status.ok()) return fail(error_of(status, "cannot read " + path));
  const BytesView bytes(content.data(), content.size());
  if (Status loaded = mark->load(bytes, boot_now, directory); !loaded) return fail(loaded.error());
  mark->boot_ = boot_now;
  return mark;
}

Result<std::unique_ptr<RocksDbMark>> RocksDbMark::read(rocksdb::Env& env,
                                                       const std::string& directory) {
  const std::string path = directory + "/" + kFileName;
  if (env.FileExists(path).IsNotFound()) return std::unique_ptr<RocksDbMark>();
  std::string bytes;
  const rocksdb::Status status = rocksdb::ReadFileToString(&env, path, &bytes);
  if (!status.ok()) return fail(error_of(status, "cannot read " + path));
  std::unique_ptr<RocksDbMark> mark(new RocksDbMark());
  if (Status loaded = mark->load(bytes, {}, directory); !loaded) return fail(loaded.error());
  return mark;
}

Status RocksDbMark::create_for_checkpoint(rocksdb::Env& env, const std::string& directory,
                                          std::uint64_t sequence) {
  const Result<ManifestExtent> extent = sync_manifest(env, directory);
  if (!extent) return fail(extent.error());
  RocksDbMark mark;
  mark.formatted_ = true;
  mark.written_ = mark.synced_ = sequence;
  mark.manifest_ = *extent;
  return create_file(env, directory, directory + "/" + kFileName, mark.encode());
}

Status RocksDbMark::load(BytesView bytes, const Hash128& boot_now, const std::string& directory) {
  if (decode(bytes, boot_now)) return {};
  if (has_newer_version(bytes)) {
    return fail(newer_format_error(directory, Bytes(bytes.substr(0, kMarkMagic.size()))));
  }
  return fail(ErrorCode::corruption, directory + "/" + kFileName + " is corrupt" + kRejoinRemedy);
}

Bytes RocksDbMark::encode() const {
  Bytes bytes(kMarkMagic);
  ByteWriter writer(bytes);
  writer.fixed<std::uint64_t>(formatted_ ? 1 : 0);
  writer.fixed(written_);
  writer.fixed(synced_);
  writer.fixed(boot_.high);
  writer.fixed(boot_.low);
  writer.fixed(manifest_.number);
  writer.fixed(manifest_.size);
  writer.fixed(crc32c(bytes));
  return bytes;
}

bool RocksDbMark::decode(BytesView bytes, const Hash128& boot_now) {
  if (bytes.size() != kMarkBytes || !bytes.starts_with(kMarkMagic)) return false;
  ByteReader reader(bytes.substr(kMarkMagic.size()));
  formatted_ = reader.fixed<std::uint64_t>() != 0;
  written_ = reader.fixed<std::uint64_t>();
  synced_ = reader.fixed<std::uint64_t>();
  boot_.high = reader.fixed<std::uint64_t>();
  boot_.low = reader.fixed<std::uint64_t>();
  manifest_.number = reader.fixed<std::uint64_t>();
  manifest_.size = reader.fixed<std::uint64_t>();
  const BytesView covered = bytes.substr(0, kMarkBytes - sizeof(std::uint32_t));
  if (reader.fixed<std::uint32_t>() != crc32c(covered)) return false;
  const bool same_start = boot_ == boot_now && boot_now != Hash128{};
  sequence_min_ = same_start ? std::max(written_, synced_) : synced_;
  return true;
}

Status RocksDbMark::begin(std::uint64_t sequence, const ManifestExtent& manifest) {
  const std::lock_guard<std::mutex> lock(mutex_);
  written_ = sequence;
  manifest_ = manifest;
  const bool is_new = !formatted_;
  formatted_ = true;
  if (Status stored = store(); !stored) return stored;
  if (!is_new) return {};
  const rocksdb::Status status = file_->Sync();
  if (!status.ok()) return fail(error_of(status, "cannot sync the WAL high-water mark"));
  return {};
}

Status RocksDbMark::note_written(std::uint64_t sequence) {
  const std::lock_guard<std::mutex> lock(mutex_);
  written_ = std::max(written_, sequence);
  return store();
}

Status RocksDbMark::note_synced(std::uint64_t sequence) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (sequence <= synced_) return {};
  synced_ = sequence;
  return store();
}

Status RocksDbMark::note_manifest(const ManifestExtent& manifest) {
  const std::lock_guard<std::mutex> lock(mutex_);
  // Two of RocksDB's threads may come in either order.
  if (std::pair(manifest.number, manifest.size) <= std::pair(manifest_.number, manifest_.size)) {
    return {};
  }
  manifest_ = manifest;
  return store();
}

Status RocksDbMark::store() {
  const rocksdb::Status status = file_->Write(0, encode());
  if (!status.ok()) return fail(error_of(status, "cannot write the WAL high-water mark"));
  return {};
}

}  // namespace dynakv
