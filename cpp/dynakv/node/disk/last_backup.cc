#include "dynakv/node/disk/last_backup.h"

#include <algorithm>
#include <charconv>
#include <fstream>

#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/adapters/system/system_directories.h"

namespace dynakv {

LastBackup::LastBackup(const std::string& data_dir)
    : path_(data_dir.empty() ? "" : data_dir + "/LAST_BACKUP") {
  std::string text;
  if (path_.empty() || !std::getline(std::ifstream(path_), text)) return;
  std::from_chars(text.data(), text.data() + text.size(), started_at_);
}

Status LastBackup::record(std::uint64_t age_seconds) {
  const auto now = static_cast<std::uint64_t>(system_now().wall.milliseconds / 1000);
  // A time in the future comes from a clock that has been corrected since.
  started_at_ = std::max(started_at_ > now ? 0 : started_at_, now - std::min(now, age_seconds));
  if (path_.empty()) return {};
  return replace_private_file(path_, std::to_string(started_at_) + "\n");
}

}  // namespace dynakv
