#include "dynakv/sim/cluster/simulation.h"

#include <algorithm>
#include <array>
#include <utility>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/base/check.h"
#include "dynakv/base/hash.h"
#include "dynakv/domain/layout/next_layout.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "dynakv/protocol/messages/replication/peer_call_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/messages/replication/write_batch.h"
#include "dynakv/protocol/messages/request_id.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {
namespace {

/// The end of a process is noticed when the operating system resets its connections.
constexpr Duration kResetNoticedMean = milliseconds(5);

std::string address_of(const std::string& name) { return name + ":7400"; }

}  // namespace

Simulation::Simulation(SimulationOptions options)
    : options_(std::move(options)),
      random_(options_.seed),
      events_(random_.stream("events")),
      network_(events_, random_.stream("network"), options_.network,
               [this](int to, int from, const NodeId& sender, const Bytes& frame) {
                 deliver(to, from, sender, frame);
               }),
      connections_({*this, *this, network_}, random_.stream("connections"), options_.node_count) {
  DYNAKV_CHECK(options_.node_count >= 1);
  network_.on_transfer = std::bind_front(&Simulation::announce_transfer, this);
  clocks_.resize(static_cast<std::size_t>(options_.node_count));
  Random uptimes = random_.stream("uptimes");
  for (HostClock& each : clocks_) {
    each.add_uptime(Duration{uptimes.between(0, options_.uptime_max.nanoseconds)});
  }
  std::vector<Member> members;
  for (int i = 0; i < options_.node_count; ++i) {
    const auto& zones = options_.zones;
    const std::string zone =
        zones.empty() ? NodeCoreOptions().zone : zones[static_cast<std::size_t>(i) % zones.size()];
    make_node(zone);
    DYNAKV_CHECK(node(i).start().has_value());
    hosts_[node(i).id()] = i;
    Member member;
    member.id = node(i).id();
    member.name = node(i).name();
    member.address = address_of(member.name);
    member.zone = zone;
    if (!options_.capacities.empty()) {
      member.capacity_percent =
          options_.capacities[static_cast<std::size_t>(i) % options_.capacities.size()];
    }
    members.push_back(std::move(member));
  }
  auto layout = first_layout(std::move(members), options_.defaults, options_.buckets);
  DYNAKV_CHECK(layout.has_value());
  layout_ = std::move(*layout);
  (void)ring_of(layout_);
  for (int i = 0; i < node_count(); ++i) node(i).adopt_layout(layout_);
  for (int i = 0; i < node_count(); ++i) connections_.connect_all(i);
}

Simulation::~Simulation() = default;

void Simulation::make_node(const std::string& zone) {
  const int host = host_count();
  const std::size_t index = node_hosts_.size();
  put_into(host, datacenter_of(zone));
  SimNodeOptions options;
  options.core.zone = zone;
  options.core.name = "n" + std::to_string(index);
  options.core.address = address_of(options.core.name);
  options.core.protocol = options_.protocol;
  options.core.ring_source = shared_ring();
  if (const auto& all = options_.interpreters; !all.empty()) {
    options.core.interpreter = all[index % all.size()];
  }
  options.core.parse_json = options_.parse_json != nullptr ? options_.parse_json : parse_json;
  options.core.effects_wait_for_sync = options_.sync_before_effects;
  options.sync_delay_mean = options_.sync_delay_mean;
  options.store = options_.store;
  processes_.push_back({.node = std::make_unique<SimNode>(static_cast<SimWorld&>(*this), host,
                                                          options, random_.stream("node", index))});
  node_hosts_.push_back(host);
}

int Simulation::add_node(const std::string& zone) {
  DYNAKV_CHECK(options_.wire_versions.empty());
  const int host = host_count();
  clocks_.emplace_back();
  connections_.add_node();
  make_node(zone);
  DYNAKV_CHECK(restart(host).has_value());
  hosts_[node(host).id()] = host;
  return host;
}

