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
// Invariant 4: no Hello speaks of a step that could still be lost. Source: DESIGN §3, "The step
// contract". Invariant 5: a message whose reads wait for the disk is handed in when they have
// ended, in a later step: to the core it is one that came later. Others go past it.
//
// Threads: one strand; the store's sync() may run elsewhere between begin_sync() and end_sync(),
// finish_reads() between begin_reads() and end_reads(), and fetch() at any time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "dynakv/base/timer_queue.h"
#include "dynakv/protocol/effect_queue.h"
#include "dynakv/protocol/handshake.h"
#include "dynakv/protocol/node_core.h"

namespace dynakv {

/// Pause before a batch or a sync that met a full disk is tried again.
inline constexpr Duration kRoomRetryPause = milliseconds(200);
/// Objects that messages may wait for. The next one reads its object from the disk at once, and so
/// holds up whoever sends more.
inline constexpr std::size_t kFetchCountMax = 4096;
/// Of gets that came together, so many wait for the disk together: each waits for the slowest.
inline constexpr std::size_t kFetchTogetherMax = 16;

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
  void expect(std::span<const Message> messages) { core_.expect(messages); }

  // Inputs. Each belongs to the step that is under way, and begins one where there is none.
  void handle_message(Now now, const NodeId& from, Message&& message);
  void handle_peer_up(Now now, const Hello& hello);
  void handle_peer_down(Now now, const NodeId& peer);
  void handle_refusal(Now now, const Refusal& refusal);
  void handle_timer(Now now, TimerId timer);
  /// `waiter`, if there is one, is told when the step is released, or at once of an error.
  void adopt_layout(Now now, const Layout& layout, Waiter waiter = nullptr);
  void form_cluster(Now now, const FirstCluster& first, Waiter waiter = nullptr);

  /// Bytes of requests and answers that the driver holds, in its connections: they count with what
  /// is in flight (AdmissionOptions::in_flight_bytes_max).
  void note_driver_bytes(std::size_t bytes) { driver_bytes_ = bytes; }
  /// All bytes in flight, of the step that is under way too.
  std::size_t in_flight_bytes();
  /// Bytes of the messages that the step has sent so far.
  std::size_t step_bytes() { return out_.bytes(); }

  /// There was an input since the last end_step().
  bool has_open_step() const { return step_is_open_; }
  /// Ends the step and writes its batch. Errors: storage, and what the core failed with; then the
  /// process must end.
  Status end_step(Now now);

  /// True when the store should read ahead now. REQUIRES: the driver then lets it finish_reads(),
  /// and calls end_reads().
  bool begin_reads();
  /// Hands in the messages that waited for that.
  void end_reads(Now now);

  /// The objects that a message waits for, by their keys in the store: one at least.
  struct Fetch {
    std::uint64_t id = 0;
    std::vector<Bytes> keys;
  };
  /// The next one that the driver is to fetch() from the store, on any thread.
  std::optional<Fetch> take_fetch();
  /// Hands in the message that waited for it, unless its sender has gone.
  void end_fetch(Now now, std::uint64_t id);

  /// True when a sync should begin now; it must cover all that is written. REQUIRES: the driver
  /// then syncs the store and calls end_sync().
  bool begin_sync();
  /// Errors: `result`, unless the disk was full: then the sync is tried again.
  Status end_sync(Now now, const Status& result);

  /// The earliest step that may be released: its timers are set, its other effects are the
  /// driver's to perform, in order, and then its waiters are to be told.
  std::optional<WaitingStep> take_released();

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
  void begin_stop() { core_.begin_stop(); }
  bool is_settled() const { return fetching_.empty() && core_.is_settled(); }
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
  struct Unread {
    NodeId from;
    Message message;
    std::size_t bytes = 0;
    std::size_t object_count = 0;
  };
  /// How gets that came together wait for the disk.
  enum class ColdGets : std::uint8_t { together, alone };

  /// What the message is to wait for.
  std::vector<Bytes> slow_objects_of(const Message& message);
  std::vector<Bytes> slow_objects_of(const ReplicaMultiGet& request);
  /// Hands in those whose objects are in memory, and lets the others wait.
  void handle_gets(Now now, const NodeId& from, MultiGet&& request, ColdGets cold_gets);
  void wait_for(std::vector<Bytes> keys, const NodeId& from, Message&& message);
  void end_wait(const Unread& unread);
  void hand_in(Now now, const NodeId& from, Message&& message);
  std::size_t waiting_bytes();
  /// The last batch that effects need not wait for.
  std::uint64_t durable() const;
  void wait_for_room(Now now);
  void note_outcome(const Status& status, Waiter waiter);

  DurableStore& store_;
  const bool effects_wait_for_sync_;
  NodeCore core_;
  Outbox out_;
  std::size_t driver_bytes_ = 0;
  bool step_is_open_ = false;
  /// Messages that the store is to read for, and how many of them it reads for now.
  std::deque<std::pair<NodeId, Message>> unread_;
  std::optional<std::size_t> reading_count_;
  /// Messages that wait for an object, by Fetch::id, and those that take_fetch() has not given yet.
  std::map<std::uint64_t, Unread> fetching_;
  std::deque<Fetch> unfetched_;
  std::uint64_t fetch_count_ = 0;
  std::size_t fetching_bytes_ = 0;
  std::size_t fetching_object_count_ = 0;
  Bytes object_key_;
  std::vector<Waiter> waiters_;
  EffectQueue queue_;
  TimerQueue<TimerId> timers_;
  /// Batches written and synced so far; and being synced.
  std::uint64_t written_ = 0;
  std::uint64_t synced_ = 0;
  std::optional<std::uint64_t> syncing_;
  /// The store keeps the pending batch and adds later steps to it: their effects wait together.
  bool batch_is_held_ = false;
  bool sync_is_held_ = false;
  Instant retry_at_ = Instant::far_future();
  /// At the end of the last step that was released.
  Progress durable_progress_;
  StepCounters counters_;
};

}  // namespace dynakv
