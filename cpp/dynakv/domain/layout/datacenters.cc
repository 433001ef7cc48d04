#include "dynakv/domain/layout/datacenters.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace dynakv {
namespace {

std::map<NodeId, std::uint16_t> indices_of(const std::vector<NodeId>& ids) {
  std::map<NodeId, std::uint16_t> indices;
  for (const NodeId& id : ids) indices.emplace(id, static_cast<std::uint16_t>(indices.size()));
  return indices;
}

/// REQUIRES: each part has equally many copies, and the members are those of all parts.
Assignment take_turns(const std::vector<Assignment>& parts, const std::vector<Member>& members) {
  Assignment all;
  for (const Member& member : members) all.members.push_back(member.id);
  std::sort(all.members.begin(), all.members.end());
  all.copies = parts.size() * parts.front().copies;
  all.owners.reserve(kSlotCount * all.copies);
  const auto indices = indices_of(all.members);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (std::size_t place = 0; place < all.copies; ++place) {
      // Another one begins at each slot, so that first owners are as many everywhere.
      const Assignment& part = parts[(slot + place) % parts.size()];
      const std::uint16_t owner = part.owners_of(slot)[place / parts.size()];
      all.owners.push_back(indices.at(part.members[owner]));
    }
  }
  return all;
}

/// Copies in different racks are spread over the datacenters as well, whichever racks they are in.
bool do_racks_suffice(const std::map<std::string, Layout>& datacenters, std::size_t copies) {
  std::size_t rack_count = 0;
  std::size_t racks_most = 0;
  for (const auto& [name, part] : datacenters) {
    std::set<std::string> racks;
    for (const Member& member : part.members) racks.insert(rack_of(member.zone));
    rack_count += racks.size();
    racks_most = std::max(racks_most, racks.size());
  }
  return copies <= rack_count && racks_most * datacenters.size() < copies + datacenters.size();
}

/// The zone of a node where datacenters stand for racks: `dc1/`, with the host behind it if there
/// is one.
std::string without_rack(const std::string& zone) {
  const bool has_host = rack_of(zone) != zone;
  return datacenter_of(zone) + "/" + (has_host ? "/" + zone : std::string());
}

}  // namespace

std::vector<std::uint16_t> datacenters_of(const std::vector<Member>& members) {
  std::map<std::string, std::uint16_t> numbers;
  for (const Member& member : members) numbers.emplace(datacenter_of(member.zone), 0);
  std::uint16_t count = 0;
  for (auto& [name, number] : numbers) number = count++;
  std::vector<std::uint16_t> datacenters;
  for (const Member& member : members)
    datacenters.push_back(numbers.at(datacenter_of(member.zone)));
  return datacenters;
}

bool has_datacenters(const std::vector<Member>& members) {
  return std::any_of(members.begin(), members.end(), [&](const Member& member) {
    return datacenter_of(member.zone) != datacenter_of(members.front().zone);
  });
}

std::vector<PlanPart> parts_of(const std::vector<Member>& members, std::size_t copies) {
  std::map<std::string, Layout> datacenters;
  for (const Member& member : members) {
    datacenters[datacenter_of(member.zone)].members.push_back(member);
  }
  if (datacenters.size() == 1) return {part_of(members, copies)};
  const std::size_t each = copies / datacenters.size();
  const bool is_even =
      each * datacenters.size() == copies &&
      std::all_of(datacenters.begin(), datacenters.end(),
                  [&](const auto& datacenter) { return datacenter.second.members.size() >= each; });
  std::vector<PlanPart> parts;
  if (is_even) {
    for (const auto& [name, part] : datacenters) parts.push_back(part_of(part.members, each));
    return parts;
  }
  if (do_racks_suffice(datacenters, copies)) return {part_of(members, copies)};
  std::vector<Member> without_racks = members;
  for (Member& member : without_racks) member.zone = without_rack(member.zone);
  return {part_of(without_racks, copies)};
}

Assignment plan_owners(const Assignment& parent, const std::vector<Member>& members,
                       std::size_t copies) {
  const std::vector<PlanPart> parts = parts_of(members, std::min(copies, members.size()));
  if (parts.size() == 1) return plan_part(parent, parts.front());
  std::vector<Assignment> planned;
  for (const PlanPart& part : parts) {
    std::map<NodeId, NodeId> nodes;
    for (const auto& [node, place] : part.places_by_node()) nodes[node] = node;
    planned.push_back(plan_part(owned_by(nodes, parent, part.copies), part));
  }
  return take_turns(planned, members);
}

}  // namespace dynakv
