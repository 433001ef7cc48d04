#include "dynakv/node/net/reported_settings.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "dynakv/base/shell_word.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"

namespace dynakv {
namespace {

std::string shortest_decimal(double value) {
  std::array<char, 32> digits{};
  return {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr};
}

std::string capacity_text(std::uint32_t percent) { return shortest_decimal(percent / 100.0); }

NodeSettings with_placement(NodeSettings settings, const std::string& zone,
                            std::uint32_t capacity_percent) {
  settings.emplace_back("zone", zone);
  settings.emplace_back("capacity", capacity_text(capacity_percent));
  return settings;
}

}  // namespace

NodeSettings shared_settings(const NodeOptions& options) {
  const auto script_ms = static_cast<double>(options.script_timeout.milliseconds());
  NodeSettings settings{
      {"value_bytes_max", std::to_string(options.protocol.admission.value_bytes_max)},
      {"sibling_count_max", std::to_string(options.protocol.coordinators.sibling_count_max)},
      {"script_timeout", shortest_decimal(script_ms / 1000)},
      {"anti_entropy", options.protocol.anti_entropy.is_on ? "true" : "false"},
      {"durability", options.durability == Durability::group ? "group" : "os"},
      {"storage", options.storage == StorageKind::rocksdb ? "rocksdb" : "memory"}};
  if (!options.resp.empty()) {
    settings.emplace_back("resp_consistency",
                          options.creates_strong_databases ? "strong" : "eventual");
    settings.emplace_back("resp_service_name", options.resp_service_name);
    settings.emplace_back("resp_quorum",
                          options.resp_uses_local_quorum ? "local_quorum" : "bucket");
  }
  return settings;
}

NodeSettings settings_for_clients(const NodeOptions& options) {
  NodeSettings settings = shared_settings(options);
  settings.emplace_back("n", options.configured_n);
  settings.emplace_back("r", options.configured_r);
  settings.emplace_back("w", options.configured_w);
  return settings;
}

NodeSettings reported_settings(const NodeOptions& options) {
  return with_placement(settings_for_clients(options), options.zone, options.capacity_percent);
}

NodeSettings reported_settings(const Hello& hello) {
  return with_placement(decode_padding(hello.padding).settings, hello.zone, hello.capacity_percent);
}

std::vector<std::string> setting_warnings(const NodeOptions& options, const Hello& hello) {
  const NodeSettings theirs = decode_padding(hello.padding).settings;
  std::vector<std::string> warnings;
  for (const auto& [name, value] : shared_settings(options)) {
    const auto other = std::ranges::find(theirs, name, &NodeSettings::value_type::first);
    if (other == theirs.end() || other->second == value) continue;
    std::string line = "the setting " + name;
    line += " is " + value + " on this node, but " + printable(other->second);
    line += " on " + printable(hello.name) + "; give all nodes the same value";
    warnings.push_back(std::move(line));
  }
  return warnings;
}

std::string placement_warning(const NodeOptions& options, const Member& in_layout) {
  std::string configured;
  std::string actual;
  std::string command = "dynakv cluster change";
  const auto compare = [&](const std::string& name, const std::string& own,
                           const std::string& kept) {
    if (own == kept) return;
    const std::string label = (configured.empty() ? "" : " and ") + name + " ";
    configured += label + printable(own, kNameBytesMax);
    actual += label + printable(kept, kNameBytesMax);
    command +=
        " --" + name + " " + shell_word(printable(options.name + "=" + own, 2 * kNameBytesMax + 1));
  };
  compare("zone", options.zone, in_layout.zone);
  compare("capacity", capacity_text(options.capacity_percent),
          capacity_text(in_layout.capacity_percent));
  if (configured.empty()) return {};
  return "this node is configured with " + configured + ", but the cluster uses " + actual +
         " for it; correct the configuration, or apply it with: " + command +
         " (dynakv status prints one command for all nodes)";
}

}  // namespace dynakv
