#include "dynakv/node/support/log_writer.h"

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>

#include "dynakv/adapters/system/os.h"

namespace dynakv {

struct LogWriter::Queue {
  // One write for each line, so that those of several nodes do not mix in a pipe.
  void drain() {
    std::unique_lock lock(mutex);
    for (; !lines.empty(); lines.pop_front()) {
      const std::string& line = lines.front();
      lock.unlock();
      os::write_all(descriptor, line);  // not through stdio, whose lock an exit needs
      lock.lock();
      bytes -= line.size();
    }
    has_thread = false;
    drained.notify_all();
  }

  int descriptor = -1;
  std::mutex mutex;
  std::condition_variable drained;
  std::deque<std::string> lines;
  std::size_t bytes = 0;
  /// Lines are rare, so the thread runs only while there are some.
  bool has_thread = false;
};

LogWriter::LogWriter(int descriptor) : queue_(std::make_shared<Queue>()) {
  queue_->descriptor = descriptor;
}

LogWriter::~LogWriter() { flush(); }

bool LogWriter::add(std::string_view line) {
  const std::lock_guard lock(queue_->mutex);
  const bool fits = queue_->bytes + line.size() <= kQueuedBytesMax;
  if (fits) {
    queue_->lines.emplace_back(line);
    queue_->bytes += line.size();
  }
  if (queue_->has_thread) return fits;
  try {
    std::thread([queue = queue_] { queue->drain(); }).detach();
    queue_->has_thread = true;
  } catch (const std::system_error&) {
    queue_->has_thread = false;  // the next line tries again
  }
  return fits;
}

void LogWriter::flush() {
  std::unique_lock lock(queue_->mutex);
  queue_->drained.wait_for(lock, std::chrono::seconds(1), [this] { return !queue_->has_thread; });
}

}  // namespace dynakv
