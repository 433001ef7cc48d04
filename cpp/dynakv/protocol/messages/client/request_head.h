// What all data requests of clients share.
#pragma once

#include "dynakv/base/short_bytes.h"
#include "dynakv/domain/bucket/bucket.h"

namespace dynakv {

/// What every data request says about itself.
struct RequestHead {
  ShortBytes bucket;
  ShortBytes key;
  LayoutVersion layout{};
  /// Time left of the request's deadline when it was sent; expired work is dropped unexecuted.
  Duration time_left;
  /// Set by the node that forwarded it: a request is forwarded once (B10).
  bool forwarded = false;
  QuorumMode mode = QuorumMode::bucket_default;
  /// The reply carries a decision record.
  bool explain = false;
  /// The first owner cannot propose yet or has a sick disk, and has forwarded it a last time.
  bool is_delegated = false;
  /// The client has attempts left, so the request need not wait for a stalled node.
  bool may_move = false;
};

}  // namespace dynakv
