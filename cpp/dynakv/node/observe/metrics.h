// What a node counts, as Prometheus reads it: text format 0.0.4.
//
// Names follow its conventions: `dynakv_` in front, base units, `_total` behind what only grows.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "dynakv/node/observe/node_status.h"
#include "dynakv/node/observe/request_meter.h"
#include "dynakv/protocol/core/node_core.h"

namespace dynakv {

/// One counter of NodeStatus::counters, and what others call it.
struct MetricRow {
  const char* counter;
  const char* name;
  const char* help;

  /// Others see seconds.
  bool is_in_ms() const { return std::string_view(counter).ends_with("_ms"); }
  bool only_grows() const { return std::string_view(name).ends_with("_total"); }
};

/// All of them. A test compares them with what a node counts.
std::span<const MetricRow> metric_rows();

bool is_disk_full(const NodeStatus& status);
/// Readiness as monitoring sees it: a node that is cut off or has a full disk is not ready.
bool accepts_writes(const NodeStatus& status);

std::string metrics_text(const NodeStatus& status, const RequestMeter& requests);
/// The further metrics of single-partition buckets and feeds.
std::string database_metrics_text(const NodeCore& core);

}  // namespace dynakv
