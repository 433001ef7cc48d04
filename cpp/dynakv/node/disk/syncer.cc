#include "dynakv/node/disk/syncer.h"

#include <algorithm>
#include <utility>

namespace dynakv {

Syncer::Syncer(std::function<Status()> sync, std::function<Instant()> clock,
               std::function<void()> notify)
    : sync_(std::move(sync)),
      clock_(std::move(clock)),
      helper_(
          "dynakv sync", [this] { return this->sync(); }, std::move(notify)) {}

std::optional<Status> Syncer::begin() {
  if (is_disk_quick()) return sync();
  helper_.request();
  return std::nullopt;
}

Status Syncer::sync() {
  const Instant begun = clock_();
  Status result = sync_();
  times_[count_++ % times_.size()] = clock_() - begun;
  return result;
}

bool Syncer::is_disk_quick() const {
  const auto end = times_.begin() + static_cast<std::ptrdiff_t>(std::min(count_, times_.size()));
  return count_ == 0 || *std::min_element(times_.begin(), end) < kQuickSync;
}

}  // namespace dynakv
