// The service under all front ends. It checks a caller's rights and runs operations as a client of
// its own node, without a socket.
//
// It drives the ClientSession that native clients use, so retries, deadlines and `in_doubt` follow
// the same rules. The node admits, meters and forwards these requests like any client's.
//
// Invariant: a coroutine that awaits operations is resumed exactly once, from advance(), unless the
// node stops first. Its owner must keep it alive until then.
//
// Threads: the node's.
#pragma once

#include <algorithm>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/base/id_map.h"
#include "dynakv/base/timer_queue.h"
#include "dynakv/node/frontend/peer_calls.h"
#include "dynakv/node/observe/traffic_meter.h"
#include "dynakv/node/support/node_options.h"
#include "dynakv/protocol/client/client_session.h"
#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {

using Outcome = Reply::Outcome;

/// How long an operation may take if the request does not say.
inline constexpr Duration kServiceTimeout = seconds(5);
/// Of the objects that one request reads at a time.
inline constexpr std::size_t kReadWindowBytes = std::size_t{32} << 20;
/// A client that has ended its input may be gone, or may still read. It gets what is available at
/// once, and that attempt is withdrawn after this time.
inline constexpr Duration kLastAttemptTime = milliseconds(500);

class DataService {
 public:
  /// Awaits operations that run concurrently. Yields their outcomes in the same order.
  class Operations {
   public:
    Operations(DataService& service, const ClientProof* proof, std::span<AnyOperation> operations,
               std::uint64_t waiter = 0)
        : service_(service), proof_(proof), operations_(operations), waiter_(waiter) {}

    bool await_ready() const noexcept { return operations_.empty(); }
    bool await_suspend(std::coroutine_handle<> caller);
    std::vector<Outcome> await_resume() {
      outcomes_.resize(std::min(outcomes_.size(), kept_count_));
      return std::move(outcomes_);
    }

   private:
    friend class DataService;

    void keep(std::size_t index, Outcome&& outcome);
    bool failed_behind_own_reads(const Outcome& outcome) const;

    DataService& service_;
    const ClientProof* proof_;
    std::span<AnyOperation> operations_;
    std::uint64_t waiter_;
    std::vector<Outcome> outcomes_;
    /// Of the objects in `outcomes_`. The outcomes from `kept_count_` on are dropped to meet it.
    std::size_t read_bytes_max_ = SIZE_MAX;
    std::size_t kept_count_ = SIZE_MAX;
    /// Of all objects that have arrived.
    std::size_t read_bytes_ = 0;
    /// The argument of read_some(), or null; and its value when these operations began.
    std::uint64_t* received_bytes_ = nullptr;
    std::uint64_t received_bytes_before_ = 0;
    std::size_t waiting_ = 0;
    std::coroutine_handle<> caller_;
  };

  /// Awaits a time.
  struct Pause {
    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> caller) const {
      service.paused_.emplace(end, caller);
    }
    void await_resume() const noexcept {}

