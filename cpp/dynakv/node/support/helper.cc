#include "dynakv/node/support/helper.h"

#include <exception>
#include <string>
#include <utility>

#include "dynakv/adapters/system/os.h"
#include "dynakv/base/check.h"
#include "dynakv/node/support/resources.h"

namespace dynakv {

Helper::Helper(const char* name, std::function<Status()> work, std::function<void()> notify)
    : work_(std::move(work)), notify_(std::move(notify)), thread_([this, name] {
        os::name_thread(name);
        run();
      }) {}

Helper::~Helper() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void Helper::request() {
  DYNAKV_CHECK(!busy_);
  busy_ = true;
  {
    const std::lock_guard lock(mutex_);
    requested_ = true;
  }
  changed_.notify_all();
}

std::optional<Status> Helper::take_result() {
  if (!busy_) return std::nullopt;
  const std::lock_guard lock(mutex_);
  if (result_) busy_ = false;
  return std::exchange(result_, std::nullopt);
}

Status Helper::wait() {
  DYNAKV_CHECK(busy_);
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return result_.has_value(); });
  busy_ = false;
  return *std::exchange(result_, std::nullopt);
}

Status Helper::work() {
  // A failed check throws where its handler does (in Python's module); it must not end the process
  // from here.
  try {
    return work_();
  } catch (const std::exception& error) {
    return fail(ErrorCode::internal, std::string("a check failed: ") + error.what());
  }
}

void Helper::run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return requested_ || stopping_; });
    if (stopping_) return;
    requested_ = false;
    lock.unlock();
    Status status = work();
    lock.lock();
    result_ = std::move(status);
    lock.unlock();
    changed_.notify_all();
    notify_();
    lock.lock();
  }
}

}  // namespace dynakv
