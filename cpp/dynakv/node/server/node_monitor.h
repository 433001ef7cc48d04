// Reports a node's health to its operator: the "node." counters, and log lines about failed
// handshakes, resource shortages and settings that do not fit the cluster.
//
// Threads: the node's.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "dynakv/node/net/access_control.h"
#include "dynakv/node/net/backpressure.h"
#include "dynakv/node/net/connection_problems.h"
#include "dynakv/node/support/log.h"
#include "dynakv/node/support/log_throttle.h"

namespace dynakv {

/// What the node's loop counts itself.
struct LoopCounters {
  std::uint64_t syncs = 0;
  std::uint64_t frames_too_large = 0;
  std::uint64_t requests_skipped = 0;
  std::uint64_t write_replies = 0;
  std::uint64_t frontend_denials = 0;
  std::uint64_t last_backup_time = 0;
};

class NodeMonitor final : public ConnectionProblems {
 public:
  /// The components whose counters are reported.
  struct Sources {
    const LoopCounters& loop;
    const AsioReactor& reactor;
    const Links& links;
    const AccessControl& access;
    const Backpressure& backpressure;
    const StepRunner& runner;
  };

  /// Both arguments must outlive this object. The node's start time is the time of this call.
  NodeMonitor(const NodeOptions& options, Log& log);

  void handle_handshake_failed(const HandshakeFailure& failure) override;
  void handle_resource_shortage(const std::string& reason) override;
  void handle_login_failed(const std::string& address) override;
  void handle_connection_exception(const std::string& address, const std::string& what) override;
  /// Logs why dials to the address fail, once that has lasted longer than a restart would.
  void handle_unreachable(const std::string& address, const std::string& reason);
  /// Logs the settings that differ on a peer.
  void compare_settings(const Hello& hello);
  /// Logs when the layout has another zone or capacity for this node than its configuration.
  void follow_placement(const NodeCore& core);
  /// Logs when this node's clock leaves the cluster's time, and when it agrees again.
  void follow_clock(const ClockStatus& clock);
  /// Logs when this node or a peer falls sick, and when it recovers.
  void follow_health(Now now, const NodeCore& core);
  /// Logs when strong partitions stay behind for a while, and when they have caught up.
  void follow_lag(Instant now, std::size_t partition_count);

  /// The driver's counters and gauges; their names begin with "node.".
  std::map<std::string, std::uint64_t> counters(const Sources& sources) const;
  /// The failure as it is logged.
  static std::string describe(const HandshakeFailure& failure);

 private:
  /// Logs a warning, unless one on this topic was logged recently.
  void warn_throttled(LogThrottle& throttle, const std::string& topic, const std::string& line);

  const NodeOptions& options_;
  Log& log_;
  const WallTime started_at_;
  LogThrottle handshake_throttle_;
  LogThrottle shortage_throttle_;
  LogThrottle exception_throttle_;
  LogThrottle settings_throttle_;
  LogThrottle dial_throttle_;
  /// By address, the first and the last of a series of failed dials.
  std::map<std::string, std::pair<Instant, Instant>> failed_dials_;
  LayoutVersion followed_layout_{};
  std::string placement_warning_;
  std::set<NodeId> members_;
  std::set<NodeId> with_other_settings_;
  /// The default N is 1, although there are other members and the configuration has a higher one.
  bool lacks_replicas_ = false;
  Instant behind_since_ = Instant::far_future();
  bool has_logged_lag_ = false;
  ClockStatus logged_clock_;
  std::map<NodeId, Symptom> logged_symptoms_;
  Instant health_followed_at_;
  std::uint64_t handshakes_failed_ = 0;
  std::uint64_t resource_shortages_ = 0;
  std::uint64_t logins_failed_ = 0;
  std::uint64_t connection_exceptions_ = 0;
};

}  // namespace dynakv
