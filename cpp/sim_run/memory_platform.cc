#include "sim_run/memory_platform.h"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

namespace dynakv {
namespace {

bool is_refused(std::error_code error) {
  return error == std::errc::no_space_on_device || error.value() == EDQUOT;
}

class MemoryAllocation final : public Allocation {
 public:
  MemoryAllocation(MemoryFiles& files, MemoryFiles::FilePtr file)
      : files_(files), file_(std::move(file)) {}
  MemoryAllocation(const MemoryAllocation&) = delete;
  MemoryAllocation& operator=(const MemoryAllocation&) = delete;
  ~MemoryAllocation() override { files_.release_if_unnamed(*file_); }

  bool extend(std::uint64_t bytes) override {
    if (const auto error = files_.fault_of(FileOperation::allocate, *file_)) {
      return !is_refused(error);
    }
    return files_.allocate(*file_, files_.size(*file_) + bytes);
  }

 private:
  MemoryFiles& files_;
  MemoryFiles::FilePtr file_;
};

}  // namespace

class MemoryPlatform::Task final : public BackgroundTask {
 public:
  Task(MemoryPlatform& platform, Duration delay, Work work)
      : platform_(platform), due_at_(platform.now_ + delay), work_(std::move(work)) {
    platform_.tasks_.push_back(this);
  }
  Task(const Task&) = delete;
  Task& operator=(const Task&) = delete;
  ~Task() override { std::erase(platform_.tasks_, this); }

  void wake() override { is_woken_ = true; }
  bool rest(Duration) override { return true; }

  void run_if_due(const Runner& runner) {
    if (!is_woken_ && platform_.now_ < due_at_) return;
    const bool was_woken = std::exchange(is_woken_, false);
    const auto run = [this] { due_at_ = platform_.now_ + work_(*this); };
    if (!runner(run, was_woken)) is_woken_ = was_woken;
  }

 private:
  MemoryPlatform& platform_;
  Instant due_at_;
  Work work_;
  bool is_woken_ = false;
};

void MemoryPlatform::pass(Duration time, const Runner& runner) {
  now_ = now_ + time;
  for (Task* task : tasks_) task->run_if_due(runner);
}

std::unique_ptr<BackgroundTask> MemoryPlatform::start(const char*, Duration delay,
                                                      BackgroundTask::Work work) {
  return std::make_unique<Task>(*this, delay, std::move(work));
}

std::optional<RocksDbPlatform::Disk> MemoryPlatform::disk_of(const std::string&) {
  return Disk{kDiskBytes, std::min<std::uint64_t>(free_bytes_, files_.room().value_or(SIZE_MAX))};
}

std::optional<RocksDbPlatform::File> MemoryPlatform::file_at(const std::string& path) {
  const MemoryFiles::FilePtr file = files_.find(path);
  if (!file) return std::nullopt;
  const std::size_t size = files_.size(*file);
  // A file that only occupies space has no contents here.
  const bool is_occupying = size == 0 && !path.ends_with(".log");
  return File{.bytes = is_occupying ? files_.allocated_bytes(*file) : size, .link_count = 1};
}

std::unique_ptr<Allocation> MemoryPlatform::allocation_of(const std::string& path) {
  MemoryFiles::FilePtr file = can_allocate_ ? files_.find(path) : nullptr;
  return file ? std::make_unique<MemoryAllocation>(files_, std::move(file)) : nullptr;
}

std::unique_ptr<Allocation> MemoryPlatform::unnamed_allocation(const std::string&) {
  if (!can_allocate_) return nullptr;
  return std::make_unique<MemoryAllocation>(files_, MemoryFiles::create_unnamed());
}

bool MemoryPlatform::occupy(const std::string& path, std::uint64_t bytes) {
  files_.remove(path);
  if (bytes == 0 || !can_allocate_) return true;
  if (const auto error = files_.fault_of(FileOperation::allocate, path)) return !is_refused(error);
  if (files_.allocate(*files_.create(path), bytes)) return true;
  files_.remove(path);
  return false;
}

}  // namespace dynakv
