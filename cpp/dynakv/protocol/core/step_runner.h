// One node's process without its input and output: a NodeCore, the step that is under way, and the
// effects that wait until their step is durable.
//
// A server and the simulator both drive this class, so a rule that stands here is the rule that is
// simulated. The driver hands in what is ready, ends the step, lets the store sync, and performs
// the effects that take_released() gives it. It owns sockets, threads and clocks, virtual or real.
//
// Invariant 1: effects are released in order, and only when the step's batch and all earlier ones
// are durable; where effects do not wait for syncs (DESIGN §8, `os`), when they are written.
// Invariant 2: a batch that finds no room on the disk is kept, and tried again with the next step,
// after kRoomRetryPause at the latest; the effects of its steps wait for it (I22). Invariant 3:
// timers are effects: a core that set one does not see it fire before its step is released.
// Invariant 4: no message speaks of a step that could still be lost. Source: DESIGN §3, "The step
// contract".
//
// Invariant 1 has two exceptions. Nothing waits for a batch that can be made again
// (NodeCore::end_step()). And a message that depends on no unsynced step leaves *early*, once
// its step's batch is written (docs/internals/requests.md). So does the timer of the health check.
//
// Messages reach the core through a ReadScheduler, which holds back those that would block on the
// disk.
//
// Threads: one strand; the store's sync() may run elsewhere between begin_sync() and end_sync().
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/timer_queue.h"
#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/core/read_scheduler.h"
#include "dynakv/protocol/machine/effect_queue.h"
#include "dynakv/protocol/messages/membership/handshake.h"

namespace dynakv {

/// Pause before a batch or a sync that met a full disk is tried again.
inline constexpr Duration kRoomRetryPause = milliseconds(200);

struct StepCounters {
  std::uint64_t steps = 0;
  std::uint64_t batches = 0;
  std::uint64_t disk_full_retries = 0;
};

class StepRunner final : public Greeter {
 public:
  using Waiter = std::function<void(const Status&)>;

  StepRunner(NodeCoreOptions options, DurableStore& store, Random random);

  /// Begins the first step. Errors: as NodeCore::start.
  Status start(Now now, const StartEvidence& evidence);

  /// These will be the next inputs. Only speed depends on it.
  void expect(std::span<const Message> messages) { reads_.prefetch(messages); }

  // Inputs. Each belongs to the step that is under way, and begins one where there is none.
  void handle_message(Now now, const NodeId& from, Message&& message) {
    reads_.submit(step_at(now), from, std::move(message));
  }
  void handle_peer_up(Now now, const Hello& hello);
  void handle_peer_down(Now now, const NodeId& peer);
  void handle_client_closed(const NodeId& client, bool is_connected);
  void handle_refusal(Now now, const Refusal& refusal);
  void handle_timer(Now now, TimerId timer);
  /// `waiter`, if there is one, is told when the step is released, or at once of an error.
  void adopt_layout(Now now, const Layout& layout, Waiter waiter = nullptr);
  void form_cluster(Now now, const FirstCluster& first, Waiter waiter = nullptr);

  /// Bytes of requests and answers that the driver holds, in its connections: they count with what
  /// is in flight (AdmissionOptions::in_flight_bytes_max).
  void note_driver_bytes(std::size_t bytes) { driver_bytes_ = bytes; }
  void note_idle(Duration time) { core_.note_idle(time); }
  void note_user(const NodeId& client, BytesView user) { core_.note_user(client, user); }
  /// All bytes in flight, of the step that is under way too.
  std::size_t in_flight_bytes();
  /// Bytes of the messages that the step has sent so far.
  std::size_t step_bytes() { return out_.bytes(); }

  /// There was an input since the last end_step().
  bool has_open_step() const { return step_is_open_; }
  /// Ends the step and writes its batch. Errors: storage, and what the core failed with; then the
  /// process must end.
  Status end_step(Now now);

  // The driver's side of disk reads: see ReadScheduler.
  using Fetch = ReadScheduler::Fetch;
  bool begin_reads() { return reads_.begin_reads(); }
  void end_reads(Now now) { reads_.end_reads(step_at(now)); }
  std::optional<Fetch> take_fetch() { return reads_.take_fetch(); }
  void end_fetch(Now now, std::uint64_t id) { reads_.end_fetch(step_at(now), id); }

