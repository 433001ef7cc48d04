#include "dynakv/protocol/membership/former_cluster.h"

#include <algorithm>
#include <string_view>

namespace dynakv {
namespace {

/// "a" for the shard "a/0".
std::string_view machine_in_name(std::string_view name) {
  const std::size_t slash = name.find_last_not_of("0123456789");
  const bool is_shard =
      slash != std::string_view::npos && name[slash] == '/' && slash + 1 < name.size();
  return is_shard ? name.substr(0, slash) : name;
}

bool is_on_one_machine(const Layout& layout) {
  return std::ranges::all_of(layout.members, [&](const Member& member) {
    return machine_in_name(member.name) == machine_in_name(layout.members.front().name);
  });
}

}  // namespace

bool may_be_second_cluster(const Layout& own) {
  return to_number(own.move.begun_from) == 0 || is_on_one_machine(own);
}

bool must_yield(const Member& self, const Layout& own, const Layout& other,
                const std::set<NodeId>& callers) {
  const Member* former = other.find_by_name(self.name);
  if (other.cluster == own.cluster || own.find(self.id) == nullptr || !may_be_second_cluster(own) ||
      former == nullptr || former->id == self.id || former->address != self.address) {
    return false;
  }
  const auto witnesses =
      static_cast<std::size_t>(std::ranges::count_if(other.members, [&](const Member& member) {
        return callers.contains(member.id) && own.find_by_name(member.name) == nullptr;
      }));
  return is_on_one_machine(own) ? witnesses > 0 : 2 * witnesses >= other.members.size();
}

}  // namespace dynakv
