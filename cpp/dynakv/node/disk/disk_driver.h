// Does the disk work that a StepRunner asks for, syncs and reads, and reports its end to the
// runner. Whatever would keep the loop waiting runs on other threads.
//
// Threads: the node's; `wake` is called on the others.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "dynakv/node/disk/fetchers.h"
#include "dynakv/node/support/helper.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/node/support/turn_clock.h"
#include "dynakv/protocol/core/step_runner.h"

namespace dynakv {

class DiskDriver {
 public:
  /// The referents outlive the driver. After `wake`, advance() has something to do.
  DiskDriver(const NodeOptions& options, DurableStore& store, StepRunner& runner, TurnClock& clock,
             const std::function<void()>& wake);

  /// Reports what has ended, and begins what is due. Errors: storage; the node must stop.
  Status advance();
  /// Waits for a sync that is under way. The runner is not told of it.
  Status finish_sync();
  /// A sync has been under way for longer than one of small values takes.
  bool is_behind() const;
  std::uint64_t sync_count() const { return sync_count_; }

 private:
  Status advance_reads();
  Status advance_sync();

  StepRunner& runner_;
  TurnClock& clock_;
  std::uint64_t sync_count_ = 0;
  /// Of the last sync. The helper's thread writes it before it reports the result.
  Duration sync_time_;
  Instant sync_began_at_;
  /// Null where nothing waits for a sync.
  std::unique_ptr<Helper> syncer_;
  /// Both are null for a store in memory.
  std::unique_ptr<Helper> reader_;
  std::unique_ptr<Fetchers> fetchers_;
};

}  // namespace dynakv
