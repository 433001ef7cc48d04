// The reply to a client's request that failed.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/domain/object/dot.h"
#include "dynakv/protocol/messages/client/explain.h"
#include "dynakv/protocol/messages/client/node_error.h"

namespace dynakv {

struct ErrorReply {
  Error error;
  /// True: a write may have been applied, now or later. False: it never will be (I13).
  bool in_doubt = false;
  std::uint16_t required = 0;
  std::uint16_t received = 0;
  std::vector<NodeId> acked;
  std::vector<NodeError> node_errors;
  /// For condition_failed: the object that the condition met.
  Bytes object;
  /// Owners that could be reached when the request was refused or given up.
  std::uint16_t alive = 0;
  ExplainRecord explain;
  /// In a strong bucket: this is the outcome of the write, and no other attempt will be applied.
  bool is_decided = false;
  /// With an `object`: see GetReply::time_ms.
  std::int64_t time_ms = 0;
  /// Of a conditional put that was stored beside a rival and has not won (I48): its value.
  Dot losing_dot;
};

}  // namespace dynakv
