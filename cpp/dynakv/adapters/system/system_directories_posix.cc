#include "dynakv/adapters/system/system_directories.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

namespace dynakv {
namespace {

namespace fs = std::filesystem;

std::error_code last_error() { return {errno, std::generic_category()}; }

Error storage_error(const std::string& action, const std::string& path, std::error_code cause) {
  std::string message = "cannot " + action + " " + path + ": " + cause.message();
  if (cause == std::errc::read_only_file_system) {
    message += "; under systemd, add the directory to the unit's ReadWritePaths";
  }
  return {ErrorCode::storage, message};
}

std::error_code try_to_sync(const char* directory) {
  const int descriptor = ::open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return last_error();
  const std::error_code error = ::fsync(descriptor) == 0 ? std::error_code() : last_error();
  ::close(descriptor);
  return error;
}

}  // namespace

Result<bool> create_private_directory(const std::string& path) {
  fs::path own = path;
  if (!own.has_filename()) own = own.parent_path();  // it ends with a slash
  std::error_code error;
  if (fs::is_directory(own, error)) return false;
  error.clear();
  if (own.has_parent_path()) fs::create_directories(own.parent_path(), error);
  if (error) return fail(storage_error("create", path, error));
  if (::mkdir(own.c_str(), S_IRWXU) == 0) return true;
  const std::error_code cause = last_error();
  if (fs::is_directory(own, error)) return false;
  return fail(storage_error("create", path, cause));
}

Status replace_private_file(const std::string& path, BytesView content) {
  const std::string partial = path + ".new";
  const int file = ::open(partial.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (file < 0) return fail(ErrorCode::storage, "cannot create " + partial);
  const bool is_written =
      ::write(file, content.data(), content.size()) == static_cast<ssize_t>(content.size());
  if (::close(file) != 0 || !is_written || std::rename(partial.c_str(), path.c_str()) != 0) {
    return fail(ErrorCode::storage, "cannot write " + path);
  }
  return {};
}

Status close_to_others(const std::string& directory) {
  constexpr fs::perms kNotOwner = fs::perms::group_all | fs::perms::others_all;
  std::error_code error;
  const fs::file_status found = fs::status(directory, error);
  const bool is_open = (found.permissions() & fs::perms::others_all) != fs::perms::none;
  if (!fs::is_directory(found) || !is_open) return {};
  fs::permissions(directory, kNotOwner, fs::perm_options::remove, error);
  if (error) return fail(storage_error("restrict access to", directory, error));
  // The directory protects its files already; their own modes matter once they are copied.
  for (fs::directory_iterator at(directory, error), end; !error && at != end; at.increment(error)) {
    std::error_code ignored;
    if (!fs::is_regular_file(at->symlink_status(ignored))) continue;
    fs::permissions(at->path(), kNotOwner, fs::perm_options::remove, ignored);
  }
  return {};
}

Status sync_directory(const std::string& directory) {
  const std::error_code error = try_to_sync(directory.c_str());
  if (error) return fail(storage_error("sync", directory, error));
  return {};
}

Status sync_ancestors(const std::string& directory) {
  std::error_code error;
  fs::path path = fs::canonical(directory, error);
  struct stat own {};
  if (!error && ::stat(path.c_str(), &own) != 0) error = last_error();
  if (error) return fail(storage_error("resolve", directory, error));
  while (path.has_relative_path()) {
    path = path.parent_path();
    struct stat ancestor {};
    if (::stat(path.c_str(), &ancestor) != 0 || ancestor.st_dev != own.st_dev) break;
    error = try_to_sync(path.c_str());
    // A directory that this process may not open, or that is read-only, is not one it has changed.
    const bool is_foreign =
        error == std::errc::permission_denied || error == std::errc::operation_not_permitted ||
        error == std::errc::read_only_file_system || error == std::errc::invalid_argument;
    if (error && !is_foreign) return fail(storage_error("sync", path.string(), error));
  }
  return {};
}

std::optional<DiskSpace> disk_space(const std::string& path) {
  struct statvfs found {};
  if (::statvfs(path.c_str(), &found) != 0 || found.f_blocks == 0) return std::nullopt;
  const std::uint64_t block_bytes = found.f_frsize;
  return DiskSpace{found.f_bavail * block_bytes, found.f_blocks * block_bytes};
}

}  // namespace dynakv
