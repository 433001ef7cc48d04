#include "dynakv/node/observe/health_findings.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>

#include "dynakv/adapters/system/system_clock.h"

namespace dynakv {
namespace {

/// A reported skew includes the delay of a message.
constexpr std::uint64_t kClockSkewMsMax = 2000;
constexpr std::int64_t kCertificateDaysMin = 14;
constexpr std::int64_t kSecondsPerDay = 86'400;
constexpr std::size_t kNamedMembersMax = 8;

std::string rounded_seconds(std::uint64_t ms) { return std::to_string((ms + 500) / 1000) + " s"; }

/// Empty if the member is reachable.
std::string unreachable_state(const PeerStatus& peer) {
  if (peer.state == PeerState::alive) return peer.connected ? "" : "not connected";
  return peer.state == PeerState::dead ? "down" : name_of(peer.state);
}

class FindingList {
 public:
  explicit FindingList(const NodeStatus& status) : status_(status) {}

  std::vector<HealthFinding> collect() && {
    check_members();
    check_node();
    check_clock();
    check_certificate();
    std::ranges::stable_sort(findings_, std::greater(), &HealthFinding::level);
    return std::move(findings_);
  }

 private:
  std::uint64_t counter(const std::string& name) const {
    const auto at = status_.counters.find(name);
    return at == status_.counters.end() ? 0 : at->second;
  }
  void degraded(std::string_view subject, std::string text) {
    findings_.push_back({HealthLevel::degraded, subject, std::move(text)});
  }
  void needs_attention(std::string_view subject, std::string text) {
    findings_.push_back({HealthLevel::needs_attention, subject, std::move(text)});
  }

  /// Lists the members for which `state_of` returns a text.
  template <typename StateOf>
  std::string members_with(StateOf state_of) const {
    std::string list;
    std::size_t count = 0;
    for (const PeerStatus& peer : status_.peers) {
      const std::string state = peer.in_layout ? state_of(peer) : "";
      if (state.empty()) continue;
      if (++count > kNamedMembersMax) return list + " and others";
      list += (list.empty() ? "" : ", ") + peer.name + " (" + state + ")";
    }
    return list;
  }

  void check_members() {
    const std::string unreachable = members_with(unreachable_state);
    if (!unreachable.empty()) degraded("members", "Unreachable: " + unreachable);
    const std::string full =
        members_with([](const PeerStatus& peer) { return peer.disk_full ? "disk full" : ""; });
    if (!full.empty()) degraded("members", "Refusing puts: " + full);
    const std::string sick =
        members_with([](const PeerStatus& peer) { return name_of(peer.symptom); });
    if (!sick.empty()) needs_attention("members", "Requests avoid " + sick);
  }

  void check_node() {
    const std::string& name = status_.name;
    if (counter("node.corrupt_files") != 0) {
      degraded("disk", name + " has a corrupt file; dynakv status names the remedy");
    }
    if (counter("node.disk_full") != 0) {
      degraded("disk", "The disk of " + name + " is full, so it refuses puts");
    } else if (counter("node.disk_low") != 0) {
      needs_attention("disk", "Less than 10 % of the disk of " + name + " is free");
    }
    if (counter("node.store_background_errors") != 0) {
      degraded("storage", "The storage engine of " + name + " reports errors; check its log");
    }
    if (counter("node.settings_differ") != 0) {
      needs_attention("settings",
                      "The configuration of " + name +
                          " does not match the cluster; dynakv status names the remedy");
    }
    if (!status_.ready) degraded("members", name + " is not ready for writes");
    if (status_.recovering) needs_attention("members", name + " is copying data from other owners");
    if (status_.symptom != Symptom::none) {
      needs_attention("members", "Requests avoid " + name + " (" + name_of(status_.symptom) + ")");
    }
  }

  void check_clock() {
    const std::uint64_t ahead_ms = counter("clock_ahead_ms");
    const std::uint64_t error_ms = std::max(ahead_ms, counter("clock_behind_ms"));
    const std::uint64_t skew_ms = counter("clock_skew_ms");
    if (error_ms != 0) {
      needs_attention("clock", "The clock of " + status_.name + " is " + rounded_seconds(error_ms) +
                                   (ahead_ms != 0 ? " ahead of" : " behind") +
                                   " the cluster's time, which that node uses for TTLs and locks "
                                   "instead; check NTP on its machine");
    } else if (skew_ms > kClockSkewMsMax) {
      needs_attention("skew", "The members' clocks differ by up to " + rounded_seconds(skew_ms) +
                                  "; check NTP on all machines");
    }
  }

  void check_certificate() {
    const auto expiry = static_cast<std::int64_t>(counter("node.certificate_expiry"));
    if (expiry == 0) return;
    const std::int64_t days = (expiry - system_now().wall.milliseconds / 1000) / kSecondsPerDay;
    if (days >= kCertificateDaysMin) return;
    needs_attention("certificate", "A certificate of " + status_.name + " is valid for less than " +
                                       std::to_string(std::max<std::int64_t>(days + 1, 2)) +
                                       " more days; renew it");
  }

  const NodeStatus& status_;
  std::vector<HealthFinding> findings_;
};

}  // namespace

std::vector<HealthFinding> health_findings(const NodeStatus& status) {
  return FindingList(status).collect();
}

}  // namespace dynakv
