// The loop of one real node: it drives a StepRunner on one thread that owns the runner, the store
// and the connections.
//
// A turn: wait for input; hand all that is ready to the runner; end the step; sync it where that is
// due (node/disk/syncer.h); send what is released; write each connection once.
//
// Threads: run() is the thread; post(), request_end() and wait_for_board() are for others.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/node/disk/backups.h"
#include "dynakv/node/disk/fetchers.h"
#include "dynakv/node/disk/syncer.h"
#include "dynakv/node/frontend/data_service.h"
#include "dynakv/node/net/access_control.h"
#include "dynakv/node/net/backpressure.h"
#include "dynakv/node/net/links.h"
#include "dynakv/node/observe/node_status.h"
#include "dynakv/node/observe/request_meter.h"
#include "dynakv/node/server/frontends.h"
#include "dynakv/node/server/node_monitor.h"
#include "dynakv/node/support/helper.h"
#include "dynakv/node/support/log.h"
#include "dynakv/node/support/mailbox.h"
#include "dynakv/protocol/core/local_requests.h"
#include "dynakv/protocol/core/step_runner.h"

namespace dynakv {

/// What other threads see of a node without asking its thread.
struct NodeBoard {
  /// Of the core; a takeover changes it (protocol/membership/rejoin.h).
  NodeId id;
  bool ready = false;
  bool ended = false;
  std::size_t connected_peer_count = 0;
  /// What the last peer said that would not talk to this node; empty: none did.
  std::string refusal;
  /// Behind TLS: the last failed handshake of a dial; empty if there was none.
  std::string handshake_failure;
  /// Why peers would reject the certificate that the node started with; empty if they would not.
  std::string certificate_problem;
  std::optional<Error> failure;
  /// The result of a graceful end.
  Status end_status;
  /// Filled in at the end.
  NodeStatus last_status;
  Bytes last_layout;
};

class NodeLoop final : public FrontendHost, private LinksHandler, private ReactorHandler {
 public:
  enum class End : int { none = 0, graceful = 1, kill = 2 };

  NodeLoop(const NodeOptions& options, std::unique_ptr<DurableStore> store, Random random);

  /// Before run(): listens, starts the core and makes its first step durable.
  Status open(const StartEvidence& evidence, Random random);
  /// Until the end is requested, or something fails; then everything is closed.
  void run();

  void post(Mailbox::Task task) override;
  /// See Node::submit().
  void submit(LocalRequest request, LocalDone done) override;
  void request_end(End end);
  /// Waits until `is_done(board)`; false at the timeout.
  template <typename Predicate>
  bool wait_for_board(Duration timeout, Predicate is_done);
  NodeBoard board() const;

  /// The rest is for open() and for tasks that run on the loop's thread.
  const NodeCore& core() const override { return runner_->core(); }
  const std::string& address() const { return address_; }
  const Frontends& frontends() const { return frontends_; }
  NodeStatus status() const override;
  void set_link_faults(const std::vector<LinkFault>& faults) { links_.set_faults(faults); }
  /// While paused, only tasks run.
  void set_paused(bool paused) { paused_ = paused; }
  Bytes encoded_layout() const;
  /// `done` is called when the layout is durable, or with what went wrong.
  void adopt_layout(const Layout& layout, std::function<void(const Status&)> done);
  /// The same for members whose ids are not known yet; `done` is called before the layout is made.
  void form_cluster(const FirstCluster& first, std::function<void(const Status&)> done);

 private:
  Now link_now() override;
  void note_input() override { now_.reset(); }
  const Greeter& greeter() const override { return *runner_; }
  void handle_refusal(const Refusal& refusal) override;
  void handle_peer_up(const Hello& hello) override;
  void handle_peer_down(const NodeId& peer) override;
  void expect(std::span<const Message> messages) override;
  void handle_peer_message(const NodeId& from, Message&& message) override;
  Status check_client(const ClientProof& proof) override {
    return check_proof(core().layout(), proof);
  }
  Status check_client(const ClientProof& proof, const Body& body) override {
    return access_.authorize(core().layout(), proof, body, links_);
  }
  Status check_older_request(const Body& body) override;
  bool has_room() override { return backpressure_.has_capacity(*runner_); }
  void handle_message_skipped(const NodeId& from, RequestId id) override;
  void handle_dial_failed(const std::string& address, const std::string& reason) override;
  void handle_handshake_failed(const HandshakeFailure& failure) override;
  void handle_resource_shortage(const std::string& reason) override {
    monitor_.handle_resource_shortage(reason);
  }
  void handle_login_failed(const std::string& address) override {
    monitor_.handle_login_failed(address);
  }
  void handle_connection_exception(const std::string& address, const std::string& what) override {
    monitor_.handle_connection_exception(address, what);
  }
  void handle_wake() override;
  /// Writes share a sync. What writes nothing is answered at once, unless it comes through a front
  /// end: there each request has a connection of its own, and only a turn can batch them.
  bool takes_more() override { return store_->has_pending() || service_ != nullptr; }

