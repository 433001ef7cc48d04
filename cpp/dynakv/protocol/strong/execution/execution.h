// Turns the queued operations of a partition into one proposal. With a fiber, a long program takes
// several steps; destroying the execution in between discards all that it has done.
//
// A *unit* of work is a record or 1 KiB. A program is suspended after 2,048 units or 10 ms of Lua.
// It is discarded at its deadline, or if the slot's ballot has changed, which a lost record or a
// new layout also causes. Encoding, storing and reading one head are not sliced, nor is sorting a
// reply.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "dynakv/protocol/strong/execution/operation_queue.h"

namespace dynakv::strong {

class Execution {
 public:
  struct Dependencies {
    OperationQueue& operations;
    OperationRunner& runner;
    const StrongOptions& options;
    Executor::Space space;
    bool collects_garbage = true;
  };
  struct Proposal {
    Stamp stamp = 0;
    Bytes record;
    /// See StrongAsk.
    bool only_removes = false;
  };

  /// `fiber` is that of the source.
  Execution(const Dependencies& dependencies, const Draft::Source& source, HeadRecord current,
            Now now, std::unique_ptr<Fiber> fiber);

  /// Runs one slice, and returns whether it was the last.
  bool advance();

  Stamp ballot() const { return ballot_; }
  bool follows_failed_probe() const { return uses_.space.only_removals != nullptr; }
  /// It has left garbage that a further execution would erase.
  bool has_garbage() const {
    return uses_.collects_garbage && draft_.head().keys.has_garbage() && !draft_.failure();
  }
  const Draft& draft() const { return draft_; }
  /// At the end. Nothing if the draft has failed or needs no proposal.
  std::optional<Proposal>& proposal() { return proposal_; }
  std::unique_ptr<Fiber> take_fiber() { return std::move(fiber_); }

 private:
  void run();

  Dependencies uses_;
  Draft draft_;
  Stamp ballot_ = draft_.ballot();
  std::optional<Proposal> proposal_;
  bool has_begun_ = false;
  /// The last member, since its stack refers to the others.
  std::unique_ptr<Fiber> fiber_;
};

}  // namespace dynakv::strong
