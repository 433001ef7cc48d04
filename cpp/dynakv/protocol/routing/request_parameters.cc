#include "dynakv/protocol/routing/request_parameters.h"

#include <algorithm>
#include <string>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/item_range_messages.h"
#include "dynakv/protocol/messages/client/write_request.h"

namespace dynakv {

namespace {

Status check_length(const std::string& what, BytesView key, std::size_t bytes_max) {
  if (!key.empty() && key.size() <= bytes_max) return {};
  const std::string rule = "; it must have 1 to " + std::to_string(bytes_max) + " bytes";
  if (key.empty()) return fail(ErrorCode::invalid_argument, "the " + what + " is empty" + rule);
  return fail(ErrorCode::key_too_large,
              "the " + what + " has " + std::to_string(key.size()) + " bytes" + rule);
}

Status validate_partition(BytesView keyspace, BytesView key) {
  if (Status valid = validate_bucket_name(bucket_of_keyspace(keyspace)); !valid) return valid;
  return check_length("partition key", split_item_key(key).partition_key, kPartitionKeyBytesMax);
}

[[gnu::noinline]] Status validate_item_key(BytesView keyspace, BytesView key) {
  if (Status valid = validate_partition(keyspace, key); !valid) return valid;
  return check_length("sort key", split_item_key(key).sort_key, kSortKeyBytesMax);
}

}  // namespace

Status validate_item_range(BytesView keyspace, BytesView collection, const ItemRange& range) {
  if (Status valid = validate_partition(keyspace, collection); !valid) return valid;
  if (!is_item_keyspace(keyspace) || !split_item_key(collection).sort_key.empty()) {
    return fail(ErrorCode::invalid_argument, "a range read must name a collection");
  }
  if (std::max(range.start.size(), range.stop.size()) > kSortKeyBoundBytesMax) {
    return fail(ErrorCode::key_too_large, "a bound of the range is longer than any sort key");
  }
  if (range.count_max > 0) return {};
  return fail(ErrorCode::invalid_argument, "a range read requires a page size of at least 1");
}

Status validate_key(BytesView bucket, BytesView key) {
  if (is_item_keyspace(bucket)) return validate_item_key(bucket, key);
  if (const Status valid = validate_bucket_name(bucket); !valid) return fail(valid.error());
  if (key.empty()) {
    return fail(ErrorCode::invalid_argument, "the key is empty; a key must have 1 to 4096 bytes");
  }
  if (key.size() > kKeyBytesMax) {
    return fail(ErrorCode::key_too_large, "the key has " + std::to_string(key.size()) +
                                              " bytes; a key must have 1 to 4096 bytes");
  }
  return {};
}

Status validate_target(WriteKind kind, BytesView keyspace, BytesView key) {
  if (!needs_strong_bucket(kind)) return validate_key(keyspace, key);
  if (kind == WriteKind::program) {
    if (key.empty() && !is_item_keyspace(keyspace)) return validate_bucket_name(keyspace);
    return fail(ErrorCode::invalid_argument, "a program must name a bucket and no key");
  }
  if (kind == WriteKind::transact && key.empty()) {
    return validate_bucket_name(bucket_of_keyspace(keyspace));
  }
  if (!is_collection_head(keyspace, key)) {
    return fail(ErrorCode::invalid_argument, "a transaction or lock must name a collection");
  }
  if (kind != WriteKind::lock) return validate_partition(keyspace, key);
  if (Status valid = validate_bucket_name(bucket_of_keyspace(keyspace)); !valid) return valid;
  return check_length("lock's name", split_item_key(key).partition_key, kPartitionKeyBytesMax);
}

QuorumSize r_of(const GetRequest& request, const BucketProperties& bucket) {
  return request.r.is_default() ? bucket.r : request.r;
}

QuorumSize protected_r_of(const GetRequest& request, const BucketProperties& bucket) {
  if (request.r != QuorumSize::all()) return r_of(request, bucket);
  return request.original_r.is_default() ? bucket.r : request.original_r;
}

QuorumSize w_of(const WriteRequest& request, const BucketProperties& bucket) {
  return request.w.is_default() ? bucket.w : request.w;
}

QuorumSize prior_r_of(QuorumSize r, QuorumSize w, const BucketProperties& bucket) {
  if (r.is_default()) return w == QuorumSize::local_majority() ? w : r;
  return r.resolve(bucket.n) ? r : QuorumSize::all();
}

QuorumSize r_of(const WriteRequest& request, const BucketProperties& bucket) {
  const QuorumSize r = prior_r_of(request.r, request.w, bucket);
  return r.is_default() ? bucket.r : r;
}

ReadRepair repair_of(const GetRequest& request, const BucketProperties& bucket) {
  const bool is_default = request.read_repair == ReadRepair::bucket_default;
  return is_default ? bucket.read_repair : request.read_repair;
}

}  // namespace dynakv
