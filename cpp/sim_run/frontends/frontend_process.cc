#include "sim_run/frontends/frontend_process.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "dynakv/base/check.h"
#include "dynakv/node/frontend/data_service.h"
#include "dynakv/node/server/frontends.h"
#include "dynakv/protocol/messages/replication/peer_call_messages.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv::frontend_sim {
namespace {

constexpr Duration kTurnDelayMean = microseconds(30);
/// How often a paused process looks whether it has been resumed.
constexpr Duration kResumeCheckInterval = milliseconds(100);

NodeOptions options_of(const Simulation& simulation, int node, const FrontendLimits& limits) {
  NodeOptions options{.name = simulation.node(node).name(),
                      .http = "127.0.0.1:80",
                      .http_api = true,
                      .resp = "127.0.0.1:6379",
                      .creates_strong_databases = false,
                      .script_timeout = seconds(2),
                      .protocol = simulation.options().protocol,
                      .output_bytes_max = limits.output_bytes};
  options.protocol.admission.in_flight_bytes_max = 4 * limits.budget_bytes;
  return options;
}

class NodeFrontends final : public FrontendProcess,
                            public std::enable_shared_from_this<NodeFrontends>,
                            private FrontendHost,
                            private ConnectionProblems {
 public:
  NodeFrontends(Simulation& simulation, Oracle& oracle, int node, const FrontendLimits& limits,
                Random random);

  const NodeId& service_id() const override { return service_.id(); }
  void receive(const Message& message) override {
    replies_.push_back(message);
    wake_at(simulation_.now());
  }
  void hear(const NodeId& peer, std::optional<Message> message) override {
    heard_.emplace_back(peer, std::move(message));
    wake_at(simulation_.now());
  }
  void accept(Protocol protocol, std::shared_ptr<SimSocket> socket) override;
  std::string leftovers() const override;

 private:
  const NodeCore& core() const override { return simulation_.node(node_).core(); }
  NodeStatus status() const override {
    return {.id = core().id(), .slots = core().slots_owned(), .counters = core().counters()};
  }
  void handle_connection_exception(const std::string&, const std::string& what) override {
    report("I34", "threw an exception: " + what);
  }

  void report(const std::string& invariant, const std::string& problem) {
    oracle_.report(invariant, "a front end of " + options_.name + " " + problem);
  }
  std::unique_ptr<Transport> make_transport(const TransportOptions& options,
                                            TransportHandler& handler);
  void wake_at(Instant at);
  void take_turn();
  void serve_peers();
  void flush_within_budget();
  std::uint64_t dropped_count() const;

  Simulation& simulation_;
  Oracle& oracle_;
  const int node_;
  const NodeOptions options_;
  Random random_;
  DataService service_;
  RequestMeter meter_;
  /// The front ends own them.
  std::vector<SimTransport*> transports_;
  Frontends frontends_;
  /// Those that have seen no trouble yet.
  std::vector<std::shared_ptr<SimSocket>> calm_sockets_;
  std::vector<Message> replies_;
  std::vector<std::pair<NodeId, std::optional<Message>>> heard_;
  /// How often the front ends may still ask before the time slice of this turn is over.
  std::int64_t slice_left_ = 0;
  Instant next_turn_ = Instant::far_future();
};

NodeFrontends::NodeFrontends(Simulation& simulation, Oracle& oracle, int node,
                             const FrontendLimits& limits, Random random)
    : simulation_(simulation),
      oracle_(oracle),
      node_(node),
      options_(options_of(simulation, node, limits)),
      random_(random),
      service_(options_, random.stream("data service"),
               [&simulation](const Layout& layout) { return simulation.ring_of(layout); }) {
  service_.set_slice([this] { return --slice_left_ < 0; });
  service_.peers().connect(
      {[this] { return simulation_.callable_peers(node_); },
       [this](const NodeId& id) { return simulation_.node(node_).core().is_suspect(id); },
       [this](const Send& call) { simulation_.send_call(node_, call); }});
  const FrontendPlatform platform{
      [this](const TransportOptions& options, TransportHandler& handler) {
        return make_transport(options, handler);
      },
      [this] { return simulation_.now_at(node_); }};
  const FrontendContext context{.options = options_,
                                .node_address = options_.listen,
                                .host = *this,
                                .platform = platform,
                                .problems = *this,
                                .meter = &meter_,
                                .service = &service_};
  DYNAKV_CHECK(frontends_.open(context, false).has_value());
}

std::unique_ptr<Transport> NodeFrontends::make_transport(const TransportOptions& options,
                                                         TransportHandler& handler) {
  auto transport = std::make_unique<SimTransport>(
      options, handler, [this](const std::string& what) { handle_connection_exception({}, what); });
  transports_.push_back(transport.get());
  return transport;
}

void NodeFrontends::accept(Protocol protocol, std::shared_ptr<SimSocket> socket) {
  calm_sockets_.push_back(socket);
  const std::string& address = protocol == Protocol::redis ? options_.resp : options_.http;
  socket->wake_server = [this] { wake_at(simulation_.now()); };
  (*std::ranges::find(transports_, address, &SimTransport::address))->accept(std::move(socket));
  wake_at(simulation_.now());
}

void NodeFrontends::wake_at(Instant at) {
  const Instant due = std::max(at, simulation_.now()) + exponential(random_, kTurnDelayMean);
  if (due >= next_turn_) return;
  next_turn_ = due;
  simulation_.at(due, [weak = weak_from_this(), due] {
    const auto self = weak.lock();
    if (self && self->next_turn_ == due) self->take_turn();
  });
}

void NodeFrontends::take_turn() {
  next_turn_ = Instant::far_future();
  SimNode& node = simulation_.node(node_);
  if (node.is_paused()) return wake_at(simulation_.now() + kResumeCheckInterval);
  slice_left_ =
      random_.chance(1, 4) ? random_.between(0, 5) : std::numeric_limits<std::int64_t>::max();
  const Now now = simulation_.now_at(node_);
  for (SimTransport* transport : transports_) transport->poll();
  frontends_.run_timers(now.steady);
  service_.begin_turn(now, core());
  for (Message& reply : std::exchange(replies_, {})) service_.receive(std::move(reply));
  const Layout* layout = core().layout();
  if (layout != nullptr &&
      (!core().availability().reaches_all() || layout->move.stage != MoveStage::settled)) {
    for (const auto& socket : std::exchange(calm_sockets_, {})) socket->has_seen_trouble = true;
  }
  serve_peers();
  do {
    service_.advance();
    frontends_.serve();
  } while (service_.has_work() && !service_.is_slice_over());
  while (auto request = service_.take_request()) node.deliver(service_.id(), std::move(*request));
  flush_within_budget();

  const bool has_input = std::ranges::any_of(
      transports_, [](const SimTransport* transport) { return transport->has_input(); });
  if (has_input || service_.has_work()) return wake_at(simulation_.now());
  const Instant timer = std::min(frontends_.next_timer(), service_.next_timer());
  if (timer != Instant::far_future()) wake_at(simulation_.when(node_, timer));
}

void NodeFrontends::serve_peers() {
  PeerCalls& peers = service_.peers();
  for (auto& [peer, message] : std::exchange(heard_, {})) {
    if (!message) {
      peers.handle_peer_down(peer);
    } else if (auto* answer = get_if<PeerAnswer>(&message->body)) {
      peers.handle_answer({peer, message->id}, std::move(answer->payload));
    } else {
      const Bytes& payload = get_as<PeerCall>(message->body).payload;
      simulation_.send_call(node_, Send({peer}, message->id, PeerAnswer{peers.answer(payload)}));
    }
  }
}

std::uint64_t NodeFrontends::dropped_count() const {
  std::uint64_t count = 0;
  for (const SimTransport* transport : transports_) count += transport->dropped_count();
  return count;
}

void NodeFrontends::flush_within_budget() {
  const std::size_t budget = frontend_budget(options_);
  const std::size_t held = frontends_.held_bytes();
  const std::uint64_t dropped_before = dropped_count();
  frontends_.flush();
  const bool has_evicted = dropped_count() != dropped_before;
  sometimes(SimSometimes::frontend_client_evicted, has_evicted);
  if (has_evicted && held <= budget) report("I34", "evicted a client although it had memory");
  for (const SimTransport* transport : transports_) {
    // The HTTP port keeps one connection of any size.
    const bool is_exempt =
        transport->address() == options_.http && transport->count_with_output() == 1;
    if (transport->output_bytes() <= budget || is_exempt) continue;
    report("I23", "holds " + std::to_string(transport->output_bytes()) +
                      " bytes of output with a budget of " + std::to_string(budget));
  }
}

std::string NodeFrontends::leftovers() const {
  std::map<std::string, std::uint64_t> counters;
  frontends_.add_to(counters);
  std::string text;
  const auto add = [&text](std::uint64_t count, const char* what) {
    if (count != 0) text += (text.empty() ? "" : ", ") + std::to_string(count) + " " + what;
  };
  for (const SimTransport* transport : transports_) add(transport->connection_count(), "sockets");
  add(counters.at("node.resp_connections"), "Redis sessions");
  add(frontends_.held_bytes(), "bytes of connections");
  add(service_.held_bytes(), "bytes of operations");
  add(frontends_.next_timer() != Instant::far_future() ? 1 : 0, "or more timers");
  return text;
}

}  // namespace

std::shared_ptr<FrontendProcess> start_frontends(Simulation& simulation, Oracle& oracle, int node,
                                                 const FrontendLimits& limits, Random random) {
  return std::make_shared<NodeFrontends>(simulation, oracle, node, limits, random);
}

}  // namespace dynakv::frontend_sim