RingSource Simulation::shared_ring() {
  return [this](const Layout& layout) {
    const auto known = std::find_if(
        placements_.rbegin(), placements_.rend(),
        [&](const Placement& placement) { return has_same_places(layout, placement.layout); });
    if (known != placements_.rend()) return known->ring;
    const Ring* before = placements_.empty() ? nullptr : placements_.back().ring.get();
    auto ring = std::make_shared<const Ring>(Ring::build(layout, before));
    placements_.push_back({layout, ring});
    return ring;
  };
}

void Simulation::run_for(Duration span) {
  const Instant until = now() + span;
  while (step(until)) {
  }
}

bool Simulation::run_until(const std::function<bool()>& condition, Duration limit) {
  const Instant until = now() + limit;
  while (!condition()) {
    if (!step(until)) return condition();
  }
  return true;
}

void Simulation::put_into(int host, const std::string& datacenter) {
  const auto known = std::find(datacenters_.begin(), datacenters_.end(), datacenter);
  network_.set_datacenter(host, static_cast<std::size_t>(known - datacenters_.begin()));
  if (known == datacenters_.end()) datacenters_.push_back(datacenter);
}

int Simulation::add_client(const std::string& datacenter, ClientOptions options,
                           const Layout* layout) {
  const int client = client_count();
  if (!datacenter.empty()) options.prefer = datacenter;
  const int host = host_count();
  ClientHost::Setup setup{.host = host, .options = std::move(options), .rings = shared_ring()};
  // Clients here seldom read many keys at once. So every other one sends single gets in this way.
  setup.gather_count_min = client % 2 == 0 ? 1 : 2;
  setup.on_reply = [this, client](Reply&& reply) {
    if (on_reply) return on_reply(client, reply);
    replies_[reply.operation] = std::move(reply);
  };
  setup.on_woken = [this](WatchId watch) { on_woken(watch); };
  processes_.push_back({.client = std::make_unique<ClientHost>(
                            static_cast<SimWorld&>(*this), std::move(setup),
                            random_.stream("client", static_cast<std::uint64_t>(client)))});
  client_hosts_.push_back(host);
  // As in ClientOptions::prefer, the name of a member is accepted too.
  const Member* member = (layout != nullptr ? *layout : layout_).find_by_name(datacenter);
  const std::string home =
      member != nullptr ? std::string(datacenter_of(member->zone)) : datacenter;
  put_into(host, home.empty() ? datacenters_.front() : home);
  hosts_[session(client).id()] = host;
  clocks_.emplace_back();
  connections_.add_client();
  client_at(host).open(layout);
  connections_.connect_all(host);
  return client;
}

ClientSession& Simulation::session(int client) {
  return client_at(host_of_client(client)).session();
}

OperationId Simulation::start(int client, SimOperation operation) {
  const auto id = static_cast<OperationId>(++operation_count_);
  client_at(host_of_client(client)).start(id, std::move(operation));
  return id;
}

std::optional<Reply> Simulation::take_reply(OperationId operation) {
  const auto at = replies_.find(operation);
  if (at == replies_.end()) return std::nullopt;
  Reply reply = std::move(at->second);
  replies_.erase(at);
  return reply;
}

void Simulation::await_change(int client, WatchWait wait) {
  client_at(host_of_client(client)).await_change(std::move(wait));
}

void Simulation::end_watch(int client, WatchId watch) {
  client_at(host_of_client(client)).end_watch(watch);
}

Now Simulation::now_at(int host) { return clock(host).read(now()); }

Instant Simulation::when(int host, Instant steady) { return clock(host).when(steady); }

