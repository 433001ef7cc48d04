#include "dynakv/protocol/strong/execution/execution.h"

#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/execution/garbage.h"

namespace dynakv::strong {

Execution::Execution(const Dependencies& dependencies, const Draft::Source& source,
                     HeadRecord current, Now now, std::unique_ptr<Fiber> fiber)
    : uses_(dependencies), draft_(source, std::move(current), now), fiber_(std::move(fiber)) {}

bool Execution::advance() {
  if (std::exchange(has_begun_, true)) return fiber_->resume();
  if (fiber_) return fiber_->start([this] { run(); });
  run();
  return true;
}

void Execution::run() {
  const Stamp found = draft_.found_stamp();
  Snapshots& snapshots = draft_.snapshots();
  snapshots.note_draft(draft_.partition(), ballot_, found);
  Executor executor(draft_, uses_.runner, uses_.space);
  uses_.operations.execute(executor, draft_, uses_.options);
  if (uses_.collects_garbage) collect_garbage(draft_);
  // A proposal of an earlier ballot could still be adopted after a read, unless a head displaces
  // it.
  const bool needs_barrier =
      ballot_of(found) != ballot_ && !canary(StrongCanary::first_read_is_no_barrier);
  if (!draft_.failure() && (draft_.has_changes() || needs_barrier)) {
    // The barrier of a single key rewrites its value, and that of a collection only its receipts.
    const bool is_barrier = !draft_.has_changes();
    auto [stamp, record] = draft_.finish();
    const Head& head = draft_.head();
    const bool only_removes =
        is_barrier ? draft_.partition().has_items()
                   : !executor.has_added_data() &&
                         is_removal(uses_.options, head.effects.size(), head.receipts.bytes());
    proposal_ = Proposal{stamp, std::move(record), only_removes};
  }
  if (draft_.was_suspended()) draft_.release();
  snapshots.note_head(draft_.partition(), proposal_ ? proposal_->stamp : found);
}

}  // namespace dynakv::strong
