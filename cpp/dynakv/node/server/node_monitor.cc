#include "dynakv/node/server/node_monitor.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/node/net/reported_settings.h"

namespace dynakv {

NodeMonitor::NodeMonitor(const NodeOptions& options, Log& log)
    : options_(options), log_(log), started_at_(system_now().wall) {}

std::map<std::string, std::uint64_t> NodeMonitor::counters(const Sources& sources) const {
  std::map<std::string, std::uint64_t> values;
  const auto count = [&](const char* name, std::uint64_t value) {
    values[std::string("node.") + name] = value;
  };
  const TransportCounters& transport = sources.links.transport().counters();
  const LinkCounters& links = sources.links.counters();
  const StepCounters& steps = sources.runner.counters();
  const BackpressureCounters& pressure = sources.backpressure.counters();
  StreamFilters* tls = sources.access.tls();
  count("steps", steps.steps);
  count("batches", steps.batches);
  count("syncs", sources.loop.syncs);
  count("sends_dropped", pressure.sends_dropped + sources.links.sends_missed());
  count("frames_too_large", sources.loop.frames_too_large);
  count("reading_pauses", pressure.reading_pauses);
  count("disk_full_retries", steps.disk_full_retries);
  count("messages_received", links.messages_received);
  count("dials", links.dials);
  count("uploads_delayed", sources.links.uploads_delayed());
  count("handshakes_refused", links.handshakes_refused);
  count("handshakes_timed_out", links.handshakes_timed_out);
  count("protocol_errors", links.protocol_errors);
  count("faults_lost", sources.links.lost_to_faults());
  count("certificate_expiry", tls == nullptr ? 0 : static_cast<std::uint64_t>(tls->expires_at()));
  count("turns", sources.reactor.counters().turns);
  count("reads", transport.reads);
  count("writes", transport.writes);
  count("bytes_read", transport.bytes_read);
  count("bytes_written", transport.bytes_written);
  count("connections", sources.links.transport().connection_count());
  count("connections_accepted", transport.accepted);
  count("connections_refused_full", transport.refused_full);
  count("connections_closed_stalled", transport.closed_stalled);
  count("reads_held", transport.reads_held);
  count("requests_skipped", sources.loop.requests_skipped);
  count("write_replies", sources.loop.write_replies);
  count("connections_closed_full", pressure.connections_closed_full);
  count("requests_denied", sources.access.requests_denied() + sources.loop.frontend_denials);
  count("handshakes_failed", handshakes_failed_);
  count("resource_shortages", resource_shortages_);
  count("logins_failed", logins_failed_);
  count("connection_exceptions", connection_exceptions_);
  const bool differs_from_peer = std::ranges::any_of(
      with_other_settings_, [this](const NodeId& peer) { return members_.contains(peer); });
  count("settings_differ", differs_from_peer || lacks_replicas_ || !placement_warning_.empty());
  count("last_backup_time", sources.loop.last_backup_time);
  count("value_bytes_max", options_.protocol.admission.value_bytes_max);
  count("sibling_count_max", options_.protocol.coordinators.sibling_count_max);
  count("object_bytes_max", options_.protocol.coordinators.object_bytes_max);
  count("start_time", static_cast<std::uint64_t>(started_at_.milliseconds / 1000));
  return values;
}

void NodeMonitor::compare_settings(const Hello& hello) {
  with_other_settings_.erase(hello.sender);
  for (const std::string& line : setting_warnings(options_, hello)) {
    with_other_settings_.insert(hello.sender);
    warn_throttled(settings_throttle_, line, line);
  }
}

void NodeMonitor::follow_placement(const NodeCore& core) {
  const Layout* layout = core.layout();
  if (layout == nullptr || std::exchange(followed_layout_, layout->version) == layout->version) {
    return;
  }
  members_.clear();
  for (const Member& member : layout->members) members_.insert(member.id);
  lacks_replicas_ = layout->properties_of(kOtherBuckets).n == 1 && members_.size() > 1 &&
                    options_.configured_n != "1";
  const Member* self = layout->find(core.id());
  const std::string warning = self != nullptr ? placement_warning(options_, *self) : "";
  if (std::exchange(placement_warning_, warning) != warning && !warning.empty()) {
    log_.write(LogLevel::warning, warning);
  }
}

void NodeMonitor::follow_clock(const ClockStatus& clock) {
  const bool is_same = (clock.error_ms <=> 0) == (logged_clock_.error_ms <=> 0) &&
                       (clock.error_ms != 0 || clock.is_disputed == logged_clock_.is_disputed);
  if (is_same || clock.is_being_checked) return;
  logged_clock_ = clock;
  if (clock.error_ms != 0) {
    const std::string amount = std::to_string((std::abs(clock.error_ms) + 500) / 1000);
    log_.write(
        LogLevel::warning,
        "this node's clock is " + amount + (clock.error_ms > 0 ? " s ahead of" : " s behind") +
            " the cluster's time, which the node uses for TTLs and locks instead; check NTP");
  } else if (clock.is_disputed) {
    log_.write(LogLevel::warning,
               "no majority of the members' clocks agrees, so TTLs may last longer; "
               "check NTP on all machines");
  } else {
    log_.write(LogLevel::info, "this node's clock agrees with the cluster's time again");
  }
}

void NodeMonitor::follow_health(Now now, const NodeCore& core) {
  if (now.steady - health_followed_at_ < milliseconds(100)) return;
  health_followed_at_ = now.steady;
  std::map<NodeId, Symptom> symptoms = core.symptoms(now);
  // Every node is isolated when it starts, and lost connections have log lines of their own.
  const auto own = symptoms.find(core.id());
  if (own != symptoms.end() && own->second == Symptom::isolated) symptoms.erase(own);
  for (const auto& [node, symptom] : symptoms) {
    if (std::exchange(logged_symptoms_[node], symptom) == symptom) continue;
    log_.write(LogLevel::warning, "node " + name_in(core.layout(), node) + " is sick (" +
                                      name_of(symptom) + "), so requests avoid it");
  }
  for (const auto& [node, symptom] : std::exchange(logged_symptoms_, symptoms)) {
    if (symptoms.contains(node)) continue;
    log_.write(LogLevel::info, "node " + name_in(core.layout(), node) + " is no longer sick");
  }
}

void NodeMonitor::follow_lag(Instant now, std::size_t partition_count) {
  if (partition_count == 0) {
    behind_since_ = Instant::far_future();
    if (std::exchange(has_logged_lag_, false)) {
      log_.write(LogLevel::info, "catching up in strong partitions has ended");
    }
    return;
  }
  if (now < behind_since_) behind_since_ = now;
  if (now - behind_since_ < seconds(1) || std::exchange(has_logged_lag_, true)) return;
  log_.write(LogLevel::warning,
             "catching up, so keep the other owners running; strong partitions behind: " +
                 std::to_string(partition_count));
}

std::string NodeMonitor::describe(const HandshakeFailure& failure) {
  return std::string(failure.dialled ? "handshake with " : "handshake from ") +
         printable(failure.address, kAddressBytesMax) + " failed: " + failure.reason;
}

void NodeMonitor::handle_handshake_failed(const HandshakeFailure& failure) {
  ++handshakes_failed_;
  // Each accepted connection comes from another port.
  const std::string peer =
      failure.dialled ? failure.address : failure.address.substr(0, failure.address.rfind(':'));
  warn_throttled(handshake_throttle_, peer + " " + failure.reason, describe(failure));
}

void NodeMonitor::handle_unreachable(const std::string& address, const std::string& reason) {
  constexpr Duration kQuietTime = seconds(5);
  const Instant now = system_now().steady;
  const Duration gap_max = options_.handshake_timeout + kRedialPauseMax * 2;
  std::erase_if(failed_dials_,
                [&](const auto& each) { return now - each.second.second > gap_max; });
  auto& [first, last] = failed_dials_.try_emplace(address, now, now).first->second;
  last = now;
  if (now - first < kQuietTime) return;
  const std::string line =
      "cannot connect to " + printable(address, kAddressBytesMax) + ": " + reason;
  warn_throttled(dial_throttle_, line, line);
}

void NodeMonitor::handle_resource_shortage(const std::string& reason) {
  ++resource_shortages_;
  warn_throttled(shortage_throttle_, reason, reason);
}

void NodeMonitor::handle_login_failed(const std::string& address) {
  ++logins_failed_;
  const std::string from = address.empty() ? "" : " from " + address.substr(0, address.rfind(':'));
  const std::string line = "a login" + from + " failed: wrong user or password";
  warn_throttled(handshake_throttle_, line, line);
}

void NodeMonitor::handle_connection_exception(const std::string& address, const std::string& what) {
  ++connection_exceptions_;
  const std::string cause = printable(what, kErrorTextBytesMax);
  warn_throttled(exception_throttle_, cause,
                 "an internal error ended the connection from " + address + ": " + cause);
}

void NodeMonitor::warn_throttled(LogThrottle& throttle, const std::string& topic,
                                 const std::string& line) {
  if (!log_.is_on(LogLevel::warning)) return;
  if (const auto admitted = throttle.admit(system_now().steady, topic, line)) {
    log_.write(LogLevel::warning, *admitted);
  }
}

}  // namespace dynakv
