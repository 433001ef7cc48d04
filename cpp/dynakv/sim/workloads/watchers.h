// Clients that watch a key each, as the Python package does: they read, wait for a change, and read
// again. They poll so seldom that a lost notice shows.
//
// When all has healed, each must become idle, and its last read must have begun after the last
// change of the key (I39).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "dynakv/sim/oracle/oracle.h"
#include "dynakv/sim/plan/plan.h"

namespace dynakv {

class Watchers {
 public:
  /// All must outlive it, and it must outlive the simulation's last step.
  Watchers(const Plan& plan, Simulation& simulation, Oracle& oracle)
      : plan_(plan), simulation_(simulation), oracle_(oracle), cluster_(simulation, plan) {}

  /// Before the first step.
  void schedule();
  /// True if the reply is that of one of its reads.
  bool take(const Reply& reply);
  void wake(WatchId watch) { read(watchers_.at(watch)); }
  /// When everything has healed. It ends the watches.
  void check_end();

 private:
  struct Watcher {
    WatchId id{};
    int client = 0;
    SimKey key;
    bool is_waiting = false;
    bool has_ended = false;
    /// Of an eventual key: what each node stored when the last read began.
    std::vector<std::optional<Object>> copies;
    /// Of a strong key: what the last read returned, and what a later one outside the watch did.
    Bytes seen;
    std::optional<Bytes> latest;
    Instant began_reading_at;
  };
  struct Read {
    Watcher* watcher = nullptr;
    bool is_of_watch = true;
  };

  void read(Watcher& watcher);
  void start(const Read& read);
  /// False if reads keep coming.
  bool become_idle();
  void check_copies(const Watcher& watcher);
  void check_value(const Watcher& watcher);

  const Plan& plan_;
  Simulation& simulation_;
  Oracle& oracle_;
  checks::ClusterProbe cluster_;
  std::map<WatchId, Watcher> watchers_;
  std::map<OperationId, Read> pending_;
  /// When a read last succeeded.
  Instant read_at_;
  /// When the reads outside the watches began.
  Instant compared_at_;
};

}  // namespace dynakv
