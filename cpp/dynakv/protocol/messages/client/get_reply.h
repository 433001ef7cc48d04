// The replies to a client's gets.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "dynakv/domain/object/context.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/messages/client/explain.h"

namespace dynakv {

struct GetReply {
  /// The joined object in its byte form; empty when the key was never written.
  Bytes object;
  /// The owners whose answers are in the object.
  ShortList<NodeId> answered;
  /// Fallbacks that counted towards a sloppy R. Their hints, if any, are in the object.
  std::vector<NodeId> fallbacks;
  /// True when every owner answered, so that nothing that exists can be missing.
  bool all_answered = false;
  /// R was met by owners alone.
  bool is_strict = false;
  /// `object` holds the result of the request's operation instead.
  bool is_result = false;
  /// Not on the wire; see `seen_before`.
  bool is_first_read = false;
  /// What reaped tombstones of the key had seen: who read the key before need not miss it.
  Context forgotten;
  ExplainRecord explain;
  /// Not on the wire: the client sets it.
  ReadOrigin origin;
  /// Nor is this. Of a provisional read that differs from what its session has seen of the key: the
  /// session's context. `is_first_read` says that the session has none.
  std::shared_ptr<const Context> seen_before;
  /// The cluster's time in Unix milliseconds, by which expired values were removed from `object`.
  /// It may be zero if no value has an expiry.
  std::int64_t time_ms = 0;
};

struct SingleGetReply {
  RequestId id{};
  GetReply reply;
};

/// To some of them. The others are answered alone.
struct MultiGetReply {
  std::vector<SingleGetReply> replies;
};

}  // namespace dynakv
