// Keeps a fork from copying OpenSSL's locks while another thread holds one. The child has no such
// thread, so its first call of OpenSSL would hang.
//
// Threads: any.
#pragma once

#include <atomic>
#include <chrono>
#include <thread>

#include "dynakv/adapters/system/os.h"

namespace dynakv {

/// Encloses calls of OpenSSL. A fork waits until no section is open. Sections can be nested.
class OpensslSection {
 public:
  OpensslSection() {
    [[maybe_unused]] static const bool kIsWatching = watch_forks();
    if (depth++ > 0) return;
    for (++open_count; fork_count != 0; ++open_count) {
      --open_count;
      await_zero(fork_count);
    }
  }
  OpensslSection(const OpensslSection&) = delete;
  OpensslSection& operator=(const OpensslSection&) = delete;
  ~OpensslSection() {
    if (--depth == 0) --open_count;
  }

 private:
  static bool watch_forks() {
    os::call_at_forks(begin_fork, end_fork_in_parent, end_fork_in_child);
    return true;
  }
  /// It polls, because a child would inherit the waiters of a condition variable.
  static void await_zero(const std::atomic<int>& count) {
    while (count != 0) std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
  static void begin_fork() {
    ++fork_count;
    await_zero(open_count);
  }
  static void end_fork_in_parent() { --fork_count; }
  static void end_fork_in_child() { fork_count = open_count = 0; }

  static inline std::atomic<int> open_count{0};
  static inline std::atomic<int> fork_count{0};
  static inline thread_local int depth = 0;
};

}  // namespace dynakv
