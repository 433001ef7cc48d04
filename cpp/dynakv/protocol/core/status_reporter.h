// Answers status requests from what a node's machines know. It has no state of its own.
#pragma once

#include <functional>
#include <vector>

#include "dynakv/protocol/membership/gossip.h"
#include "dynakv/protocol/membership/health_monitor.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/repair/anti_entropy.h"
#include "dynakv/protocol/repair/bucket_eraser.h"
#include "dynakv/protocol/repair/reaper.h"
#include "dynakv/protocol/repair/recovery.h"
#include "dynakv/protocol/strong/catch_up/lag_check.h"

namespace dynakv {

struct StatusReporter {
  /// REQUIRES: the request is no probe.
  StatusReply answer(Now now, const StatusRequest& request, const Counters& counters) const;
  std::vector<PeerStatus> peer_statuses(Now now) const;

  const NodeCoreOptions& options;
  const Identity& identity;
  const ClusterView& view;
  Store& store;
  ObjectTable& objects;
  HintTable& hints;
  const SendWindows& windows;
  const NodeHealth& health;
  const HealthMonitor& monitor;
  const Gossip& gossip;
  const AntiEntropy& anti_entropy;
  const Recovery& recovery;
  Reaper& reaper;
  const BucketEraser& eraser;
  const strong::VoterState& voter;
  const strong::LagCheck& lag_check;
  std::function<KeySet()> keys_in_flight;

 private:
  StatusReply status(Now now, const Counters& counters) const;
  BucketReport report(const StatusRequest& request) const;
  std::vector<StoredObject> objects_of(const KeyRef& key, const std::vector<NodeId>& hinted) const;
};

}  // namespace dynakv
