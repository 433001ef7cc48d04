// Reads the layout of the node at an address, as a client would. This lets a node examine a cluster
// that refuses it as a peer, or that it refuses.
//
// One address is asked at a time, and the interval between two grows to kIntervalMax, so other
// nodes cannot make this one do more work than that.
//
// Threads: the reactor's.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "dynakv/node/net/links.h"

namespace dynakv {

class LayoutFetcher final : private LinksHandler, private Greeter {
 public:
  static constexpr std::size_t kQueueLengthMax = 16;
  static constexpr Duration kTimeout = seconds(5);
  static constexpr Duration kIntervalMax = seconds(2);

  struct Source {
    std::string address;
    /// This node had dialled it. Otherwise only the other node had dialled.
    bool was_dialled = false;

    bool operator==(const Source&) const = default;
  };
  struct Fetched {
    Source source;
    Layout layout;
  };

  /// `tls` may be null, and must outlive this object.
  LayoutFetcher(AsioReactor& reactor, StreamFilters* tls, Random random);

  /// Ignored if the source is queued already, or the queue is full.
  void request(Source source);
  /// Runs timers and sends. Returns a layout that has arrived; failures are not reported.
  std::optional<Fetched> advance(Now now);
  Instant next_timer() const;
  void close() { links_.transport().close_all(); }

 private:
  Now link_now() override { return now_; }
  const Greeter& greeter() const override { return *this; }
  void handle_refusal(const Refusal&) override {}
  void handle_peer_up(const Hello& hello) override;
  void handle_peer_down(const NodeId&) override {}
  void handle_peer_message(const NodeId& from, Message&& message) override;
  void handle_dial_failed(const std::string&, const std::string&) override { end_attempt(); }

  NodeId own_id() const override { return id_; }
  Hello hello_for(const NodeId&) const override { return {.role = Role::client, .sender = id_}; }
  Status check_hello(const Hello&) const override { return {}; }
  bool may_stay(const Hello&) const override { return true; }
  bool believes(const NodeId&) const override { return false; }
  Refusal refusal_for(const Hello&, const Error& error) const override { return {error, {}}; }

  /// Has advance() close the connection, which a handler of its input must not.
  void end_attempt() { deadline_ = now_.steady; }

  NodeId id_;
  Now now_;
  std::deque<Source> queue_;
  /// The front of the queue is being asked.
  bool is_asking_ = false;
  /// The end of the attempt, or of the interval after it.
  Instant deadline_;
  Duration interval_ = milliseconds(100);
  std::optional<Fetched> fetched_;
  Links links_;
};

}  // namespace dynakv
