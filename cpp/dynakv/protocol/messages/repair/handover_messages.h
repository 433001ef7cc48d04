// The messages by which a former owner learns that it may drop its replicas (Handover).
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/hash.h"
#include "dynakv/protocol/messages/envelope.h"

namespace dynakv {

/// All objects of a slot that are in buckets with this N.
struct SlotCopies {
  std::uint16_t slot = 0;
  std::uint8_t n = 0;
  Hash128 digest;
};

/// A former owner asks the present ones: do you hold the very same? Then it can forget them.
struct HandoverRequest {
  LayoutStamp layout;
  std::vector<SlotCopies> copies;
};

struct HandoverReply {
  /// The places in the request of those that the sender holds.
  std::vector<std::uint16_t> held;
};

}  // namespace dynakv
