// SENTINEL. Every node serves every key, so a node names itself as the master for as long as it
// can.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/node/resp/connection/handlers.h"
#include "dynakv/node/resp/connection/peer_requests.h"

namespace dynakv::resp {
namespace {

/// A node that is cut off names each of the others for this long, since any may be down.
constexpr Duration kMasterGuessTime = seconds(10);

using SentinelFields = std::vector<std::pair<BytesView, std::string>>;

std::vector<std::string> ip_and_port(const std::string& address) {
  const std::size_t colon = std::min(address.rfind(':'), address.size());
  std::string host = address.substr(0, colon);
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  return {std::move(host), address.substr(std::min(colon + 1, address.size()))};
}

std::vector<Failover::Peer> other_sentinels(const Server& server) {
  auto peers = server.failover.peers(server.context.service.now(), server.context.host.core());
  std::erase_if(peers, [](const Failover::Peer& peer) { return !peer.is_member; });
  return peers;
}

/// The address of the node that serves the most databases, as far as this one can tell.
Task<std::optional<std::string>> choose_master(Server& server) {
  const NodeCore& core = server.context.host.core();
  const std::size_t wanted = Failover::existing(core).count();
  std::size_t served = server.failover.served(core).count();
  std::string best = server.address;
  if (served == wanted) co_return best;
  const Bytes request = peer_request(PeerRequest::count_served, {});
  std::vector<Bytes> answers = co_await server.context.service.peers().ask_all(request);
  // Clients take another address for a failover, so the order of arrival must not matter.
  std::ranges::sort(answers);
  for (const Bytes& answer : answers) {
    ByteReader in(answer);
    if (const std::size_t count = in.varint(); count > served) {
      served = count;
      best = in.raw(in.left());
    }
  }
  const bool has_majority = core.layout() != nullptr && core.availability().reaches_majority();
  if (served >= wanted || has_majority) co_return best;
  std::vector<std::string> guesses;
  for (Failover::Peer& peer : other_sentinels(server)) {
    if (!peer.is_reachable) guesses.push_back(std::move(peer.address));
  }
  if (served > 0) guesses.push_back(best);
  if (guesses.empty()) co_return std::nullopt;
  const Duration outage = server.failover.outage_time(server.context.service.now().steady);
  const auto turn = static_cast<std::size_t>(outage.nanoseconds / kMasterGuessTime.nanoseconds);
  co_return guesses[turn % guesses.size()];
}

void write_instance(const std::string& name, const std::string& address, const SentinelFields& more,
                    RespWriter& reply) {
  const std::vector<std::string> parts = ip_and_port(address);
  SentinelFields fields{{"name", name}, {"ip", parts[0]}, {"port", parts[1]}};
  fields.insert(fields.end(), more.begin(), more.end());
  reply.map(fields.size());
  for (const auto& [field, value] : fields) {
    reply.bulk(field);
    reply.bulk(value);
  }
}

void write_master(const Server& server, const std::optional<std::string>& master,
                  RespWriter& reply) {
  const std::vector<Failover::Peer> others = other_sentinels(server);
  const std::string address = master.value_or(server.address);
  const auto peer = std::ranges::find(others, address, &Failover::Peer::address);
  const NodeId& id = peer != others.end() ? peer->id : server.context.host.core().id();
  write_instance(server.context.options.resp_service_name, address,
                 {{"runid", to_string(id)},
                  {"flags", master ? "master" : "s_down,master"},
                  {"role-reported", "master"},
                  {"num-slaves", "0"},
                  {"num-other-sentinels", std::to_string(others.size())},
                  {"quorum", std::to_string((others.size() + 1) / 2 + 1)}},
                 reply);
}

void write_sentinels(const Server& server, RespWriter& reply) {
  const std::vector<Failover::Peer> others = other_sentinels(server);
  reply.array(others.size());
  for (const Failover::Peer& peer : others) {
    const std::string id = to_string(peer.id);
    write_instance(id, peer.address,
                   {{"runid", id}, {"flags", peer.is_reachable ? "sentinel" : "s_down,sentinel"}},
                   reply);
  }
}

bool names_service(const Call& call) {
  return call.arguments[2] == call.session.server.context.options.resp_service_name;
}

/// Throws if the call has this subcommand, but for another service.
bool asks_of_service(const Call& call, BytesView subcommand) {
  if (!is_subcommand(call, subcommand, 3, 3)) return false;
  if (!names_service(call)) throw CommandError("ERR No such master with that name");
  return true;
}

}  // namespace

Task<> sentinel(Call& call) {
  Server& server = call.session.server;
  const NodeCore& core = server.context.host.core();
  RespWriter& reply = call.reply;
  if (is_subcommand(call, "get-master-addr-by-name", 3, 3)) {
    if (!names_service(call)) co_return reply.null_array();
    const std::optional<std::string> master = co_await choose_master(server);
    master ? reply.bulks(ip_and_port(*master)) : reply.null_array();
  } else if (is_subcommand(call, "masters", 2, 2) || asks_of_service(call, "master")) {
    const std::optional<std::string> master = co_await choose_master(server);
    if (call.arguments.size() == 2) reply.array(1);
    write_master(server, master, reply);
  } else if (asks_of_service(call, "sentinels")) {
    write_sentinels(server, reply);
  } else if (asks_of_service(call, "replicas") || asks_of_service(call, "slaves")) {
    reply.array(0);
  } else if (asks_of_service(call, "ckquorum")) {
    if (!server.failover.serves_all(core)) {
      throw CommandError("NOQUORUM this node cannot serve all databases");
    }
    reply.status("OK this node can serve all databases");
  } else if (is_subcommand(call, "myid", 2, 2)) {
    reply.bulk(to_string(core.id()));
  } else {
    throw unknown_subcommand(call);
  }
}

}  // namespace dynakv::resp
