#include "dynakv/protocol/membership/node_health.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/admin/status_messages.h"

namespace dynakv {
namespace {

/// Over a long link every request is overdue, so only a longer wait causes frequent probes.
constexpr Duration kUrgentWait = milliseconds(200);
constexpr Duration kUrgentProbeInterval = milliseconds(100);
constexpr Duration kRepeatedProbeInterval = milliseconds(250);
constexpr Duration kRareProbeInterval = seconds(1);
constexpr Duration kMeasurementTtl = seconds(10);
/// A slow node is compared again after this time, since the others may have slowed down too.
constexpr Duration kComparisonTtl = seconds(2);
constexpr std::size_t kReferenceCount = 4;
/// A node that is cut off from a large cluster does not go on to probe all of it.
constexpr std::ptrdiff_t kUnansweredProbesMax = 32;

/// An answer is slow if it takes this long, and this many times as long as that of other nodes.
constexpr Duration kSlowAnswer = milliseconds(20);
constexpr int kSlowAnswerFactor = 8;
constexpr int kSlowAnswerCount = 5;
/// No distance explains a longer round trip.
constexpr Duration kFarthestAnswer = seconds(2);
/// The delay that each pending request excuses at a node that gets this many times the usual load.
/// Otherwise the owner of a hot key would be sick.
constexpr Duration kDelayPerRequest = milliseconds(1);
constexpr std::uint64_t kHotFactor = 2;
/// Other replies excuse a missing answer to a probe only for this long. They may be just as late.
constexpr Duration kExcusedProbeDelay = seconds(3);
/// No timeout is shorter than this many round trips.
constexpr int kRoundTripsPerTimeout = 4;

/// Prompt answers that end a sickness. Each relapse within kRelapseTime doubles their number.
constexpr int kProbationMin = 4;
constexpr int kProbationMax = 64;
constexpr Duration kRelapseTime = seconds(30);

/// Of two middle values, the greater.
std::optional<Duration> median_duration(std::vector<Duration> times) {
  if (times.empty()) return std::nullopt;
  std::ranges::sort(times);
  return times[times.size() / 2];
}

}  // namespace

Duration NodeHealth::Record::recent_round_trip(Instant now) const {
  return now - measured_at < kMeasurementTtl ? round_trip : Duration{};
}

Duration NodeHealth::Record::silence(Instant now) const {
  return asked_at ? now - std::max(*asked_at, heard_at) : Duration{};
}

void NodeHealth::note_waiting(Instant now, const NodeId& node, Instant since) {
  if (now - since < kOverdueAfter) return;
  doubt_after(now, node, now - since >= kUrgentWait ? kUrgentProbeInterval : kRareProbeInterval);
}

void NodeHealth::doubt(Instant now, const NodeId& node) {
  doubt_after(now, node, kUrgentProbeInterval);
}

void NodeHealth::doubt_after(Instant now, const NodeId& node, Duration interval) {
  if (!view_.is_up(node) || is_sick(node)) return;
  Record& record = records_[node];
  if (record.asked_at || now - record.probed_at < interval) return;
  // Where all links are slow, frequent probes would only delay the requests further.
  if (now - record.probed_at < common_round_trip(now) * kRoundTripsPerTimeout) return;
  record.is_doubted = is_active_ = has_doubts_ = true;
  record.is_urgent = interval == kUrgentProbeInterval;
  record.is_compared = false;
}

Duration NodeHealth::common_round_trip(Instant now) const {
  Duration shortest;
  int count = 0;
  for (const auto& [node, record] : records_) {
    const Duration time = record.recent_round_trip(now);
    if (time == Duration{}) continue;
    if (time < kOverdueAfter) return {};
    shortest = count++ == 0 ? time : std::min(shortest, time);
  }
  return count > 1 ? shortest : Duration{};
}

Symptom NodeHealth::credible_symptom(Instant now, Record& record,
                                     const HealthReport& report) const {
  if (report.symptom != Symptom::isolated) {
    record.isolated_at.reset();
    return report.symptom;
  }
  const Instant since = record.isolated_at.value_or(now);
  record.isolated_at = since;
  // The answers that the node misses may be as late as this one.
  const Duration round_trip = now - (Instant{} + report.sent_at);
  return round_trip < timeout_ / 2 || now - since >= round_trip ? report.symptom : Symptom::none;
}

void NodeHealth::note_heard(Instant now, const NodeId& node) {
  const auto at = records_.find(node);
  if (view_.is_up(node)) all_asked_at_.reset();
  if (at == records_.end()) return;
  Record& record = at->second;
  if (now - std::max(record.asked_at.value_or(now), view_.transferred_at(node)) >
      kExcusedProbeDelay)
    return;
  record.heard_at = now;
  const auto sick = sick_.find(node);
  if (sick != sick_.end() && sick->second.symptom == Symptom::unresponsive) {
    sick->second.is_stalled = false;
  }
}

void NodeHealth::note_connected(const NodeId& node) {
  all_asked_at_.reset();
  refusals_.forget(node);
  if (!is_sick(node)) return static_cast<void>(records_.erase(node));
  sick_.at(node).is_stalled = false;
  records_.at(node).asked_at.reset();
  is_active_ = true;
}

void NodeHealth::note_report(Instant now, const NodeId& node, const HealthReport& report) {
  const Instant sent_at = Instant{} + report.sent_at;
  if (!view_.is_up(node) || sent_at > now || sent_at < Instant{}) return;
  Record& record = records_[node];
  record.asked_at.reset();
  record.sync_time = report.sync_time;
  record.arrival_rate = report.arrival_rate;
  record.unresponsive = report.unresponsive;
  record.awaits_transfer = report.awaits_transfer;
  note_heard(now, node);
  const bool is_measured = report.padding.empty() && sent_at - record.measured_at >= kInterval / 2;
  if (is_measured) {
    record.measured_at = sent_at;
    record.round_trip = now - sent_at;
  }
  if (credible_symptom(now, record, report) != Symptom::none) {
    const bool is_far_behind = !view_.is_transferring(sent_at, node) &&
                               now - sent_at >= kStallTime + common_round_trip(now);
    const bool is_stalled =
        report.symptom != Symptom::slow_disk || report.sync_time >= kStallTime || is_far_behind;
    return set_sick(now, node, record, {report.symptom, is_stalled});
  }
  if (is_measured) {
    const bool was_queued = view_.is_transferring(sent_at, node);
    Duration delay = was_queued ? Duration{} : record.round_trip;
    if (delay >= kSlowAnswer && is_hot(now, node, record)) {
      delay = delay - kDelayPerRequest * report.request_count;
    }
    judge_delay(now, node, record, delay);
  } else if (report.padding.size() == kProbePaddingBytes &&
             record.prompt_count >= record.probation && sick_.erase(node) != 0) {
    sometimes(Sometimes::sick_node_recovered);
    record.recovered_at = now;
  }
}

bool NodeHealth::is_hot(Instant now, const NodeId& node, const Record& record) const {
  std::vector<std::uint32_t> rates;
  for (const auto& [other, its] : records_) {
    if (other == node || !view_.share_datacenter(node, other) || is_sick(other)) continue;
    if (now - its.measured_at < kMeasurementTtl) rates.push_back(its.arrival_rate);
  }
  // Without others to compare with, the probe only leads to a comparison.
  if (rates.empty()) return false;
  std::ranges::sort(rates);
  return record.arrival_rate >= rates[rates.size() / 2] * kHotFactor;
}

void NodeHealth::judge_delay(Instant now, const NodeId& node, Record& record, Duration delay) {
  std::vector<Duration> near;
  std::vector<Duration> distant;
  Instant compared_at = kLongAgo;
  for (const auto& [other, its] : records_) {
    if (delay < kSlowAnswer) break;
    const bool is_current = is_sick(node) || its.asked_at || its.probed_at >= record.measured_at;
    if (other == node || !is_current || is_sick(other) || !view_.is_up(other)) continue;
    const bool is_near = view_.share_datacenter(node, other);
    if (!is_near && delay < kFarthestAnswer) continue;
    (is_near ? near : distant).push_back(std::max(its.round_trip, its.silence(now)));
    compared_at = std::max(compared_at, its.probed_at);
  }
  const std::optional<Duration> usual = median_duration(std::move(near.empty() ? distant : near));
  const bool is_slow = usual && delay >= *usual * kSlowAnswerFactor;
  if (is_slow && (is_sick(node) || ++record.slow_count >= kSlowAnswerCount)) {
    // With jitter, a long probation would never end if each slow answer restarted it.
    const int prompt_count = is_sick(node) ? std::max(record.prompt_count - kProbationMin, 0) : 0;
    set_sick(now, node, record, {Symptom::slow, delay >= kStallTime});
    if (!is_stalled(node)) record.prompt_count = prompt_count;
    if (now - compared_at >= kComparisonTtl) record.is_compared = false;
    return;
  }
  if (is_sick(node)) {
    ++record.prompt_count;
    sick_.at(node).is_stalled = false;
    return;
  }
  if (!is_slow) record.slow_count = std::max(record.slow_count - 1, 0);
  // A lone probe proves nothing, so the next one is compared with others.
  if (delay >= kSlowAnswer && !usual && !record.is_compared) record.slow_count = 1;
  if (record.slow_count > 0) is_active_ = has_doubts_ = true;
}

void NodeHealth::judge_silence(Instant now, const NodeId& node, Record& record) {
  const Duration silence = record.silence(now);
  if (silence < timeout_) return;
  std::vector<Duration> near;
  std::vector<Duration> distant;
  for (const auto& [other, its] : records_) {
    if (other == node || its.measured_at < now - silence) continue;
    (view_.share_datacenter(node, other) ? near : distant).push_back(its.round_trip);
  }
  std::optional<Duration> usual = median_duration(std::move(near));
  // Under overload, the link to a busy owner is several times slower than the others.
  if (usual && silence < timeout_ - kInterval + *usual * kSlowAnswerFactor) return;
  const Duration own = record.recent_round_trip(now);
  if (is_sick(node)) {
    usual = usual.value_or(own);
  } else if (!usual && !distant.empty()) {
    // Only its own history says how far away it is.
    usual = std::max(std::ranges::min(distant), own > Duration{} ? own : timeout_ / 2);
  }
  if (usual && silence >= *usual * kRoundTripsPerTimeout) {
    set_sick(now, node, record, {Symptom::unresponsive, true});
  }
}

void NodeHealth::set_sick(Instant now, const NodeId& node, Record& record, Sickness sickness) {
  sometimes(Sometimes::node_was_slow, sickness.symptom == Symptom::slow);
  sometimes(Sometimes::node_had_slow_disk, sickness.symptom == Symptom::slow_disk);
  record.prompt_count = record.slow_count = 0;
  is_active_ = true;
  if (!sick_.insert_or_assign(node, sickness).second) return;
  const bool is_relapse = now - record.recovered_at < kRelapseTime;
  record.probation = is_relapse ? std::min(2 * record.probation, kProbationMax) : kProbationMin;
  record.is_compared = false;
}

bool NodeHealth::is_probe_due(Instant now, const NodeId& node, const Record& record) const {
  const Duration since = now - record.probed_at;
  if (record.asked_at) {
    // The last probe may have been lost.
    const Duration interval = kRepeatedProbeInterval + record.recent_round_trip(now) * 2;
    return since >= (now - *record.asked_at < kMeasurementTtl ? interval : kRareProbeInterval);
  }
  if (is_sick(node)) return since >= kRepeatedProbeInterval;
  return record.is_doubted || (record.slow_count > 0 && since >= kInterval);
}

void NodeHealth::advance(Instant now, RequestId id, Outbox& out) {
  if (!is_active_) return;
  is_active_ = has_doubts_ = false;
  NodeId suspect;
  const Duration overdue_after = kOverdueAfter + common_round_trip(now) * 2;
  for (auto next = records_.begin(); next != records_.end();) {
    const auto at = next++;
    auto& [node, record] = *at;
    if (!view_.is_up(node)) {
      if (!view_.has_member(node)) sick_.erase(node);
      if (!is_sick(node)) records_.erase(at);
      continue;
    }
    judge_silence(now, node, record);
    const bool is_due = is_probe_due(now, node, record);
    const bool looks_bad = record.slow_count > 0 || record.silence(now) >= overdue_after;
    if (is_sick(node) ? !record.is_compared : looks_bad && (is_due || !record.is_compared)) {
      suspect = node;
      record.is_compared = true;
    }
    if (is_due) {
      out.send(node, id, begin_probe(now, node, record.is_urgent ? node : NodeId{}));
      out.allow_early();
    }
    has_doubts_ = has_doubts_ || (!is_sick(node) && (record.asked_at || record.slow_count > 0));
    is_active_ = is_active_ || has_doubts_ || is_sick(node);
  }
  if (!suspect.is_nil()) probe_references(now, suspect, id, out);
}

void NodeHealth::probe_references(Instant now, const NodeId& suspect, RequestId id, Outbox& out) {
  const auto is_asked = [](const auto& each) { return each.second.asked_at.has_value(); };
  if (std::ranges::count_if(records_, is_asked) >= kUnansweredProbesMax) return;
  std::vector<NodeId> nodes = view_.up();
  // Starting at the suspect spreads the probes over a large cluster.
  std::ranges::rotate(nodes, std::ranges::upper_bound(nodes, suspect));
  std::erase_if(nodes, [&](const NodeId& node) {
    const auto at = records_.find(node);
    return node == suspect || is_sick(node) || !view_.has_member(node) ||
           (at != records_.end() && is_asked(*at));
  });
  const auto distant = std::ranges::stable_partition(
      nodes, [&](const NodeId& node) { return view_.share_datacenter(node, suspect); });
  // Other nodes should have their own verdicts by the time that they get the suspect's requests.
  const bool is_warning = !is_sick(suspect) && is_late(now, suspect);
  const std::size_t count = is_warning ? std::size_t{kUnansweredProbesMax} : kReferenceCount;
  // One node elsewhere still answers if the suspect's whole datacenter is cut off.
  if (nodes.size() > count) {
    if (!distant.empty()) nodes[count - 1] = nodes.back();
    nodes.resize(count);
  }
  for (const NodeId& node : nodes) {
    out.send(node, id, begin_probe(now, node, suspect));
    out.allow_early();
    records_.at(node).is_compared = is_active_ = has_doubts_ = true;
  }
  if (!all_asked_at_ && std::ranges::any_of(records_, is_asked)) all_asked_at_ = now;
}

Body NodeHealth::make_probe(Instant now, std::size_t padding_bytes) {
  return StatusRequest{.is_probe = true,
                       .probe = {now - Instant{}, {}, Bytes(padding_bytes, '\0')}};
}

Body NodeHealth::begin_probe(Instant now, const NodeId& node, const NodeId& suspect) {
  Record& record = records_[node];
  record.is_doubted = record.is_urgent = false;
  record.probed_at = now;
  if (!record.asked_at) record.asked_at = now;
  // The last probe of a probation is large, since a link may drop only large packets.
  const bool is_last = is_sick(node) && record.prompt_count >= record.probation;
  return StatusRequest{
      .is_probe = true,
      .probe = {now - Instant{}, suspect, Bytes(is_last ? kProbePaddingBytes : 0, '\0')}};
}

Duration NodeHealth::interval() const { return has_doubts_ ? kInterval : kRepeatedProbeInterval; }

bool NodeHealth::is_late(Instant now, const NodeId& node) const {
  const auto at = has_doubts_ ? records_.find(node) : records_.end();
  return at != records_.end() &&
         at->second.silence(now) >=
             timeout_ / 4 + at->second.recent_round_trip(now) * kRoundTripsPerTimeout;
}

bool NodeHealth::awaits_transfer(Instant now, const NodeId& node) const {
  const auto at = records_.find(node);
  return at != records_.end() && at->second.awaits_transfer &&
         now - at->second.measured_at < kMeasurementTtl;
}

bool NodeHealth::is_cut_off(Instant now, const NodeId& node, std::span<const NodeId> owners) const {
  const auto at = records_.find(node);
  if (at == records_.end() || now - at->second.measured_at > timeout_) return false;
  bool is_one_alive = false;
  for (const NodeId& owner : owners) {
    if (owner == node) continue;
    if (std::ranges::count(at->second.unresponsive, owner) == 0) return false;
    const auto its = records_.find(owner);
    if (its == records_.end() || is_sick(owner)) continue;
    is_one_alive = is_one_alive || now - its->second.measured_at < timeout_ / 2;
  }
  return is_one_alive;
}

Duration NodeHealth::usual_round_trip(Instant now) const {
  std::vector<Duration> times;
  for (const auto& [node, record] : records_) {
    const Duration time = std::max(record.recent_round_trip(now), record.silence(now));
    if (time > Duration{} && !is_sick(node)) times.push_back(time);
  }
  return median_duration(std::move(times)).value_or(Duration{});
}

bool NodeHealth::hears_nobody(Instant now) const {
  // Half the timeout, so that a client knows it before its write is due to move.
  if (!all_asked_at_ || now - *all_asked_at_ < timeout_ / 2) return false;
  const Duration silence = now - *all_asked_at_;
  return std::ranges::all_of(records_, [&](const auto& each) {
    return silence >= each.second.recent_round_trip(now) * kRoundTripsPerTimeout;
  });
}

std::optional<Duration> NodeHealth::usual_sync_time(Instant now) const {
  std::vector<Duration> times;
  for (const auto& [node, record] : records_) {
    const bool is_recent = now - record.measured_at < kRareProbeInterval + record.round_trip;
    if (is_recent && record.sync_time > Duration{}) times.push_back(record.sync_time);
  }
  return median_duration(std::move(times));
}

}  // namespace dynakv
