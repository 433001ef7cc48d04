#include "dynakv/domain/layout/hosts.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "dynakv/base/hash.h"
#include "dynakv/domain/layout/placement.h"
#include "dynakv/domain/layout/planner.h"
#include "dynakv/domain/layout/shares.h"

namespace dynakv {
namespace {

/// Where the third part of a zone begins; npos when it has fewer.
std::size_t host_begin(const std::string& zone) {
  const std::size_t rack = zone.find('/');
  return rack == std::string::npos ? rack : zone.find('/', rack + 1);
}

bool names_host(const Member& member) { return host_begin(member.zone) != std::string::npos; }

/// A host in the place of a node: the same one whichever nodes it has.
NodeId id_of_host(const std::string& zone) {
  const Hash128 hash = hash128(zone);
  return {hash.high, hash.low};
}

Place place_of(const Member& node) { return {node.id, 0, node.capacity_percent}; }

/// The part with hosts in the place of their nodes. REQUIRES: the hosts have names of their own.
PlanPart part_of_hosts(const std::map<std::string, std::vector<Member>>& hosts,
                       std::size_t copies) {
  Layout layout;
  std::map<NodeId, std::vector<Place>> nodes;
  for (const auto& [name, members] : hosts) {
    Member host;
    host.id = members.size() == 1 ? members.front().id : id_of_host(name);
    host.zone = rack_of(members.front().zone);
    host.capacity_percent = 0;
    for (const Member& member : members) {
      host.capacity_percent += member.capacity_percent;
      nodes[host.id].push_back(place_of(member));
    }
    layout.members.push_back(std::move(host));
  }
  PlanPart part{places_of(layout), copies, {}};
  for (const Place& host : part.places) part.nodes_of_hosts.push_back(nodes.at(host.id));
  return part;
}

/// Gives the slots of hosts to their nodes.
class Sharing {
 public:
  Sharing(const Assignment& hosts, const PlanPart& part) : hosts_(hosts), part_(part) {
    for (const auto& nodes : part.nodes_of_hosts) {
      for (const Place& node : nodes) next_.members.push_back(node.id);
    }
    std::sort(next_.members.begin(), next_.members.end());
    next_.copies = hosts.copies;
    next_.owners.resize(hosts.owners.size());
    std::vector<std::uint64_t> held(part.places.size());
    for (const std::uint16_t host : hosts.owners) ++held[host];
    for (std::size_t host = 0; host < held.size(); ++host) room_.push_back(split(host, held[host]));
  }

  Assignment run(const Assignment& parent) {
    std::vector<std::size_t> others;
    for (std::size_t at = 0; at < next_.owners.size(); ++at) {
      if (!keep(at, parent)) others.push_back(at);
    }
    for (const std::size_t at : others) {
      const auto& room = room_[hosts_.owners[at]];
      give(at, static_cast<std::size_t>(std::max_element(room.begin(), room.end()) - room.begin()));
    }
    return std::move(next_);
  }

 private:
  /// So many slots of the host for each of its nodes, by capacity.
  std::vector<std::uint64_t> split(std::size_t host, std::uint64_t slots) const {
    std::vector<std::uint64_t> parts;
    std::uint64_t capacity = 0;
    std::uint64_t given = 0;
    for (const Place& node : part_.nodes_of_hosts[host]) {
      capacity += node.capacity_percent;
      const std::uint64_t sum = slots * capacity / part_.places[host].capacity_percent;
      parts.push_back(sum - given);
      given = sum;
    }
    return parts;
  }

  /// The slot stays with its node, unless that has too many.
  bool keep(std::size_t at, const Assignment& parent) {
    if (parent.owners.empty()) return false;
    const std::uint16_t host = hosts_.owners[at];
    const std::vector<Place>& nodes = part_.nodes_of_hosts[host];
    for (const std::uint16_t owner : parent.owners_of(at / next_.copies)) {
      const auto node = std::find_if(nodes.begin(), nodes.end(), [&](const Place& each) {
        return each.id == parent.members[owner];
      });
      const auto index = static_cast<std::size_t>(node - nodes.begin());
      if (node == nodes.end() || room_[host][index] == 0) continue;
      give(at, index);
      return true;
    }
    return false;
  }

  void give(std::size_t at, std::size_t node) {
    const std::uint16_t host = hosts_.owners[at];
    --room_[host][node];
    const NodeId& id = part_.nodes_of_hosts[host][node].id;
    const auto found = std::lower_bound(next_.members.begin(), next_.members.end(), id);
    next_.owners[at] = static_cast<std::uint16_t>(found - next_.members.begin());
  }

