#include "dynakv/protocol/core/status_reporter.h"

#include <algorithm>

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/requests/bucket_statistics.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {

StatusReply StatusReporter::answer(Now now, const StatusRequest& request,
                                   const Counters& counters) const {
  StatusReply reply = status(now, counters);
  // All members get such a question, so their lists of peers would grow with the square.
  if (request.wants_report || request.wants_activity || !request.bucket.empty()) reply.peers = {};
  if (request.wants_report) {
    reply.has_report = view.has_layout();
    if (reply.has_report) reply.report = report(request);
  } else if (!request.key.empty() && view.has_layout()) {
    const KeyRef key(request.bucket, request.key);
    reply.holding = reaper.holding_of(now, key, keys_in_flight());
    if (request.wants_objects) reply.holding.objects = objects_of(key, reply.holding.hinted);
  } else if (!request.bucket.empty()) {
    const auto counted = objects.census().has_objects_of(request.bucket);
    const auto has_any = counted ? Result<bool>(*counted) : has_objects_of(store, request.bucket);
    reply.holding.copy = !has_any   ? CopyState::damaged
                         : *has_any ? CopyState::value
                                    : CopyState::none;
  }
  return reply;
}

std::vector<StoredObject> StatusReporter::objects_of(const KeyRef& key,
                                                     const std::vector<NodeId>& hinted) const {
  auto own = objects.load_encoded(key);
  std::vector<StoredObject> held;
  held.push_back({own ? std::move(*own) : Bytes()});
  for (const NodeId& owner : hinted) {
    const auto hint = hints.find({owner}, key, view.layout().properties_of(key.bucket).kind);
    held.push_back({hint && !hint->is_absent() ? encode_object(*hint) : Bytes()});
  }
  return held;
}

BucketReport StatusReporter::report(const StatusRequest& request) const {
  SlotSet partial = objects.census().uncounted();
  // Recovery leaves the items of large strong partitions to a later copy.
  for (const auto& [bucket, backlog] : voter.backlogs()) {
    if (!request.bucket.empty() && request.bucket != bucket) continue;
    partial |= backlog.lacking & objects.census().slots_of(item_keyspace_of(bucket));
  }
  BucketReport counted = report_buckets(objects.census(), view, identity, partial, request);
  eraser.add_to(counted, request.bucket);
  return counted;
}

std::vector<PeerStatus> StatusReporter::peer_statuses(Now now) const {
  std::vector<PeerStatus> statuses = gossip.statuses(now.steady);
  for (PeerStatus& status : statuses) {
    const auto ago = anti_entropy.equal_ago(now, status.node);
    if (status.connected && health.is_sick(status.node)) {
      status.symptom = health.sick().at(status.node).symptom;
    }
    status.lag = std::max(hints.oldest_age(now.steady, status.node),
                          windows.oldest_age(now.steady, status.node));
    status.was_equal = ago.has_value();
    status.equal_ago = ago.value_or(Duration{});
  }
  return statuses;
}

StatusReply StatusReporter::status(Now now, const Counters& counters) const {
  StatusReply reply;
  reply.node = identity.id();
  reply.name = options.name;
  reply.layout = view.version();
  reply.incarnation = identity.incarnation();
  reply.ready = view.has_layout() && identity.may_make_events() && lag_check.has_caught_up();
  reply.symptom = monitor.own_symptom(now.steady);
  reply.peers = peer_statuses(now);
  reply.incomplete_slots = bits_of(recovery.unreadable_slots());
  for (const auto& [name, value] : counters) reply.counters.emplace_back(name, value);
  return reply;
}

}  // namespace dynakv
