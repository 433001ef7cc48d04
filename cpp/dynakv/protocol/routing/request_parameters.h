// Validates and resolves the parameters of a get or a write. Clients and coordinators apply the
// same rules.
#pragma once

#include "dynakv/base/result.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/protocol/messages/client/item_range.h"
#include "dynakv/protocol/messages/client/write_kind.h"
#include "dynakv/protocol/messages/message_table.h"

namespace dynakv {

/// Errors: invalid_argument (empty key, invalid bucket name), key_too_large.
Status validate_key(BytesView bucket, BytesView key);
/// The same for what a write of this kind names: a key, a collection or a whole bucket.
Status validate_target(WriteKind kind, BytesView keyspace, BytesView key);
/// `collection` is an item_key() without a sort key. Errors: as above.
Status validate_item_range(BytesView keyspace, BytesView collection, const ItemRange& range);

// Each of these returns the request's own setting, or else the bucket's default.

QuorumSize r_of(const GetRequest& request, const BucketProperties& bucket);

/// R of the later reads that a blocking repair keeps from going back in time.
QuorumSize protected_r_of(const GetRequest& request, const BucketProperties& bucket);

QuorumSize w_of(const WriteRequest& request, const BucketProperties& bucket);

ReadRepair repair_of(const GetRequest& request, const BucketProperties& bucket);

/// R of the read that precedes a write with these quorums. A write that stays in its datacenter
/// also reads there, unless `r` says otherwise. An `r` above N means all owners. The result is the
/// bucket's default if neither quorum decides.
QuorumSize prior_r_of(QuorumSize r, QuorumSize w, const BucketProperties& bucket);

/// The same, with the bucket's default resolved.
QuorumSize r_of(const WriteRequest& request, const BucketProperties& bucket);

/// Whether a read of this size asks for particular owners, so that one is never enough.
inline bool needs_owners(QuorumSize r) {
  return r == QuorumSize::all() || r == QuorumSize::each_majority();
}

}  // namespace dynakv
