// SENTINEL. MasterChoice decides which node it names.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/node/resp/connection/handlers.h"

namespace dynakv::resp {
namespace {

using SentinelFields = std::vector<std::pair<BytesView, std::string>>;

std::vector<Failover::Peer> other_sentinels(const Server& server) {
  auto peers = server.failover.peers(server.context.service.now(), server.context.host.core());
  std::erase_if(peers, [](const Failover::Peer& peer) { return !peer.is_member; });
  return peers;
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

/// It counts the Sentinels of all datacenters, because clients can be set to require a minimum.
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

/// Some clients go on to ask each of them, and another datacenter names another master.
void write_sentinels(const Server& server, RespWriter& reply) {
  const std::vector<NodeId> near = server.context.host.core().near_members(Slot{});
  std::vector<Failover::Peer> others = other_sentinels(server);
  std::erase_if(others, [&](const auto& peer) { return std::ranges::count(near, peer.id) == 0; });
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
    const std::optional<std::string> master = co_await server.master.name();
    master ? reply.bulks(ip_and_port(*master)) : reply.null_array();
  } else if (is_subcommand(call, "masters", 2, 2) || asks_of_service(call, "master")) {
    const std::optional<std::string> master = co_await server.master.name();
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
