// Directories that hold a node's data: their permissions, their durability and their free space.
//
// Permissions are set explicitly, because the umask belongs to the program that hosts the node.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"

namespace dynakv {

/// Creates a directory with mode 0700, and its missing parents with the default mode. Returns
/// false, and changes nothing, if the directory exists. Errors: storage.
Result<bool> create_private_directory(const std::string& path);

/// Writes a file with mode 0600 under another name, and renames it, without a sync.
/// Errors: storage.
Status replace_private_file(const std::string& path, BytesView content);

/// Removes group and world access from a directory that the world can access, and from its files.
/// Group access without world access is an operator's choice, and stays. Does nothing if there is
/// no such directory. Errors: storage.
Status close_to_others(const std::string& directory);

/// Makes the entries of a directory durable. Errors: storage.
Status sync_directory(const std::string& directory);

/// Makes the path to a directory durable: syncs each of its ancestors on the same file system.
/// Errors: storage.
Status sync_ancestors(const std::string& directory);

struct DiskSpace {
  /// Available to unprivileged processes.
  std::uint64_t free_bytes = 0;
  std::uint64_t total_bytes = 0;
};

/// Of the file system that holds `path`; nothing if it does not report its size.
std::optional<DiskSpace> disk_space(const std::string& path);

}  // namespace dynakv
