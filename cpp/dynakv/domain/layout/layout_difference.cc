#include "dynakv/domain/layout/layout_difference.h"

#include <algorithm>
#include <vector>

namespace dynakv {
namespace {

using Lines = std::vector<std::string>;

std::string names_of(const Layout& layout) {
  Lines names;
  for (const Member& member : layout.members) names.push_back(printable(member.name));
  std::sort(names.begin(), names.end());
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

void compare(const std::string& where, const BucketProperties& kept, const BucketProperties& asked,
             Lines& lines) {
  const auto list_of = [](const BucketProperties& properties) {
    PropertyList list = to_property_list(properties);
    if (!properties.is_single_partition) list.emplace_back("single_partition", "false");
    return list;
  };
  const PropertyList has = list_of(kept);
  const PropertyList wants = list_of(asked);
  for (std::size_t i = 0; i < has.size(); ++i) {
    const auto& [name, value] = has[i];
    if (value != wants[i].second) {
      lines.push_back(where + name + " is " + value + ", not " + wants[i].second);
    }
  }
}

}  // namespace

std::string difference(const Layout& kept, const Layout& asked) {
  Lines lines;
  if (names_of(kept) != names_of(asked)) {
    lines.push_back("its members are " + names_of(kept) + ", not " + names_of(asked));
  }
  for (const auto& [name, properties] : kept.buckets) {
    const auto found = asked.buckets.find(name);
    if (found == asked.buckets.end()) {
      lines.push_back("it has separate properties for " + title_of_bucket(name));
    } else {
      const std::string where = name == kOtherBuckets ? "" : "for " + title_of_bucket(name) + ", ";
      compare(where, properties, found->second, lines);
    }
  }
  for (const auto& [name, properties] : asked.buckets) {
    if (!kept.buckets.contains(name)) lines.push_back("it has no bucket '" + printable(name) + "'");
  }
  std::string text;
  for (const std::string& line : lines) text += (text.empty() ? "" : "; ") + line;
  return text;
}

std::string difference_at_restart(const Layout& kept, Layout asked) {
  if (to_number(kept.version) > 1) asked.buckets = kept.buckets;
  // After a membership change, the list of initial members only supplies contact points.
  if (to_number(kept.move.begun_from) != 0) asked.members = kept.members;
  for (auto& [name, properties] : asked.buckets) {
    const BucketProperties& stored = kept.properties_of(name);
    if (properties.r == QuorumSize::majority()) properties.r = stored.r;
    if (properties.w == QuorumSize::majority()) properties.w = stored.w;
  }
  return difference(kept, asked);
}

}  // namespace dynakv
