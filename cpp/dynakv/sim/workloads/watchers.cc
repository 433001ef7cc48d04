#include "dynakv/sim/workloads/watchers.h"

#include <algorithm>
#include <array>
#include <limits>
#include <string>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/typed_value.h"
#include "dynakv/protocol/messages/client/watch_messages.h"
#include "dynakv/sim/sim_sometimes.h"
#include "dynakv/sim/workloads/strong_caller.h"

namespace dynakv {
namespace {

/// Longer than the rest of a run.
constexpr Duration kWatchInterval = seconds(3600);
constexpr Duration kRereadPause = milliseconds(500);
constexpr Duration kWatchIdleTime = seconds(3);
constexpr Duration kWatchBusyMax = seconds(120);
/// Keys of StrongWorkload: busy and idle registers, and a counter.
constexpr std::array kWatchedStrongKeys{"q0", "r0", "i0", "i1", "i2", "c0"};

bool will_expire(BytesView encoded) {
  if (encoded.empty()) return false;
  Object object = decode_object(encoded).value();
  return object.expire(WallTime{std::numeric_limits<std::int64_t>::max() / 2}) > 0;
}

Object shortened(Object object) {
  if (traits_of(object.kind()).has_entries) drop_unused_marks(object);
  object.shorten_context();
  return object;
}

}  // namespace

void Watchers::schedule() {
  for (int i = 0; i < plan_.watcher_count; ++i) {
    const auto number = static_cast<std::uint64_t>(i);
    Random random = Random(plan_.seed).stream("watcher", number);
    Watcher& watcher = watchers_[WatchId{number + 1}];
    watcher.id = WatchId{number + 1};
    watcher.client = i % plan_.client_count;
    if (plan_.is_strong_only || (plan_.strong_operation_count > 0 && random.chance(1, 2))) {
      watcher.key = {kWatchedStrongKeys.at(number % kWatchedStrongKeys.size()),
                     Bytes(kStrongBucket)};
    } else {
      watcher.key = key_of(plan_, static_cast<int>(random.between(0, plan_.key_count - 1)));
    }
    simulation_.at(Instant{random.between(0, plan_.length.nanoseconds - 1)},
                   [this, &watcher] { read(watcher); });
  }
}

void Watchers::read(Watcher& watcher) {
  if (watcher.has_ended) return;
  watcher.is_waiting = false;
  watcher.began_reading_at = simulation_.now();
  watcher.copies.clear();
  for (int node = 0; node < simulation_.node_count() && watcher.key.bucket != kStrongBucket; ++node)
    watcher.copies.push_back(cluster_.copy_of(node, watcher.key));
  start({&watcher});
}

void Watchers::start(const Read& read) {
  // It may end at once, so it is known before it starts.
  pending_[simulation_.next_operation()] = read;
  const SimKey& key = read.watcher->key;
  simulation_.start(read.watcher->client, GetOperation{key.bucket, key.name});
}

bool Watchers::take(const Reply& reply) {
  const auto own = pending_.extract(reply.operation);
  if (!own) return false;
  Watcher& watcher = *own.mapped().watcher;
  const auto* found = get_if<GetReply>(&reply.outcome);
  if (!own.mapped().is_of_watch) {
    if (found != nullptr) watcher.latest = found->object;
  } else if (found == nullptr) {
    simulation_.at(simulation_.now() + kRereadPause, [this, &watcher] { read(watcher); });
  } else {
    read_at_ = simulation_.now();
    watcher.seen = found->object;
    // The session is still busy with this reply.
    simulation_.at(read_at_, [this, &watcher] {
      if (watcher.has_ended) return;
      watcher.is_waiting = true;
      simulation_.await_change(watcher.client,
                               {watcher.id, watcher.key.bucket, watcher.key.name, kWatchInterval});
    });
  }
  return true;
}

bool Watchers::become_idle() {
  const Instant end = simulation_.now() + kWatchBusyMax;
  do {
    simulation_.run_for(kWatchIdleTime);
  } while (simulation_.now() - read_at_ < kWatchIdleTime && simulation_.now() < end);
  return simulation_.now() - read_at_ >= kWatchIdleTime;
}

void Watchers::check_end() {
  if (watchers_.empty()) return;
  // A clogged link outlasts the healing, and may hold a notice.
  for (const PlannedFault& fault : plan_.faults) {
    const Duration left = fault.at + fault.lasts - simulation_.now();
    if (fault.kind == FaultKind::clog && left > Duration{}) simulation_.run_for(left);
  }
  compared_at_ = simulation_.now();
  for (auto& [id, watcher] : watchers_) {
    if (watcher.key.bucket == kStrongBucket) start({&watcher, false});
  }
  simulation_.run_until([this] { return pending_.empty(); }, kWatchBusyMax);
  const bool is_idle = become_idle();
  // In a move that cannot end, the first owners of both groups keep tidying a strong partition.
  if (!is_idle && !simulation_.is_moving()) {
    oracle_.report("liveness", "the watchers of a healed cluster keep reading");
  }
  // Until then, a watcher depends on its polling.
  const bool can_notify = is_idle && simulation_.all_ready();
  for (auto& [id, watcher] : watchers_) {
    if (can_notify && watcher.is_waiting) {
      watcher.key.bucket == kStrongBucket ? check_value(watcher) : check_copies(watcher);
    }
    watcher.has_ended = true;
    simulation_.end_watch(watcher.client, id);
  }
  simulation_.run_until([this] { return pending_.empty(); }, kWatchBusyMax);
}

void Watchers::check_copies(const Watcher& watcher) {
  for (const NodeId& owner : cluster_.owners_of(watcher.key)) {
    const int node = cluster_.whole_owner(owner);
    if (node < 0) continue;
    const std::optional<Object> copy = cluster_.copy_of(node, watcher.key);
    // Reaping sends no notice.
    if (!copy || copy->is_absent()) continue;
    const std::optional<Object>& earlier = watcher.copies.at(static_cast<std::size_t>(node));
    const bool is_current = copy == earlier || (earlier && copy == shortened(*earlier));
    sometimes(SimSometimes::watcher_was_current, is_current);
    if (is_current) continue;
    oracle_.report("I39", "a watcher of " + watcher.key.text() + " has not read since " +
                              simulation_.node(node).name() + " changed it");
  }
}

void Watchers::check_value(const Watcher& watcher) {
  // A watcher that has read since may have seen a later write.
  if (!watcher.latest || watcher.began_reading_at > compared_at_) return;
  const Bytes seen = strong_value_of(watcher.seen).first;
  const Bytes latest = strong_value_of(*watcher.latest).first;
  // The last value may have expired between the two reads, for which a real watcher sets a timer.
  if (seen == latest || (latest.empty() && will_expire(watcher.seen)) ||
      (seen.empty() && will_expire(*watcher.latest))) {
    return;
  }
  oracle_.report("I39", "a watcher of " + watcher.key.text() + " waits with \"" + seen +
                            "\", but the value is \"" + latest + "\"");
}

}  // namespace dynakv
