// What messages between nodes say of layouts and keys, before anything else.
#pragma once

#include <cstdint>

#include "dynakv/base/short_bytes.h"
#include "dynakv/base/types.h"

namespace dynakv {

/// What a node knows of layouts, in every message that has a meaning under one layout only. The
/// receiver acts when it knows the same (ClusterView::check). What else must be equal, or be told,
/// while layouts change (DESIGN §5: the live set, the vote) has its place here.
struct LayoutStamp {
  LayoutVersion version{};
  /// Under which the sender read the object that the message carries (ReapFence).
  std::uint64_t reap_epoch = 0;

  bool operator==(const LayoutStamp&) const = default;
};

/// What every message between nodes about one key begins with. NodeCore checks it before any
/// machine sees the message.
struct Envelope {
  ShortBytes bucket;
  ShortBytes key;
  LayoutStamp layout;
};

}  // namespace dynakv
