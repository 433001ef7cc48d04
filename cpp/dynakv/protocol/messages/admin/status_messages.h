// The messages by which a client asks for a node's status.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/base/types.h"
#include "dynakv/protocol/messages/admin/bucket_report.h"
#include "dynakv/protocol/messages/admin/node_activity.h"
#include "dynakv/protocol/messages/admin/node_settings.h"
#include "dynakv/protocol/messages/admin/peer_status.h"
#include "dynakv/protocol/messages/membership/health_messages.h"

namespace dynakv {

struct StatusRequest {
  /// Asks also what the node has of this key; without a key, whether it has any of the bucket.
  Bytes bucket;
  Bytes key;
  /// Asks for a BucketReport instead: of that bucket, or of all if it is empty.
  bool wants_report = false;
  /// Owners that count no slot in the report.
  std::vector<NodeId> skipped;
  /// First has the node's store free the space of its garbage; the counters show the progress.
  bool reclaims_space = false;
  /// Asks for a NodeActivity instead, of the buckets that the client may read.
  bool wants_activity = false;
  /// Asks for a HealthReport instead.
  bool is_probe = false;
  HealthProbe probe;
  /// Asks also for KeyHolding::objects.
  bool wants_objects = false;
};

enum class CopyState : std::uint8_t {
  none = 0,
  /// Shows nothing, and keeps older values away.
  tombstone = 1,
  value = 2,
  /// It answers with an error.
  damaged = 3,
};

struct StoredObject {
  Bytes encoded;
};

/// What a node has of a key: all that could bring a deleted value back (Reaper).
struct KeyHolding {
  CopyState copy = CopyState::none;
  /// Of the copy: the low half of digest_of_object().
  std::uint64_t digest = 0;
  /// Owners for which it keeps a hint.
  std::vector<NodeId> hinted;
  bool is_in_flight = false;
  /// If asked for: the copy as it is stored, and then the hint for each of `hinted`. Each is empty
  /// if it is absent or unreadable, and a hint also if it stands for the copy.
  std::vector<StoredObject> objects;
};

struct StatusReply {
  NodeId node;
  Bytes name;
  LayoutVersion layout{};
  std::uint64_t incarnation = 0;
  bool ready = false;
  std::vector<PeerStatus> peers;
  /// Names and values of the node's counters, in the order of their names.
  std::vector<std::pair<Bytes, std::uint64_t>> counters;
  /// Slots that it is read for, where its copies do not count in R until it has recovered what it
  /// lacks: bits_of(). Empty: none.
  Bytes incomplete_slots;
  /// Of the key that was asked for. Of a bucket: a value, or none.
  KeyHolding holding;
  /// False if none was requested.
  bool has_report = false;
  BucketReport report;
  bool has_activity = false;
  NodeActivity activity;
  /// By its own diagnosis.
  Symptom symptom = Symptom::none;
  /// Not on the wire: the client's driver adds them from the node's Hello.
  NodeSettings settings;
};

}  // namespace dynakv
