// The messages by which an admin requests a backup of one node.
#pragma once

#include <cstddef>

#include "dynakv/base/bytes.h"

namespace dynakv {

/// Asks a node for a backup of its store (node/disk/backups.h).
struct BackupRequest {
  Bytes name;
};
inline constexpr std::size_t kBackupNameBytesMax = 100;

struct BackupReply {
  /// On the node's machine.
  Bytes directory;
};

}  // namespace dynakv