void Simulation::send(int from, std::span<const NodeId> to, const Message& message) {
  // Observers see each write of a batch by itself.
  const auto* batch = get_if<ReplicaMultiPut>(&message.body);
  const std::vector<Message> singles =
      batch != nullptr ? split_batch(*batch) : std::vector<Message>();
  // One for each version that somebody speaks.
  std::array<std::shared_ptr<Bytes>, kWireVersion - kWireVersionOldest + 1> frames;
  const bool is_request = holds_alternative<GetRequest>(message.body) ||
                          holds_alternative<MultiGet>(message.body) ||
                          holds_alternative<WriteRequest>(message.body);
  for (const NodeId& id : to) {
    const int host = host_of(id);
    if (host < 0 && on_stray) on_stray(from, id, message);
    if (host < 0 || !connections_.can_send(from, host)) continue;
    for (const Message& seen : batch != nullptr ? std::span(singles) : std::span(&message, 1)) {
      if (on_send) on_send(from, host, seen);
    }
    if (options_.tracing) remark_repair(from, host, message);
    const std::uint8_t version = std::min(wire_version_of(from), wire_version_of(host));
    if (first_version_of(message.body) > version) {
      answer_unknown(from, host, message);
      continue;
    }
    std::shared_ptr<Bytes>& frame = frames[version - kWireVersionOldest];
    if (!frame) {
      frame = std::make_shared<Bytes>();
      DYNAKV_CHECK(encode_message(message, *frame, kMessageBytesMax, version));
    }
    const bool yields = network_.options().shared_bytes_per_second != 0 && !is_client(from) &&
                        !is_client(host) && is_bulk(message.body);
    network_.send(from, id_of(from), host, frame, is_request, yields);
    if (connections_.draw_reset()) {
      events_.schedule_in({}, [this, from, host] { reset_connection(from, host); });
    }
  }
}

std::uint8_t Simulation::wire_version_of(int host) const {
  const auto& versions = options_.wire_versions;
  return is_client(host) || versions.empty() ? kWireVersion
                                             : versions[static_cast<std::size_t>(host)];
}

void Simulation::announce_transfer(int from, int to) {
  if (!is_running(from) || !is_running(to) || is_paused(to)) return;
  const NodeId sender = id_of(from);
  Message notice{RequestId{}, TransferNotice{}};
  if (!network_.is_busy(to, from)) send(to, {&sender, 1}, notice);
  is_client(to) ? client_at(to).deliver(sender, std::move(notice))
                : node(to).deliver(sender, std::move(notice));
}

// The sender's own driver answers for a receiver that does not have the message.
void Simulation::answer_unknown(int from, int to, const Message& message) {
  const auto answer = answer_to_unsent(message.body, too_old_error());
  if (!answer) return;
  Bytes frame;
  DYNAKV_CHECK(encode_message(Message{message.id, answer->body}, frame));
  events_.schedule_in({}, [this, from, to, frame = std::move(frame)] {
    const bool is_there = is_client(from) || node(from).is_running();
    if (is_there && connections_.is_up(from, to)) deliver(from, to, id_of(to), frame);
  });
}

// Only the two messages of a read repair: the record of a request ends with its reply, so the
// outcome of the repair is seen nowhere else.
void Simulation::remark_repair(int from, int to, const Message& message) {
  const bool is_sent = holds_alternative<ReplicaPut>(message.body);
  const bool is_done = holds_alternative<ReplicaPutReply>(message.body);
  if (!is_sent && !is_done) return;
  if (RequestIds::waiter_of(message.id) != Waiter::get_coordinator) return;
  remark({now(), is_sent ? "repair sent" : "repaired", from, to,
          "request " + std::to_string(to_number(message.id))});
}

void Simulation::deliver(int to, int from, const NodeId& sender, const Bytes& frame) {
  FrameReader reader;
  reader.accept(sender_of(is_client(from) ? Role::client : Role::node));
  reader.feed(frame);
  auto message = reader.next();
  DYNAKV_CHECK(message.has_value() && message->has_value());
  mix("frame", static_cast<std::uint64_t>(from) << 32 | static_cast<std::uint64_t>(to),
      hash64(frame));
  if (is_client(to)) {
    client_at(to).deliver(sender, std::move(**message));
  } else if (holds_alternative<PeerCall>((*message)->body) ||
             holds_alternative<PeerAnswer>((*message)->body)) {
    if (on_call) on_call(to, sender, **message);
  } else {
    node(to).deliver(sender, std::move(**message));
  }
}

ShortList<NodeId> Simulation::callable_peers(int i) const {
  ShortList<NodeId> peers;
  if (!node(i).has_layout()) return peers;
  for (const auto& [id, state] : node(i).core().membership().states()) {
    const int host = host_of(id);
    const bool is_up = host >= 0 && connections_.is_up(i, host) && node(host).id() == id;
    if (is_up) peers.push_back(id);
  }
  return peers;
}

