// Lets a front end ask the front ends of all other connected members, and answer their calls.
//
// A call is sent at once, so calls reach each member in the order in which they were made, and at
// most once. It ends when all have answered or were disconnected, or after kPeerCallTimeout. A
// suspect is called but not waited for: it may only be busy, for example with a script.
//
// Threads: the node's.
#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/short_list.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

inline constexpr Duration kPeerCallTimeout = seconds(1);

class PeerCalls {
 public:
  struct Network {
    std::function<ShortList<NodeId>()> peers;
    std::function<bool(const NodeId&)> is_suspect;
    std::function<void(Send)> send;
  };

  /// Yields the answers that are not empty.
  class Call {
   public:
    Call(PeerCalls& calls, BytesView payload, const NodeId& only)
        : calls_(calls), payload_(payload), only_(only) {}

    bool await_ready() const noexcept { return !calls_.network_.peers; }
    bool await_suspend(std::coroutine_handle<> caller);
    std::vector<Bytes> await_resume() { return std::move(answers_); }

   private:
    friend class PeerCalls;

    PeerCalls& calls_;
    BytesView payload_;
    /// Nil for all peers.
    NodeId only_;
    ShortList<NodeId> awaited_;
    std::vector<Bytes> answers_;
    Instant deadline_;
    std::coroutine_handle<> caller_;
  };

  /// `now` must outlive this object.
  explicit PeerCalls(const Now& now) : now_(now) {}

  // For a front end. Its coroutine is resumed from advance().

  Call ask_all(BytesView payload) { return {*this, payload, {}}; }
  Call ask(const NodeId& peer, BytesView payload) { return {*this, payload, peer}; }
  /// The handler takes any bytes.
  void set_handler(std::function<Bytes(BytesView)> handler) { handler_ = std::move(handler); }

  // For the node's loop.

  /// Until then, the node has no peers.
  void connect(Network network) { network_ = std::move(network); }
  /// Empty without a handler, or if it throws.
  Bytes answer(BytesView payload) const;
  void handle_answer(const Origin& from, Bytes payload);
  void handle_peer_down(const NodeId& peer);
  bool has_ended_calls() const { return !ended_.empty(); }
  void advance();
  Instant next_timer() const;

 private:
  using Calls = std::map<RequestId, Call*>;

  void stop_awaiting(Calls::iterator call, const NodeId& peer);

  const Now& now_;
  Network network_;
  std::function<Bytes(BytesView)> handler_;
  /// The oldest first.
  Calls open_;
  std::vector<Call*> ended_;
  std::uint64_t call_count_ = 0;
};

}  // namespace dynakv