  /// The driver's counters and gauges; their names begin with "node.".
  std::map<std::string, std::uint64_t> own_counters() const;
  void add_own_counters(StatusReply& reply) const;
  /// Revokes world access to data that an earlier release has written.
  void protect_data();
  std::string name_of_peer(const NodeId& peer) const;

  /// Opens the native port and the front ends.
  Status listen();
  void turn();
  void wait_while_paused();
  void end_turn();
  void run_timers();
  void finish_step();
  void advance_durability();
  void advance_reads();
  void advance_fetches();
  void end_sync(const Status& result);
  void release();
  /// A pause may begin within a turn, which then goes on to its end.
  bool takes_local_requests() const { return !backpressure_.is_input_held() && !paused_; }
  void take_local_requests();
  /// Lets the front ends go on with what has ended, and hands their requests to the runner.
  void advance_service();
  bool has_service_work() const;
  bool is_slice_over() const;
  void send(Send& effect);
  void note_reply(const Send& effect, const ExplainRecord& record);
  void answer_too_large(Send& effect);
  /// True when the node runs an older release, which does not have this message. Who waits for an
  /// answer gets an error.
  bool is_unknown_to(const NodeId& to, const Message& message);
  /// True when too much waits for this node already. A small answer goes out in the message's place
  /// when somebody waits for it.
  bool finds_no_room(const NodeId& to, const Message& message);
  void follow_peers();
  void arm_alarm();
  void publish();
  /// Takes no new requests, and waits for those under way.
  void drain();
  Status end_gracefully();
  void close(const Status& end_status);
  /// Throws: the run ends here.
  [[noreturn]] void stop_for_good(const Error& error);

  const NodeOptions options_;
  Log log_;
  NodeMonitor monitor_{options_, log_};
  std::string address_;
  std::unique_ptr<DurableStore> store_;
  std::unique_ptr<StepRunner> runner_;
  bool paused_ = false;
  std::optional<Now> now_;
  LocalRequests local_;
  Instant drained_by_ = Instant::far_future();
  /// When the front ends must leave the rest of their work to the next turn.
  Instant slice_end_;
  /// Answers of this node to itself, for requests that nobody else can be asked.
  std::vector<std::pair<NodeId, Message>> own_answers_;
  /// Whom to be connected to may have changed.
  bool peers_changed_ = true;
  std::uint64_t followed_peers_ = 0;
  LoopCounters counters_;

  Mailbox mailbox_;
  std::atomic<End> end_{End::none};
  mutable std::mutex board_mutex_;
  mutable std::condition_variable board_changed_;
  NodeBoard board_;

  AsioReactor reactor_{{}, *this};
  AccessControl access_{options_, log_};
  Links links_;
  Backpressure backpressure_{options_, links_};
  /// Null unless the node has an HTTP port or logs slow requests.
  std::unique_ptr<RequestMeter> meter_;
  /// Null unless a front end serves data.
  std::unique_ptr<DataService> service_;
  Frontends frontends_;
  /// Last: they wake the reactor.
  std::unique_ptr<Syncer> syncer_;
  std::unique_ptr<Helper> reader_;
  std::unique_ptr<Fetchers> fetchers_;
  Backups backups_;
};

template <typename Predicate>
bool NodeLoop::wait_for_board(Duration timeout, Predicate is_done) {
  std::unique_lock lock(board_mutex_);
  return board_changed_.wait_for(lock, std::chrono::nanoseconds(timeout.nanoseconds),
                                 [&] { return is_done(board_); });
}

}  // namespace dynakv
