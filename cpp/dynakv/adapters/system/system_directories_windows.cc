// No node keeps data in a directory on Windows.
#include "dynakv/adapters/system/system_directories.h"

namespace dynakv {
namespace {

auto refuse(const std::string& path) {
  return fail(ErrorCode::storage, "cannot keep data in " + path + " on Windows");
}

}  // namespace

Result<bool> create_private_directory(const std::string& path) { return refuse(path); }
Status replace_private_file(const std::string& path, BytesView) { return refuse(path); }
Status close_to_others(const std::string& directory) { return refuse(directory); }
Status sync_directory(const std::string& directory) { return refuse(directory); }
Status sync_ancestors(const std::string& directory) { return refuse(directory); }
std::optional<DiskSpace> disk_space(const std::string&) { return std::nullopt; }

}  // namespace dynakv
