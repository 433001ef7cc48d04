// Validates and resolves the parameters of a get or a write. Clients and coordinators apply the
// same rules.
#pragma once

#include "dynakv/base/result.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/protocol/messages/messages.h"

namespace dynakv {

/// Errors: invalid_argument (empty key, invalid bucket name), key_too_large.
Status validate_key(BytesView bucket, BytesView key);
/// `collection` is an item_key() without a sort key. Errors: as above.
Status validate_item_range(BytesView keyspace, BytesView collection, const ItemRange& range);

// Each of these returns the request's own setting, or else the bucket's default.

inline QuorumSize r_of(const GetRequest& request, const BucketProperties& bucket) {
  return request.r.is_default() ? bucket.r : request.r;
}

inline QuorumSize w_of(const WriteRequest& request, const BucketProperties& bucket) {
  return request.w.is_default() ? bucket.w : request.w;
}

inline ReadRepair repair_of(const GetRequest& request, const BucketProperties& bucket) {
  const bool is_default = request.read_repair == ReadRepair::bucket_default;
  return is_default ? bucket.read_repair : request.read_repair;
}

}  // namespace dynakv
