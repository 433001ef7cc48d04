// The messages by which a former owner learns that it may drop its replicas (Handover).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/domain/object/object.h"
#include "dynakv/protocol/messages/envelope.h"

namespace dynakv {

/// All objects of a slot that are in buckets with this N.
struct SlotCopies {
  std::uint16_t slot = 0;
  std::uint8_t n = 0;
  Hash128 digest;
};

/// One object without its values.
struct ObjectVersion {
  Bytes store_key;
  Hash128 digest;
  ObjectKind kind = ObjectKind::siblings;
  Context context;
  /// Of a register.
  HybridTime written_at;
};

/// A former owner asks the present ones whether they hold its replicas, so that it can erase them.
/// Only one of the lists is used.
struct HandoverRequest {
  LayoutStamp layout;
  std::vector<SlotCopies> copies;
  /// In the order of their keys. An owner may also hold a later version.
  std::vector<ObjectVersion> objects;
  /// Unless it is empty, an owner asks for the sake of this bucket's journal (FeedLister).
  Bytes feed;
};

struct HandoverReply {
  /// The places in the request of those that the sender holds.
  std::vector<std::uint16_t> held;
};

}  // namespace dynakv