    DataService& service;
    Instant end;
  };

  /// The options must outlive the service.
  DataService(const NodeOptions& options, Random random, RingSource ring_source = nullptr);

  // For front ends.

  /// Moves from the operations. One that the caller may not run yields an `auth` error.
  Operations run(const ClientProof& proof, std::span<AnyOperation> operations) {
    return {*this, &proof, operations};
  }
  /// The same for gets, but may yield only the first few outcomes, or none; the caller asks for the
  /// others again. They end at kReadWindowBytes, and before a get that ran out of time or memory
  /// while the caller was receiving large values. `received_bytes` sums all of the caller's gets.
  Operations read_some(const ClientProof& proof, std::span<AnyOperation> gets,
                       std::uint64_t& received_bytes) {
    Operations reads(*this, &proof, gets);
    reads.read_bytes_max_ = kReadWindowBytes;
    reads.received_bytes_ = &received_bytes;
    reads.received_bytes_before_ = received_bytes;
    return reads;
  }
  /// Like run(), with the node's own authority.
  Operations run_unchecked(std::span<AnyOperation> operations) {
    return {*this, nullptr, operations};
  }
  /// Runs one write that may wait for a lock or for keys. `waiter` names it for withdraw(), and is
  /// unique, or zero if it needs no name. A named write is withdrawn when its caller loses the
  /// right to it.
  Operations run_as_waiter(const ClientProof& proof, AnyOperation& write, std::uint64_t waiter) {
    return {*this, &proof, {&write, 1}, waiter};
  }
  /// See ClientSession::withdraw(). Does nothing if no such write is in flight.
  void withdraw(std::uint64_t waiter);
  /// See ClientSession::give_up().
  void give_up(BytesView bucket) { session_.give_up(bucket, out_); }
  /// Starts an operation with the node's own authority, and ignores its outcome.
  void start_unawaited(AnyOperation operation);
  /// Withdraws the waiter's write at that time, unless it has ended by then.
  void withdraw_at(std::uint64_t waiter, Instant at) { withdrawals_.set(waiter, at); }
  Pause pause(Duration time) { return {*this, now_.steady + time}; }
  PeerCalls& peers() { return peers_; }
  /// Errors: auth.
  Status check_right(const ClientProof& proof, const NeededRight& needed);
  /// Null before the node has one. Valid until the caller suspends.
  const Layout* layout() const { return core_ != nullptr ? core_->layout() : nullptr; }
  /// The cluster's time in the node's current turn.
  Now now() const { return now_; }
  /// The node is comparing its clock with the members', so now() may be about to change.
  bool is_time_in_doubt() const;
  Random& random() { return random_; }
  std::size_t value_bytes_max() const { return value_bytes_max_; }
  bool creates_strong_databases() const { return creates_strong_databases_; }
  /// Whether a new operation would spend its timeout in a queue, behind large values.
  bool is_congested() const { return session_.is_congested(node_); }
  /// Whether this many more bytes would leave little of `in_flight_bytes_max`, since each value in
  /// flight has several copies. A few small values never hold up a large one.
  bool lacks_memory_for(std::size_t bytes) const {
    return held_bytes_ >= ample_bytes_ / 4 && held_bytes_ + bytes > ample_bytes_;
  }
  /// Whether the front ends have used their share of this turn. Long work must then suspend, and
  /// continue in a later one.
  bool is_slice_over() const { return is_slice_over_ && is_slice_over_(); }

  // For the node's loop.

  /// The sender of its requests.
  const NodeId& id() const { return session_.id(); }
  /// Decides is_slice_over(), which is otherwise always false.
  void set_slice(std::function<bool()> is_over) { is_slice_over_ = std::move(is_over); }
  /// Counts the callers' operations there. It must outlive the service.
  void set_meter(TrafficMeter& meter) { meter_ = &meter; }
  /// Whose operation the request belongs to; empty if that is unknown.
  BytesView user_of(RequestId request) const;
  /// Call before input is handled. The core must outlive all later calls.
  void begin_turn(Now now, const NodeCore& core);
  /// A released message of the core to id().
  void receive(Message&& message);
  /// Runs timers, resumes the coroutines whose operations have ended, and queues new requests.
  void advance();
  /// Whether advance() has something to do now.
  bool has_work() const {
    return !out_.empty() || failure_ || peers_.has_ended_calls() || has_ended_pause();
  }
  bool has_requests() const { return !requests_.empty(); }
  /// The next message for the core.
  std::optional<Message> take_request();
  Instant next_timer() const;
  /// The keys and values of the operations in flight.
  std::size_t held_bytes() const { return held_bytes_; }
  std::uint64_t requests_denied() const { return requests_denied_; }

 private:
  struct Place {
    /// Null if nothing awaits it.
    Operations* batch = nullptr;
    std::size_t index = 0;
    std::size_t bytes = 0;
  };
  struct WaitingWrite {
    OperationId operation{};
    const ClientProof* proof = nullptr;
    std::optional<Right> right;
    Bytes bucket;
  };

  bool has_ended_pause() const { return !paused_.empty() && paused_.begin()->first <= now_.steady; }
  void start(Operations& batch, std::size_t index);
  void withdraw_unauthorized();
  void perform(Effect& effect);
  void finish(Reply&& reply);

  const std::size_t value_bytes_max_;
  const std::size_t ample_bytes_;
  const bool creates_strong_databases_;
  const NodeCore* core_ = nullptr;
  TrafficMeter* meter_ = nullptr;
  /// The ID under which the session knows the node; a takeover changes it.
  NodeId node_;
  Now now_;
  Random random_;
  ClientSession session_;
  Outbox out_;
  TimerQueue<TimerId> timers_;
  std::multimap<Instant, std::coroutine_handle<>> paused_;
  PeerCalls peers_{now_};
  std::deque<Message> requests_;
  IdMap<OperationId, Place> places_;
  /// By waiter.
  std::map<std::uint64_t, WaitingWrite> waiting_writes_;
  TimerQueue<std::uint64_t> withdrawals_;
  /// The layout under which their rights were last checked.
  LayoutVersion checked_layout_{};
  std::uint64_t operation_count_ = 0;
  std::size_t held_bytes_ = 0;
  std::uint64_t requests_denied_ = 0;
  std::function<bool()> is_slice_over_;
  /// Thrown inside the session, which all callers share. advance() throws it again.
  std::exception_ptr failure_;
};

}  // namespace dynakv
