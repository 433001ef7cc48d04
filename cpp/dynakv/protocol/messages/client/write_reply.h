// The reply to a client's write.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/domain/object/context.h"
#include "dynakv/protocol/messages/client/explain.h"
#include "dynakv/protocol/messages/client/stand_in.h"

namespace dynakv {

struct WriteReply {
  /// What the writer has seen now: see reply_context().
  Context context;
  /// Nil counter for a delete of siblings, which makes no event.
  Dot dot;
  /// The owners that hold it durably, the coordinator first.
  ShortList<NodeId> acked;
  /// The nodes that hold it durably as a hint, and for which owner.
  std::vector<StandIn> hinted;
  /// W was met by owners alone, and so was R if the write read first.
  bool is_strict = false;
  /// The coordinator had values that the request had not seen. They survive the write.
  bool has_siblings = false;
  ExplainRecord explain;
  /// With `has_siblings`: the coordinator's siblings after the write, and its limit. Otherwise 0.
  std::uint32_t sibling_count = 0;
  std::uint32_t sibling_count_max = 0;
  /// In a `crdt` bucket: the result of each step, in two's complement.
  std::vector<std::uint64_t> results;
  /// Of the kind `execute`: the operation's reply. If it had no effects, nobody is in `acked`.
  Bytes result;
  /// In a strong bucket: see GetReply::time_ms.
  std::int64_t time_ms = 0;
};

}  // namespace dynakv