int Simulation::host_of(const NodeId& id) const {
  const auto at = hosts_.find(id);
  return at != hosts_.end() ? at->second : -1;
}

bool Simulation::all_ready() const {
  return connections_.are_all_nodes_connected() &&
         std::ranges::all_of(node_hosts_, [this](int host) {
           return node(host).is_running() && node(host).core().is_ready();
         });
}

const Layout* Simulation::newest_layout() const {
  const Layout* newest = nullptr;
  for (const int host : node_hosts_) {
    const Layout* own = node(host).has_layout() ? node(host).core().layout() : nullptr;
    if (own != nullptr && (newest == nullptr || own->version > newest->version)) newest = own;
  }
  return newest;
}

bool Simulation::is_moving() const {
  return std::ranges::any_of(node_hosts_, [this](int host) {
    return node(host).has_layout() && node(host).core().layout()->move.stage != MoveStage::settled;
  });
}

void Simulation::crash(int i, bool lose_power) {
  if (!node(i).is_running()) return;
  if (on_end) on_end(i, ProcessEnd::killed);
  trace({now(), lose_power ? "power loss" : "crash", i, -1, {}});
  node(i).crash(lose_power);
  // The end of a process resets its connections; a machine without power just falls silent.
  if (lose_power) {
    connections_.process_ended(i, milliseconds(500), options_.silence_noticed_mean);
  } else {
    connections_.process_ended(i, {}, kResetNoticedMean);
  }
}

Status Simulation::restart(int i) {
  if (node(i).is_running()) return {};
  std::vector<std::string> others;
  for (const Member& member : layout_.members) {
    if (member.name != node(i).name()) others.push_back(member.address);
  }
  node(i).set_contact_points(std::move(others));
  if (!options_.wire_versions.empty() && random_.chance(1, 2)) {
    options_.wire_versions.at(static_cast<std::size_t>(i)) = kWireVersion;
  }
  const Status started = node(i).start();
  trace({now(), started ? "start" : "start refused", i, -1,
         started ? std::string() : started.error().message});
  if (!started) return started;
  // A wiped node learns the layout from the others, if they accept it under its old name.
  const bool is_member = layout_.find(node(i).id()) != nullptr && !wiped_.contains(i);
  if (is_member && node(i).core().layout() == nullptr) node(i).adopt_layout(layout_);
  connections_.process_started(i);
  if (on_start) on_start(i);
  return {};
}

void Simulation::reboot(int i) {
  if (node(i).is_running()) return;
  trace({now(), "reboot", i, -1, {}});
  node(i).reboot();
}

void Simulation::stop_cleanly(int i, Duration drain) {
  if (!node(i).is_running()) return;
  if (drain > Duration{}) {
    node(i).begin_stop();
    return events_.schedule_in(drain, [this, i, run = node(i).run()] {
      if (node(i).run() == run) stop_cleanly(i);
    });
  }
  if (on_end) on_end(i, ProcessEnd::stopped);
  trace({now(), "clean stop", i, -1, {}});
  if (!node(i).stop_cleanly()) {
    // Its last step was not stored.
    if (on_end) on_end(i, ProcessEnd::killed);
    node(i).crash(false);
  }
  connections_.process_ended(i, {}, kResetNoticedMean);
}

void Simulation::host_failed(int host, const std::string& reason) {
  trace({now(), "storage failed", host, -1, reason});
  const auto& failure = node(host).core().failure();
  // A directory that never had a layout holds no data, so it cannot be an outdated backup.
  DYNAKV_CHECK(!node(host).core().is_outdated() || node(host).has_layout());
  // An outdated backup, an identity that lives on elsewhere, or a node that has left the cluster.
  const bool is_useless =
      node(host).core().is_outdated() ||
      (failure && (failure->code == ErrorCode::auth || failure->code == ErrorCode::closed));
  crash(host, false);
  if (is_useless && on_useless_directory) on_useless_directory(host);
}

void Simulation::pause(int i) {
  if (!node(i).is_running() || node(i).is_paused()) return;
  trace({now(), "pause", i, -1, {}});
  node(i).pause();
}

void Simulation::resume(int i) {
  if (!node(i).is_paused()) return;
  trace({now(), "resume", i, -1, {}});
  node(i).resume();
}

