#include "dynakv/node/disk/last_backup.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <fstream>

#include "dynakv/adapters/system/system_clock.h"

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
  const std::string text = std::to_string(started_at_) + "\n";
  const std::string partial = path_ + ".new";
  const int file = ::open(partial.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (file < 0) return fail(ErrorCode::storage, "cannot create " + partial);
  const bool is_written =
      ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  if (::close(file) != 0 || !is_written || std::rename(partial.c_str(), path_.c_str()) != 0) {
    return fail(ErrorCode::storage, "cannot write " + path_);
  }
  return {};
}

}  // namespace dynakv