  /// True when a sync should begin now; it must cover all that is written. REQUIRES: the driver
  /// then syncs the store and calls end_sync().
  bool begin_sync();
  /// Errors: `result`, unless the disk was full: then the sync is tried again. `took` is the time
  /// in the store, without any wait for the driver's loop.
  Status end_sync(Now now, const Status& result, Duration took = {});

  /// The earliest step that may be released: its timers are set, its other effects are the
  /// driver's to perform, in order, and then its waiters are to be told. Early messages come as a
  /// step of their own.
  std::optional<WaitingStep> take_released();
  /// Messages are released that should leave before the driver begins a sync.
  bool has_early_effects() const { return !early_.empty(); }

  /// When a full disk is looked at again; far_future() when it is not waited for.
  Instant retry_at() const { return retry_at_; }
  /// That time has come. A step is open then if a batch waits for room.
  void retry();
  bool has_held_batch() const { return batch_is_held_; }

  /// The earliest timer or retry; far_future() when there is none.
  Instant next_wake() const { return std::min(timers_.next(), retry_at_); }
  /// Handles every timer that is due, and the retry.
  void wake(Now now);
  /// When a timer is due; nothing when it is not set.
  std::optional<Instant> timer_at(TimerId timer) const { return timers_.at(timer); }
  /// For drivers that bring timers as inputs of their own time: it is not set any more.
  void take_timer(TimerId timer) { timers_.cancel(timer); }

  /// The process is to end soon: see NodeCore::begin_stop().
  void begin_stop() {
    step_is_open_ = true;
    core_.begin_stop();
  }
  bool is_settled() const { return !reads_.has_fetches() && core_.is_settled(); }
  /// Ends the process cleanly: all is durable then, and all effects are released. Takes the place
  /// of a sync that is under way. REQUIRES: nothing else syncs the store. Errors: disk_full,
  /// storage.
  Status stop(Now now);
  /// Tells all waiters why what they wait for will not come, and drops all effects.
  void abandon(const Status& why);

  // How it introduces itself and whom it lets in: as its core says. A Hello goes out at once, so it
  // speaks of no step that is not released.
  NodeId own_id() const override { return core_.id(); }
  Hello hello_for(const NodeId& peer) const override;
  Status check_hello(const Hello& hello) const override { return core_.check_hello(hello); }
  bool may_stay(const Hello& hello) const override { return core_.may_stay(hello); }
  bool believes(const NodeId& peer) const override { return core_.believes(peer); }
  Refusal refusal_for(const Hello& hello, const Error& error) const override {
    return core_.refusal_for(hello, error);
  }

  const NodeCore& core() const { return core_; }
  const EffectQueue& waiting() const { return queue_; }
  const StepCounters& counters() const { return counters_; }

 private:
  ReadScheduler::Step step_at(Now now) {
    return {now, out_, driver_bytes_ + queue_.bytes(), step_is_open_};
  }
  /// The last batch that effects need not wait for.
  std::uint64_t durable() const;
  /// Whether the step that was just written may send messages early.
  bool may_send_early() const;
  /// Moves the effects that allow it to `early_`.
  void release_early(std::vector<Effect>& effects);
  void wait_for_room(Now now);
  void note_outcome(const Status& status, Waiter waiter);

  DurableStore& store_;
  const bool effects_wait_for_sync_;
  NodeCore core_;
  ReadScheduler reads_{core_, store_};
  Outbox out_;
  std::size_t driver_bytes_ = 0;
  bool step_is_open_ = false;
  std::vector<Waiter> waiters_;
  EffectQueue queue_;
  std::vector<Effect> early_;
  TimerQueue<TimerId> timers_;
  /// Batches written and synced so far; and being synced.
  std::uint64_t written_ = 0;
  std::uint64_t synced_ = 0;
  std::optional<std::uint64_t> syncing_;
  /// A batch that needs no sync counts only with the next one, or at an Outbox::sync().
  bool has_uncounted_batch_ = false;
  /// The store keeps the pending batch and adds later steps to it: their effects wait together.
  bool batch_is_held_ = false;
  bool sync_is_held_ = false;
  Instant retry_at_ = Instant::far_future();
  /// At the end of the last step that was released.
  Progress durable_progress_;
  LayoutStamp durable_stamp_;
  StepCounters counters_;
};

}  // namespace dynakv