void Simulation::set_slowness(int i, std::int64_t factor) {
  trace({now(), "slowness " + std::to_string(factor), i, -1, {}});
  node(i).set_slowness(factor);
  network_.set_slowness(i, factor);
}

void Simulation::set_disk_delay(int i, Duration delay) {
  const std::string amount =
      delay == kHungDisk ? "unbounded" : std::to_string(delay.milliseconds()) + " ms";
  trace({now(), "disk delay", i, -1, amount});
  node(i).set_disk_delay(delay);
}

void Simulation::wipe(int i) {
  crash(i);
  trace({now(), "wipe", i, -1, {}});
  node(i).disk().wipe();
  wiped_.insert(i);
}

void Simulation::partition(const std::vector<int>& a, const std::vector<int>& b, bool one_way) {
  for (const int x : a) {
    for (const int y : b) {
      if (x == y) continue;
      trace({now(), one_way ? "block one way" : "block", x, y, {}});
      network_.set_blocked(x, y, true);
      if (!one_way) network_.set_blocked(y, x, true);
      connections_.time_out(x, y, options_.silence_noticed_mean);
    }
  }
}

void Simulation::mend(const std::vector<int>& a, const std::vector<int>& b) {
  for (const int x : a) {
    for (const int y : b) {
      if (!network_.is_blocked(x, y) && !network_.is_blocked(y, x)) continue;
      trace({now(), "unblock", x, y, {}});
      connections_.end_if_blocked(x, y);
      connections_.end_if_blocked(y, x);
      network_.set_blocked(x, y, false);
      network_.set_blocked(y, x, false);
    }
  }
}

void Simulation::heal() {
  trace({now(), "heal", -1, -1, {}});
  for (int from = 0; from < host_count(); ++from) {
    for (const int to : node_hosts_) connections_.end_if_blocked(from, to);
  }
  network_.unblock_all();
}

void Simulation::calm() {
  options_.disturbances = {};
  network_.options().late_permille = 0;
}

void Simulation::set_clock_drift(int host, std::int64_t ppm) {
  trace({now(), "clock drift " + std::to_string(ppm), host, -1, {}});
  clock(host).set_drift(now(), ppm);
}

void Simulation::reset_connection(int a, int b) {
  trace({now(), "reset", a, b, {}});
  connections_.reset(a, b);
}

void Simulation::identity_changed(int i) {
  hosts_[node(i).id()] = i;
  trace({now(), "identity", i, -1, to_string(node(i).id())});
  connections_.disconnect_all(i);
}

NodeId Simulation::id_of(int host) {
  return is_client(host) ? client_at(host).session().id() : node(host).id();
}

const Greeter& Simulation::greeter(int host) {
  if (is_client(host)) return client_at(host).session();
  return node(host).greeter();
}

void Simulation::refused(int host, const Refusal& refusal) {
  if (!is_client(host)) node(host).refused(refusal);
}

void Simulation::peer_up(int host, Hello hello) {
  if (const int sender = host_of(hello.sender); sender >= 0) {
    hello.padding = encode_padding({wire_version_of(sender)});
  }
  if (!is_client(host)) return node(host).peer_up(std::move(hello));
  client_at(host).peer_up(hello);
}

void Simulation::peer_down(int host, const NodeId& peer) {
  if (!is_client(host) && on_peer_down) on_peer_down(host, peer);
  if (!is_client(host)) return node(host).peer_down(peer);
  client_at(host).peer_down(peer);
}

void Simulation::trace(SimEvent event) {
  mix(event.kind, static_cast<std::uint64_t>(event.host + 1),
      static_cast<std::uint64_t>(event.peer + 1));
  remark(std::move(event));
}

void Simulation::remark(SimEvent event) {
  if (options_.tracing) trace_.push_back(std::move(event));
}

void Simulation::mix(BytesView kind, std::uint64_t a, std::uint64_t b) {
  const auto at = static_cast<std::uint64_t>(now().nanoseconds);
  trace_hash_ =
      hash64_of_pair(hash64_of_pair(trace_hash_ ^ hash64(kind), at), hash64_of_pair(a, b));
}

}  // namespace dynakv
