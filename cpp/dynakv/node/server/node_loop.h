// The loop of one real node: it drives a StepRunner on one thread that owns the runner, the store
// and the connections.
//
// A turn: wait for input; hand all that is ready to the runner; end the step; sync it where that is
// due (node/disk/disk_driver.h); send what is released; write each connection once.
//
// Threads: run() is the thread; post(), request_end() and board() are for others.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynakv/node/disk/backups.h"
#include "dynakv/node/disk/disk_driver.h"
#include "dynakv/node/frontend/data_service.h"
#include "dynakv/node/net/access_control.h"
#include "dynakv/node/net/backpressure.h"
#include "dynakv/node/net/links.h"
#include "dynakv/node/net/message_sender.h"
#include "dynakv/node/observe/disk_watch.h"
#include "dynakv/node/observe/node_status.h"
#include "dynakv/node/server/cluster_finder.h"
#include "dynakv/node/server/frontends.h"
#include "dynakv/node/server/node_board.h"
#include "dynakv/node/server/node_monitor.h"
#include "dynakv/node/server/peer_follower.h"
#include "dynakv/node/server/request_observer.h"
#include "dynakv/node/support/log.h"
#include "dynakv/node/support/mailbox.h"
#include "dynakv/protocol/core/step_runner.h"
#include "dynakv/protocol/operations/partition.h"

namespace dynakv {

class NodeLoop final : public FrontendHost, private LinksHandler, private ReactorHandler {
 public:
  enum class End : int { none = 0, graceful = 1, kill = 2 };

  NodeLoop(const NodeOptions& options, std::shared_ptr<DurableStore> store, Random random);

  /// Before run(): listens, starts the core and makes its first step durable.
  Status open(const StartEvidence& evidence, Random random);
  /// Until the end is requested, or something fails; then everything is closed.
  void run();

  /// Runs the task in a later turn, or with `running` false if the node ends first.
  void post(Mailbox::Task task);
  void request_end(End end);
  const SharedBoard& board() const { return board_; }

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
  Now link_now() override { return clock_.now(); }
  void note_input() override { clock_.expire(); }
  const Greeter& greeter() const override { return *runner_; }
  void complete_padding(HelloPadding& padding, bool is_for_client) const override;
  void handle_caller(const Hello& hello) override {
    finder_->note_caller(link_now().steady, hello);
  }
  void handle_refusal(const Refusal& refusal) override;
  void handle_peer_up(const Hello& hello) override;
  void handle_peer_down(const NodeId& peer) override;
  void handle_client_closed(const NodeId& client, bool is_connected) override {
    runner_->handle_client_closed(client, is_connected);
  }
  void handle_client_up(const NodeId& client, const ClientProof& proof) override {
    if (!user_of(proof).empty()) runner_->note_user(client, user_of(proof));
  }
  void expect(std::span<const Message> messages) override;
  void handle_peer_message(const NodeId& from, Message&& message) override;
  Status check_login(const ClientProof& proof) override {
    return check_proof(core().layout(), proof);
  }
  Status check_client(const ClientProof& proof, const Body& body) override {
    return access_.authorize(core().layout(), proof, body);
  }
  bool has_room() override { return backpressure_.has_capacity(*runner_); }
  void handle_message_skipped(const NodeId& from, RequestId id) override;
  void handle_unreachable(const std::string& address, const std::string& reason) override {
    monitor_.handle_unreachable(address, reason);
  }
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
  /// pause() returns within a turn, which must not go on to read what its caller sends next.
  bool takes_more() override { return !paused_ && (store_->has_pending() || serves_data_); }

  /// The driver's counters and gauges; their names begin with "node.".
  std::map<std::string, std::uint64_t> own_counters() const;
  void add_own_counters(StatusReply& reply) const;
  /// Revokes world access to data that an earlier release has written.
  void protect_data();
  std::string name_of_peer(const NodeId& peer) const;

  /// Opens the native port and the front ends.
  Status listen();
  Status start_core(const StartEvidence& evidence, Random random);
  void turn();
  void wait_while_paused();
  void end_turn();
  void run_timers();
  void check_for_stall();
  void finish_step();
  void release();
  /// A pause may begin within a turn, which then goes on to its end.
  bool takes_local_requests() const { return !backpressure_.is_input_held() && !paused_; }
  /// Lets the front ends go on with what has ended, and hands their requests to the runner.
  void advance_service();
  bool has_service_work() const;
  bool is_slice_over() const;
  void send(Send& effect);
  void report_activity(const Origin& client);
  Bytes answer_call(BytesView payload) const;
  void follow_peers() { peers_.follow(core(), finder_->contacts()); }
  /// The other nodes that can be sent a PeerCall now.
  ShortList<NodeId> callable_peers() const;
  void arm_alarm();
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
  std::shared_ptr<DurableStore> store_;
  DiskWatch disk_watch_{options_, *store_, log_};
  std::unique_ptr<Interpreter> interpreter_;
  std::unique_ptr<StepRunner> runner_;
  bool paused_ = false;
  const bool serves_data_ = options_.http_api || !options_.resp.empty();
  TurnClock clock_;
  StallWatch stalls_;
  Instant drained_by_ = Instant::far_future();
  /// When the front ends must leave the rest of their work to the next turn.
  Instant slice_end_;
  std::uint64_t requests_skipped_ = 0;
  std::uint64_t write_replies_ = 0;

  Mailbox mailbox_;
  std::atomic<End> end_{End::none};
  SharedBoard board_;

  AsioReactor reactor_{{}, *this};
  AccessControl access_{options_, log_};
  LoginChanges logins_;
  Links links_;
  std::optional<ClusterFinder> finder_;
  PeerFollower peers_{links_};
  Backpressure backpressure_{options_, links_};
  MessageSender sender_{links_, backpressure_, [this](Send& effect) { send(effect); }};
  RequestObserver observer_;
  /// Null without a front end.
  std::unique_ptr<DataService> service_;
  Frontends frontends_;
  /// Last: they wake the reactor.
  std::unique_ptr<DiskDriver> disk_;
  Backups backups_;
};

}  // namespace dynakv