  const Assignment& hosts_;
  const PlanPart& part_;
  Assignment next_;
  /// For each host, how many more slots each of its nodes is to get.
  std::vector<std::vector<std::uint64_t>> room_;
};

}  // namespace

std::string rack_of(const std::string& zone) { return zone.substr(0, host_begin(zone)); }

std::vector<std::uint16_t> hosts_of(const std::vector<Member>& members) {
  std::map<std::string, std::uint16_t> named;
  std::vector<std::uint16_t> hosts;
  std::uint16_t count = 0;
  for (const Member& member : members) {
    const auto [at, is_new] =
        names_host(member) ? named.try_emplace(member.zone, count) : std::pair(named.end(), true);
    hosts.push_back(is_new ? count++ : at->second);
  }
  return hosts;
}

bool share_hosts(const std::vector<Member>& members) {
  const std::vector<std::uint16_t> hosts = hosts_of(members);
  return !hosts.empty() && *std::max_element(hosts.begin(), hosts.end()) + 1u < hosts.size();
}

std::map<NodeId, std::size_t> PlanPart::places_by_node() const {
  std::map<NodeId, std::size_t> by_node;
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (nodes_of_hosts.empty()) {
      by_node[places[i].id] = i;
    } else {
      for (const Place& node : nodes_of_hosts[i]) by_node[node.id] = i;
    }
  }
  return by_node;
}

std::map<NodeId, std::uint64_t> PlanPart::fair_shares_of_nodes() const {
  const std::vector<std::uint64_t> shares = fair_shares(places, copies);
  std::map<NodeId, std::uint64_t> by_node;
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (nodes_of_hosts.empty()) {
      by_node[places[i].id] = shares[i];
    } else {
      for (const Place& node : nodes_of_hosts[i]) {
        by_node[node.id] = shares[i] * node.capacity_percent / places[i].capacity_percent;
      }
    }
  }
  return by_node;
}

PlanPart part_of(const std::vector<Member>& members, std::size_t copies) {
  const std::vector<std::uint16_t> numbers = hosts_of(members);
  std::map<std::string, std::vector<Member>> hosts;
  for (std::size_t i = 0; i < members.size(); ++i) {
    hosts[names_host(members[i]) ? members[i].zone : std::to_string(numbers[i])].push_back(
        members[i]);
  }
  Layout layout;
  layout.members = members;
  // With fewer hosts than copies, they stand for zones, and copies share them as evenly as they
  // can.
  if (hosts.size() < copies) return {places_of(layout), copies, {}};
  if (hosts.size() < members.size()) return part_of_hosts(hosts, copies);
  for (Member& member : layout.members) member.zone = rack_of(member.zone);
  return {places_of(layout), copies, {}};
}

Assignment owned_by(const std::map<NodeId, NodeId>& nodes, const Assignment& parent,
                    std::size_t copies) {
  if (parent.owners.empty()) return {};
  std::set<NodeId> ids{NodeId{}};
  for (const auto& [node, id] : nodes) ids.insert(id);
  Assignment owned{{ids.begin(), ids.end()}, copies, {}};
  owned.owners.resize(kSlotCount * copies);
  std::vector<std::uint16_t> index_of_member;
  for (const NodeId& member : parent.members) {
    const auto node = nodes.find(member);
    const auto id = ids.find(node != nodes.end() ? node->second : NodeId{});
    index_of_member.push_back(static_cast<std::uint16_t>(std::distance(ids.begin(), id)));
  }
  bool owns_any = false;
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto first = owned.owners.begin() + static_cast<std::ptrdiff_t>(slot * copies);
    auto next = first;
    for (const std::uint16_t owner : parent.owners_of(slot)) {
      const std::uint16_t index = index_of_member[owner];
      const bool is_new = index != 0 && std::find(first, next, index) == next;
      if (is_new && next != first + static_cast<std::ptrdiff_t>(copies)) *next++ = index;
    }
    owns_any = owns_any || next != first;
  }
  return owns_any ? owned : Assignment{};
}

Assignment plan_part(const Assignment& parent, const PlanPart& part) {
  if (part.nodes_of_hosts.empty()) return plan_assignment(parent, part.places, part.copies);
  std::map<NodeId, NodeId> hosts;
  for (const auto& [node, place] : part.places_by_node()) hosts[node] = part.places[place].id;
  const Assignment planned =
      plan_assignment(owned_by(hosts, parent, part.copies), part.places, part.copies);
  return Sharing(planned, part).run(parent);
}

}  // namespace dynakv
