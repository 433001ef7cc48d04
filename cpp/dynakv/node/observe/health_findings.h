// What a node's status says about the health of its cluster. The node's page and `dynakv status`
// both derive their verdict from these findings.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "dynakv/node/observe/node_status.h"

namespace dynakv {

enum class HealthLevel : std::uint8_t { healthy, needs_attention, degraded };

/// By HealthLevel.
inline constexpr std::array<std::string_view, 3> kVerdicts = {
    "The cluster is healthy", "The cluster needs attention", "The cluster is degraded"};

struct HealthFinding {
  HealthLevel level = HealthLevel::healthy;
  /// Lets a reader that has a more detailed report on a subject omit the text.
  std::string_view subject;
  std::string text;
};

/// The most serious first; empty for a healthy cluster.
std::vector<HealthFinding> health_findings(const NodeStatus& status);

}  // namespace dynakv
