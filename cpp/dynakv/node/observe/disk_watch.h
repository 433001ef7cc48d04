// Follows a node's disk for its operator: logs when it is full or corrupt, and provides its
// counters. It also tells the store how much of its contents is live.
//
// Threads: the node's.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "dynakv/node/support/log.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/core/step_runner.h"
#include "dynakv/protocol/messages/admin/peer_status.h"

namespace dynakv {

class DiskWatch {
 public:
  /// The arguments outlive this object.
  DiskWatch(const NodeOptions& options, DurableStore& store, Log& log)
      : options_(options), store_(store), log_(log) {}

  /// After each step.
  void follow(Instant now, const StepRunner& runner);
  DiskSize size() const;
  /// Their names begin with "node.".
  std::map<std::string, std::uint64_t> counters(const StepRunner& runner) const;

 private:
  bool is_out_of_space(const StepRunner& runner) const;
  void log_corrupt_files();

  const NodeOptions& options_;
  DurableStore& store_;
  Log& log_;
  bool was_full_ = false;
  Instant next_look_at_;
  std::set<std::string> logged_files_;
};

}  // namespace dynakv
