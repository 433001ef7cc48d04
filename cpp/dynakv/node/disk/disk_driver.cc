#include "dynakv/node/disk/disk_driver.h"

#include <utility>

#include "dynakv/adapters/system/system_clock.h"

namespace dynakv {

DiskDriver::DiskDriver(const NodeOptions& options, DurableStore& store, StepRunner& runner,
                       TurnClock& clock, const std::function<void()>& wake)
    : runner_(runner), clock_(clock) {
  if (options.storage != StorageKind::rocksdb) return;
  if (options.durability == Durability::group) {
    const auto sync = [this, &store] {
      const Instant begun = system_now().steady;
      Status synced = store.sync();
      sync_time_ = system_now().steady - begun;
      return synced;
    };
    syncer_ = std::make_unique<Helper>("dynakv sync", sync, wake);
  }
  const auto read = [&store] {
    store.finish_reads();
    return Status();
  };
  reader_ = std::make_unique<Helper>("dynakv read", read, wake);
  fetchers_ = std::make_unique<Fetchers>(
      kFetcherCount, [&store](std::span<const Bytes> keys) { return store.fetch(keys); }, wake);
}

Status DiskDriver::advance() {
  if (Status read = advance_reads(); !read) return read;
  return advance_sync();
}

Status DiskDriver::finish_sync() {
  return syncer_ != nullptr && syncer_->is_busy() ? syncer_->wait() : Status();
}

Status DiskDriver::advance_reads() {
  if (reader_ == nullptr) return {};
  if (const auto result = reader_->take_result()) {
    if (!*result) return *result;
    runner_.end_reads(clock_.now());
  }
  if (!reader_->is_busy() && runner_.begin_reads()) reader_->request();
  for (const std::uint64_t id : fetchers_->take_ended()) runner_.end_fetch(clock_.now(), id);
  while (auto wish = runner_.take_fetch()) fetchers_->add(std::move(*wish));
  return fetchers_->advance();
}

bool DiskDriver::is_behind() const {
  return syncer_ != nullptr && syncer_->is_busy() &&
         clock_.now().steady - sync_began_at_ > milliseconds(10);
}

Status DiskDriver::advance_sync() {
  if (syncer_ == nullptr)
    return runner_.begin_sync() ? runner_.end_sync(clock_.now(), {}) : Status();
  if (const auto result = syncer_->take_result()) {
    Status ended = runner_.end_sync(clock_.now(), *result, sync_time_);
    if (!ended) return ended;
  }
  if (syncer_->is_busy() || !runner_.begin_sync()) return {};
  ++sync_count_;
  sync_began_at_ = clock_.now().steady;
  syncer_->request();
  return {};
}

}  // namespace dynakv
