// The start time of the cluster's last complete backup, for the metrics.
//
// A client that has completed a backup reports it to every node. The time is kept in the file
// LAST_BACKUP of the data directory, as decimal Unix seconds. The file is not synced: after a power
// loss the backup can only appear older than it is.
#pragma once

#include <cstdint>
#include <string>

#include "dynakv/base/result.h"

namespace dynakv {

class LastBackup {
 public:
  /// With an empty `data_dir`, the time is kept only in memory.
  explicit LastBackup(const std::string& data_dir);

  /// Unix seconds; 0 if no backup was reported.
  std::uint64_t started_at() const { return started_at_; }
  /// Records a backup that began so long ago, unless a later one is known. Errors: storage.
  Status record(std::uint64_t age_seconds);

 private:
  const std::string path_;
  std::uint64_t started_at_ = 0;
};

}  // namespace dynakv
