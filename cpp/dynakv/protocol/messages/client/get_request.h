// A client's gets, single and batched.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/base/short_bytes.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/protocol/messages/body.h"
#include "dynakv/protocol/messages/client/request_head.h"

namespace dynakv {

inline constexpr std::size_t kDirectReadBytesMax = 32U << 10;

struct GetRequest {
  RequestHead head;
  QuorumSize r = QuorumSize::bucket_default();
  ReadRepair read_repair = ReadRepair::bucket_default;
  /// The reply's object may omit its values.
  bool context_only = false;
  /// Unless empty, the coordinator may reply with the result of this operation (OperationRunner).
  Bytes operation;
  /// If other owners are down or time out, fallbacks without the key count towards a sloppy R.
  bool accepts_one_owner = false;
  /// The client asks every owner, so none sends a large object. Its reply then names no owner.
  bool is_direct = false;
  /// If a session repeats a stale read with all owners, the R of the original. A blocking repair
  /// then protects later reads of that size.
  QuorumSize original_r = QuorumSize::all();
};

/// One of many gets. Its id is the one that it would have alone, and it may be answered alone.
struct SingleGet {
  RequestId id{};
  ShortBytes key;
  Bytes operation;
};

/// Gets of a client that differ only in their keys and operations.
struct MultiGet {
  /// What it says of a key is true of each in `gets`; its own is empty.
  GetRequest terms;
  std::vector<SingleGet> gets;
};

/// One of the gets as the request that it would be alone.
inline Message alone(const MultiGet& of, SingleGet get) {
  GetRequest request = of.terms;
  request.head.key = std::move(get.key);
  request.operation = std::move(get.operation);
  return {get.id, std::move(request)};
}

}  // namespace dynakv
