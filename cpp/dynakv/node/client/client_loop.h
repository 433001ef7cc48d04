// The loop of one real client: it drives a ClientSession, which belongs to one thread at a time
// with the connections. A turn takes all replies and submissions that are there, then writes each
// connection once and hands over what has ended.
//
// That thread is run(). But where one thread asks again and again, and waits each time, run() makes
// way and help() takes the turns on the thread that waits: a request then wakes two threads less,
// and 14 % more of them fit into a second. This needs no agreement between several waiting
// threads, because run() takes over as soon as anything else is in flight.
//
// Threads: run() is one; submit(), help(), post(), close() and the board are for others.
#pragma once

#include <atomic>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynakv/base/id_map.h"
#include "dynakv/base/spare_blocks.h"
#include "dynakv/node/client/batch.h"
#include "dynakv/node/client/completion_queue.h"
#include "dynakv/node/client/silent_links.h"
#include "dynakv/node/net/links.h"
#include "dynakv/node/support/mailbox.h"
#include "dynakv/protocol/client/client_session.h"

namespace dynakv {

/// What other threads see of a client without asking its thread.
struct ClientBoard {
  std::shared_ptr<const Layout> layout;
  /// Has a layout and has tried every member once.
  bool connected = false;
  bool ended = false;
  bool is_login_refused = false;
  /// The last thing that went wrong with each contact point.
  std::map<std::string, std::string> contact_errors;
  ClientCounters counters;
};

/// What a client's connections begin with.
struct ClientDoor {
  /// Null: nothing is encrypted.
  std::unique_ptr<StreamFilters> tls;
  Login login;
};

class ClientLoop final : private LinksHandler, private ReactorHandler {
 public:
  ClientLoop(std::vector<std::string> contact_points, const ClientOptions& options, Random random,
             ClientDoor door);

  /// REQUIRES: run() has not begun.
  void set_layout(const Layout& layout, WallTime cluster_time);
  void run();
  void submit(std::shared_ptr<Batch::Parts> batch);
  /// Takes the turns on this thread until the batch is done or the time is over, unless another
  /// thread does so.
  void help(const Batch::Parts& batch, Duration timeout);
  /// No thread is going to help with what is in flight.
  void take_over_soon();
  /// See Client::set_corked().
  void set_corked(bool is_corked);
  void cancel(std::shared_ptr<Batch::Parts> batch);
  void forget_flow(FlowId flow);
  void remember(FlowId flow, std::vector<SeenKey> keys);
  void await_change(WatchWait wait, std::shared_ptr<Batch::Parts> batch);
  void end_watch(WatchId watch);
  void request_end();

  /// Waits until the client is connected or has ended; false at the timeout.
  bool wait_connected(Duration timeout) const;
  ClientBoard board() const;
  WallTime cluster_time() const;
  const NodeId& id() const { return id_; }
  std::size_t in_flight() const { return in_flight_.load(std::memory_order_relaxed); }
  CompletionQueue& completions() { return completions_; }
  ClientEvents& events() { return events_; }

 private:
  struct Place {
    Batch::Parts* batch = nullptr;
    std::size_t index = 0;
  };

  Now link_now() override;
  const Greeter& greeter() const override { return session_; }
  void handle_refusal(const Refusal& refusal) override;
  void handle_peer_up(const Hello& hello) override;
  void handle_peer_down(const NodeId& peer) override;
  void expect(std::span<const Message> messages) override { session_.expect(messages); }
  void note_input() override { now_.reset(); }
  void handle_peer_message(const NodeId& from, Message&& message) override;
  void handle_dial_failed(const std::string& address, const std::string& reason) override;
  void handle_handshake_failed(const HandshakeFailure& failure) override;
  void handle_wake() override;
  /// Where several operations are under way, requests go out together, and so come their answers.
  bool takes_more() override { return places_.size() > 1; }

  void turn();
  /// Leaves the turns to help(), as long as it is called again soon.
  void make_way(std::unique_lock<std::mutex>& turns);
  void end_turn();
  void run_timers();
  void post(Mailbox::Task task);
  /// Numbers the operations. They start with start_admitted() at the latest, in this order.
  void admit(Batch::Parts& parts);
  void start_admitted();
  /// Ends a batch that came after the client had ended.
  void refuse(Batch::Parts& parts);
  void finish_batch(Batch::Parts& parts);
  void cancel_started(const Batch::Parts& parts);
  void finish_woken_waits();
  void perform_effects();
  void send(Send& effect);
  void end_operation(Reply&& reply);
  void finish_place(const Place& place, Reply&& reply);
  /// Dials the members of a layout that the session has learned, and the contact points while none
  /// of them answers.
  void follow_layout();
  void note_event(bool is_warning, std::string text);
  void publish();
  void publish_time();
  void close();

  const std::vector<std::string> contact_points_;
  ClientSession session_;
  /// Of the connected nodes.
  std::map<NodeId, NodeSettings> node_settings_;
  WatchTable watches_{session_.layouts()};
  std::multimap<WatchId, Batch::Parts*> waits_;
  const NodeId id_;
  Outbox out_;
  std::optional<Now> now_;
  TimerQueue<TimerId> timers_;
  IdMap<OperationId, Place> places_;
  std::uint64_t operation_count_ = 0;
  /// The last operations that were counted, until they start. Empty between turns.
  std::vector<Operation*> admitted_;
  std::vector<std::shared_ptr<Batch>> finished_;
  std::map<std::string, std::string> contact_errors_;
  /// The addresses whose failure has been reported since they were last connected.
  std::set<std::string> unreachable_;
  /// The last one since a connection succeeded; it explains why no node can be reached.
  std::string handshake_failure_;
  const bool has_login_;
  /// No node is connected, and the last refusal was of the client's credentials.
  bool is_login_refused_ = false;
  std::shared_ptr<const Layout> layout_;
  std::uint64_t followed_layout_ = 0;
  bool dials_contacts_ = false;
  ClientCounters counters_;
  bool changed_ = false;
  Instant mail_taken_at_;

  /// Held by the thread that takes the turns.
  std::mutex turns_mutex_;
  SpareBlocks spare_;
  bool has_failed_ = false;
  bool has_ended_ = false;
  /// What run() waits for while it makes way.
  std::mutex way_mutex_;
  std::condition_variable way_changed_;
  /// Counts the beginnings and the ends of help(): odd while a thread helps.
  std::atomic<std::uint64_t> helps_{0};
  /// A thread waited for a batch while run() took the turns.
  std::atomic<bool> was_waited_for_{false};
  std::atomic<bool> must_run_{false};

  CompletionQueue completions_;
  ClientEvents events_;
  Mailbox mailbox_;
  std::atomic<bool> is_corked_{false};
  std::atomic<bool> end_requested_{false};
  std::atomic<std::size_t> in_flight_{0};
  /// ReportedTime::offset() of the session.
  std::atomic<std::int64_t> time_offset_{0};
  mutable std::mutex board_mutex_;
  mutable std::condition_variable board_changed_;
  ClientBoard board_;
  AsioReactor reactor_{{}, *this};
  std::unique_ptr<StreamFilters> tls_;
  Links links_;
  SilentLinks silent_links_{links_};
};

}  // namespace dynakv
