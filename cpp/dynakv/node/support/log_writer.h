// Writes lines to a file descriptor on a thread of its own, so that a reader that has stopped, or a
// log file on a disk that hangs, blocks no caller.
//
// spdlog's asynchronous logger joins its thread, and would thus block the node's shutdown instead.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

namespace dynakv {

class LogWriter {
 public:
  static constexpr std::size_t kQueuedBytesMax = 1U << 20;

  /// The descriptor must stay open.
  explicit LogWriter(int descriptor);
  /// Flushes. A thread that is still blocked then ends by itself.
  ~LogWriter();
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  /// False if the line was dropped, because the queue is full.
  bool add(std::string_view line);
  /// Waits until the queue is written, but at most a second.
  void flush();

 private:
  struct Queue;
  std::shared_ptr<Queue> queue_;
};

}  // namespace dynakv
