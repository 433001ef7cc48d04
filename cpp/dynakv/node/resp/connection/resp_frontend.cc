#include "dynakv/node/resp/connection/resp_frontend.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/node/canary.h"
#include "dynakv/node/resp/connection/peer_requests.h"

namespace dynakv {
namespace {

/// Connections beyond the limit are accepted only to be told so.
constexpr std::size_t kRefusedConnectionCount = 64;
constexpr BytesView kTooManyClients = "-ERR max number of clients reached\r\n";
constexpr std::size_t kUnreadInputBytesMax = std::size_t{256} << 10;
/// Without input or output, while replies wait.
constexpr Duration kReplyStallTimeout = seconds(60);
constexpr Duration kLoginTimeout = seconds(10);
constexpr Duration kOutputCheckInterval = milliseconds(5);
constexpr BytesView kRespAddressSetting = "resp_address";

/// Each process counts from a point of its own, so IDs differ between nodes. They fit into a
/// double.
std::uint64_t first_client_id(const std::string& node, WallTime started_at) {
  return hash64(node + " " + std::to_string(started_at.milliseconds)) >> 16;
}

std::string advertised_address(const std::string& bound, const std::string& node_address) {
  if (!bound.starts_with("0.0.0.0:") && !bound.starts_with("[::]:")) return bound;
  return node_address.substr(0, node_address.rfind(':')) + bound.substr(bound.rfind(':'));
}

}  // namespace

RespFrontend::RespFrontend(const FrontendContext& context)
    : now_(context.platform.now),
      server_{.context = {context.options, context.host, context.problems, *context.service,
                          context.hot_keys},
              .started_at = now_().steady},
      is_encrypted_(context.tls != nullptr),
      node_address_(context.node_address),
      first_client_id_(first_client_id(context.options.name, now_().wall)),
      transport_(context.platform.make_transport(
          {.connection_count_max = resp::kConnectionCountMax + kRefusedConnectionCount,
           .unread_output_bytes_max = std::numeric_limits<std::size_t>::max(),
           .stall_timeout = kReplyStallTimeout,
           .allows_late_readers = true,
           .full_reply = kTooManyClients},
          *this)) {
  server_.runtime.time.wall_microseconds = context.platform.wall_microseconds;
  if (context.tls != nullptr) transport_->set_filters(*context.tls, "-ERR use TLS\r\n");
  context.service->peers().set_handler(
      [this](BytesView request) { return resp::answer_peer(server_, request); });
}

Result<std::string> RespFrontend::listen(const std::string& address, bool any_interface) {
  auto bound = transport_->listen(address, any_interface);
  if (!bound) return bound;
  const std::string& configured = server_.context.options.resp_advertise;
  server_.port = port_of(*bound);
  server_.address = configured.empty() ? advertised_address(*bound, node_address_) : configured;
  return bound;
}

void RespFrontend::introduce(NodeSettings& settings) const {
  settings.emplace_back(kRespAddressSetting, server_.address);
}

void RespFrontend::handle_peer_up(const NodeId& peer, const NodeSettings& settings) {
  const auto at =
      std::ranges::find(settings, kRespAddressSetting, &NodeSettings::value_type::first);
  server_.failover.note_peer(server_.context.host.core(), peer,
                             at != settings.end() ? at->second : "");
}

void RespFrontend::begin_stop() {
  is_stopping_ = true;
  server_.master.begin_stop();
  for (const auto& [connection, client] : clients_) wake(connection);
}

void RespFrontend::handle_open(ConnectionId connection, bool) {
  if (is_stopping_) return transport_->close(connection);
  if (transport_->connection_count() > resp::kConnectionCountMax &&
      !transport_->evict_unauthenticated()) {
    ++server_.connections_refused;
    handle_resource_shortage("cannot accept connections: the limit is reached");
    if (Bytes* output = transport_->output(connection)) {
      *output += kTooManyClients;
    }
    return transport_->finish(connection);
  }
  const Instant now = now_().steady;
  resp::Session session{.server = server_,
                        .caller = Caller(server_.context.service),
                        .id = first_client_id_ + ++server_.connections_accepted,
                        .address = transport_->remote_address(connection),
                        .connected_at = now,
                        .is_encrypted = is_encrypted_};
  if (server_.context.options.resp_uses_local_quorum) {
    session.caller.quorum = QuorumSize::local_majority();
  }
  if (session.is_encrypted) login_deadlines_.set(connection, now + kLoginTimeout);
  clients_.try_emplace(connection, std::move(session), [this, connection] { wake(connection); });
}

void RespFrontend::handle_bytes(ConnectionId connection, BytesView bytes) {
  Client& client = clients_.at(connection);
  if (!std::exchange(client.has_sent, true)) {
    if (auto peer = transport_->proven_peer(connection)) {
      client.pipeline.session().caller.proof.names = std::move(peer->names);
    }
  }
  if (turns_.has_waited_long(connection) && transport_->is_input_over(connection)) {
    client.pipeline.close();
  }
  if (client.is_held) hold(client, client.stall.held_until_after(now_().steady, bytes.size()));
  client.pipeline.feed(bytes);
  wake(connection);
}

bool RespFrontend::handle_end_of_input(ConnectionId connection) {
  clients_.at(connection).has_ended_input = true;
  if (canary(FrontendCanary::end_of_input_drops_commands))
    clients_.at(connection).pipeline.cancel();
  wake(connection);
  return true;
}

void RespFrontend::handle_closed(ConnectionId connection, const std::string&) {
  const auto found = clients_.find(connection);
  if (found == clients_.end()) return;
  found->second.is_gone = found->second.has_ended_input = true;
  wake(connection);
}

void RespFrontend::handle_filter_failed(ConnectionId, const std::string& address,
                                        const std::string& reason) {
  server_.context.problems.handle_handshake_failed({address, false, reason});
}

void RespFrontend::handle_resource_shortage(const std::string& reason) {
  server_.context.problems.handle_resource_shortage("RESP port: " + reason);
}

void RespFrontend::wake(ConnectionId connection) {
  const auto found = clients_.find(connection);
  if (found != clients_.end() && !std::exchange(found->second.is_ready, true)) {
    ready_.push_back(connection);
  }
}

void RespFrontend::hold(Client& client, Instant until) {
  Instant& delayed_until = client.pipeline.session().delayed_until;
  delayed_until = std::max(delayed_until, until);
  client.is_held = true;
}

void RespFrontend::note_stall(const Stall& stall) {
  for (auto& [connection, client] : clients_) {
    if (!client.pipeline.has_pending_input()) continue;
    client.stall = stall;
    hold(client, stall.held_until);
    wake(connection);
  }
}

void RespFrontend::close_revoked_logins() {
  for (auto& [connection, client] : clients_) {
    if (!logins_.has_revoked(client.pipeline.session().caller.proof)) continue;
    client.pipeline.close();
    wake(connection);
  }
}

void RespFrontend::shed(const resp::Failover::Shedding& shedding) {
  if (shedding.first.none() && shedding.again.none() && !shedding.is_leaving) return;
  DataService& service = server_.context.service;
  // In the order of their IDs, which the simulator relies on.
  std::map<std::uint64_t, ConnectionId> chosen;
  for (auto& [connection, client] : clients_) {
    resp::Session& session = client.pipeline.session();
    const auto database = static_cast<std::size_t>(session.database);
    session.is_shed = session.is_shed || shedding.first[database];
    const bool is_due =
        session.is_shed || shedding.is_leaving ||
        (shedding.again[database] && (session.has_used_data || session.subscriber.count() > 0));
    if (is_due && !client.has_ended_input && !session.is_closing)
      chosen.emplace(session.id, connection);
  }
  for (const auto& [id, connection] : chosen) {
    resp::Pipeline& pipeline = clients_.at(connection).pipeline;
    const resp::Session& session = pipeline.session();
    if (session.is_worker) server_.worker_hosts.add(session.address, service.now().steady);
    ++server_.connections_shed;
    pipeline.close();
    wake(connection);
  }
  // A retry after the outage could overwrite what the client has since written at another node.
  for (int index = 0; index < resp::kDatabaseCount; ++index) {
    if (shedding.first[static_cast<std::size_t>(index)])
      service.give_up(resp::bucket_of_database(index));
  }
}

void RespFrontend::serve() {
  shed(server_.failover.follow(server_.context.service.now().steady, server_.context.host.core()));
  server_.master.follow();
  if (is_encrypted_ && logins_.follow(server_.context.service.layout())) close_revoked_logins();
  // A client that has more to do joins the end of the queue, so all take turns.
  for (std::size_t count = ready_.size(); count > 0; --count) {
    const ConnectionId connection = ready_.front();
    ready_.pop_front();
    const auto found = clients_.find(connection);
    if (found == clients_.end()) continue;
    bool has_thrown = true;
    transport_->isolate(connection, [&] {
      advance(connection, found->second);
      has_thrown = false;
    });
    if (has_thrown) disconnect(connection, clients_.at(connection));
    if (server_.context.service.is_slice_over()) return;
  }
}

void RespFrontend::follow_login(ConnectionId connection, Client& client) {
  const bool is_established =
      client.pipeline.has_started_any() && client.pipeline.session().is_authenticated();
  if (std::exchange(client.is_established, is_established) == is_established) return;
  transport_->set_authenticated(connection, is_established);
  if (!is_established) login_deadlines_.set(connection, now_().steady + kLoginTimeout);
}

void RespFrontend::limit_input(ConnectionId connection, const Client& client, bool has_room) {
  const resp::Pipeline& pipeline = client.pipeline;
  const std::size_t budget = frontend_budget(server_.context.options);
  // Client libraries write a whole pipeline before they read its first reply.
  const std::size_t unread_bytes_max = has_room ? kUnreadInputBytesMax : budget / 4;
  const bool awaits_turn =
      turns_.follow(server_.context.service.now().steady, connection, pipeline.progress());
  // A close shows only behind all input.
  const bool seeks_end = client.is_held && held_bytes() < budget / 2;
  transport_->set_reading_paused(
      connection, !seeks_end && (awaits_turn || pipeline.unread_bytes() > unread_bytes_max));
}

void RespFrontend::advance(ConnectionId connection, Client& client) {
  resp::Pipeline& pipeline = client.pipeline;
  const NodeOptions& options = server_.context.options;
  // With the input and one more reply, this stays within the default budget.
  const std::size_t output_bytes_max = canary(FrontendCanary::unread_replies_pile_up)
                                           ? kResponseBytesMax
                                           : options.output_bytes_max / 2;
  if (pipeline.session().subscriber.has_overflowed()) {
    ++server_.connections_evicted;
    disconnect(connection, client);
  }
  if (pipeline.session().is_killed && !client.is_gone) disconnect(connection, client);
  if (client.is_held && client.has_ended_input) disconnect(connection, client);
  client.is_held = client.is_held && !client.is_gone && pipeline.is_delayed();
  if (is_stopping_ && !client.has_ended_input) pipeline.close();
  client.is_ready = false;
  if (client.has_ended_input || client.is_gone) pipeline.end_input();
  const std::size_t room =
      output_bytes_max - std::min(output_bytes_max, transport_->output_bytes(connection));
  Bytes discarded;
  Bytes* output = transport_->output(connection);
  pipeline.advance(output != nullptr ? *output : discarded, room);
  if (discarded.size() >= room && output == nullptr) wake(connection);
  held_bytes_ -= std::exchange(client.counted_bytes, pipeline.held_bytes());
  held_bytes_ += client.counted_bytes;
  follow_login(connection, client);
  const bool has_room = transport_->output_bytes(connection) < output_bytes_max;
  limit_input(connection, client, has_room);

  const bool has_run_all = client.has_ended_input && has_room && !client.is_ready;
  const bool is_finished = pipeline.is_idle() && (pipeline.has_ended() || has_run_all);
  if (is_finished && transport_->output_bytes(connection) == 0) {
    transport_->finish(connection);
    held_bytes_ -= client.counted_bytes;
    login_deadlines_.cancel(connection);
    wake_times_.cancel(connection);
    turns_.forget(connection);
    clients_.erase(connection);
  } else if (is_finished || !has_room) {
    wake_times_.set(connection, now_().steady + kOutputCheckInterval);
  } else if (pipeline.is_delayed()) {
    wake_times_.set(connection, pipeline.session().delayed_until);
  }
}

void RespFrontend::disconnect(ConnectionId connection, Client& client) {
  transport_->close(connection);
  client.is_gone = true;
  client.pipeline.cancel();
  held_bytes_ -= std::exchange(client.counted_bytes, 0);
  wake(connection);
}

void RespFrontend::flush() {
  const Instant now = server_.context.service.now().steady;
  while (const auto connection = turns_.take_granted(now)) wake(*connection);
  transport_->flush();
  if (held_bytes() > frontend_budget(server_.context.options)) evict_largest();
}

void RespFrontend::evict_largest() {
  std::vector<std::pair<std::size_t, ConnectionId>> sizes;
  // A closed client holds its bytes until its last operation ends. No other one must pay for them.
  std::size_t leaving_bytes = 0;
  for (const auto& [connection, client] : clients_) {
    if (client.is_gone && client.pipeline.has_ended()) {
      leaving_bytes += client.counted_bytes;
      continue;
    }
    sizes.emplace_back(client.counted_bytes + transport_->output_bytes(connection), connection);
  }
  std::ranges::sort(sizes, std::greater());
  const std::size_t target_bytes = frontend_budget(server_.context.options) / 4 * 3;
  for (const auto& [bytes, connection] : sizes) {
    if (bytes == 0 || held_bytes() - leaving_bytes <= target_bytes) return;
    ++server_.connections_evicted;
    disconnect(connection, clients_.at(connection));
  }
}

void RespFrontend::run_timers(Instant now) {
  while (const auto connection = wake_times_.take_due(now)) wake(*connection);
  while (const auto connection = login_deadlines_.take_due(now)) {
    Client& client = clients_.at(*connection);
    const auto peer = transport_->proven_peer(*connection);
    const bool has_certificate = peer && !peer->names.empty();
    if (!has_certificate && !client.pipeline.session().is_authenticated()) {
      disconnect(*connection, client);
    }
  }
}

Instant RespFrontend::next_timer() const {
  if (!ready_.empty()) return now_().steady;
  const Instant next = std::min({login_deadlines_.next(), wake_times_.next(),
                                 server_.master.next_timer(), turns_.next_look()});
  return clients_.empty() ? next : std::min(next, server_.failover.next_timer());
}

void RespFrontend::add_to(std::map<std::string, std::uint64_t>& counters) const {
  counters["node.resp_port"] = server_.port;
  counters["node.resp_serving"] = server_.failover.serves_all(server_.context.host.core()) ? 1 : 0;
  counters["node.resp_connections"] = clients_.size();
  counters["node.resp_blocked_clients"] = server_.blocked_count;
  counters["node.resp_commands"] = server_.stats.call_count;
  counters["node.resp_errors"] = server_.stats.error_count;
  counters["node.resp_outage_errors"] = server_.stats.outage_count;
  counters["node.resp_connections_shed"] = server_.connections_shed;
  counters["node.resp_connections_refused"] =
      server_.connections_refused + transport_->counters().refused_full;
  counters["node.resp_connections_evicted"] = server_.connections_evicted;
  counters["node.uploads_delayed"] += turns_.delayed_count();
}

}  // namespace dynakv
