// Buckets: named groups of keys with one set of properties.
//
// The properties are part of the layout, so every node has the same ones. A bucket that the layout
// does not name has those of kOtherBuckets.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/result.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/bucket/quorum.h"
#include "dynakv/domain/object/object.h"

namespace dynakv {

/// Property names and values as text, as users write them: {"n": "3", "conflict": "lww"}.
using PropertyList = std::vector<std::pair<std::string, std::string>>;

/// Whether nodes that stand in for owners count towards R and W (DESIGN §6). A bucket's own mode is
/// never bucket_default.
enum class QuorumMode : std::uint8_t { bucket_default = 0, strict = 1, sloppy = 2 };

/// When a read updates owners that answered with less (Dynamo §5): never, after the reply, or
/// before it. "Before" updates enough owners that later reads cannot go back in time (I11).
enum class ReadRepair : std::uint8_t { bucket_default = 0, off = 1, background = 2, blocking = 3 };

struct BucketProperties {
  /// Copies of each key, in nodes; Dynamo's usual (N, R, W) is (3, 2, 2), §4.5.
  int n = 3;
  QuorumSize r = QuorumSize::count(2);
  QuorumSize w = QuorumSize::count(2);
  ObjectKind kind = ObjectKind::siblings;
  QuorumMode mode = QuorumMode::sloppy;
  ReadRepair read_repair = ReadRepair::background;
  /// Of a strong bucket: all its keys and items form one partition.
  bool is_single_partition = false;
  /// Of a strong bucket: the layout version in which an operator last accepted a loss of data.
  std::uint32_t loss_accepted_at = 0;
  /// The size of the change feed's journal on each node; 0: the bucket has no feed.
  std::uint64_t feed_bytes = 0;
  /// The layout version with which the present feed began (domain/layout/feeds.h).
  LayoutVersion feed_since{};

  bool has_feed() const { return feed_bytes != 0; }
  bool is_strong() const { return kind == ObjectKind::strong; }
  /// Objects that are stored under one set of properties mean the same under the other.
  bool has_same_policy(const BucketProperties& other) const {
    return kind == other.kind && is_single_partition == other.is_single_partition;
  }
  bool operator==(const BucketProperties&) const = default;
};

/// By the names of the buckets, which need no copy to be looked up.
using BucketMap = std::map<Bytes, BucketProperties, std::less<>>;

/// Three in each of three datacenters.
inline constexpr int kReplicasMax = 9;
inline constexpr std::uint64_t kFeedBytesMin = std::uint64_t{1} << 20U;
inline constexpr std::uint64_t kFeedBytesMax = std::uint64_t{64} << 30U;
inline constexpr std::size_t kBucketNameBytesMax = 255;
/// The name of a bucket's item keyspace is one byte longer (domain/object/item_key.h).
inline constexpr std::size_t kKeyspaceBytesMax = kBucketNameBytesMax + 1;
inline constexpr BytesView kDefaultBucket = "default";
/// Under this name a layout keeps the defaults: the properties of all buckets without their own.
inline constexpr BytesView kOtherBuckets = "";

/// `base` with the named properties changed: n, r, w, conflict (see object_kind_named()),
/// quorum ("sloppy" or "strict"), read_repair ("off", "background" or "blocking"), single_partition
/// ("true" or "false"), feed ("64MiB", "1GiB" or "off"). A strong bucket gets strict majorities,
/// whatever r, w and quorum say. With another n, an unnamed r or w becomes a majority if it would
/// exceed n or end the quorums' overlap. Errors: invalid_argument for an unknown name or a value
/// that does not fit.
Result<BucketProperties> apply_properties(BucketProperties base, const PropertyList& changes);

/// Errors: invalid_argument when N, R and W do not fit each other or `member_count` nodes.
Status validate(const BucketProperties& properties, std::size_t member_count);

PropertyList to_property_list(const BucketProperties& properties);

/// Errors: invalid_argument for an empty or too long name, or that of an item keyspace.
Status validate_bucket_name(BytesView name);

/// The same for the names in a layout, so that kOtherBuckets is one, too.
Status validate_listed_name(BytesView name);

/// How errors call it; also for kOtherBuckets.
std::string title_of_bucket(BytesView name);

}  // namespace dynakv
