// Layout: the versioned list of members, with capacities and zones, the buckets' properties, and
// who owns each slot. The ring is a pure function of it (DESIGN §5).
//
// Invariants: 1. members are sorted by id, each id and each name once; 2. the digest covers every
// field that changes placement or semantics, but no addresses: a changed address does not matter.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynakv/base/bytes.h"
#include "dynakv/base/hash.h"
#include "dynakv/base/result.h"
#include "dynakv/base/types.h"
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/bucket/users.h"
#include "dynakv/domain/layout/assignment.h"
#include "dynakv/domain/object/item_key.h"

namespace dynakv {

struct Member {
  NodeId id;
  std::string name;
  /// "host:port"
  std::string address;
  /// `datacenter/rack`, or `datacenter/rack/host` (hosts.h).
  std::string zone = "dc1/r1";
  /// Share of the data relative to the others, in percent: 100 = one ordinary node.
  std::uint32_t capacity_percent = 100;
  /// The incarnation of the node that the layout means. What it said in earlier ones may be
  /// forgotten (LayoutElection). 0: the one in which it became a first member.
  std::uint64_t life = 0;

  bool operator==(const Member&) const = default;
};

/// `dc1` of the zone `dc1/r1`.
std::string datacenter_of(const std::string& zone);

inline constexpr std::size_t kMemberCountMax = 4096;
inline constexpr std::uint32_t kCapacityPercentMax = 1600;
inline constexpr std::size_t kNameBytesMax = 255;
/// Of the byte form. A thousand members with three copies of each slot take 150 KB.
inline constexpr std::size_t kLayoutBytesMax = 4u << 20;

/// How far a move has come. Layouts whose stages follow each other get on
/// (docs/internals/layouts.md, rules 6 to 9).
enum class MoveStage : std::uint8_t {
  /// Each slot has one group of owners.
  settled,
  /// The coming owners copy, and reads go to those before.
  moving,
  /// Reads go to the coming owners.
  switched,
};

/// Slots on their way from owner to owner.
struct SlotMove {
  MoveStage stage = MoveStage::settled;
  /// The owners that are written to beside those that are read: the coming ones while `moving`,
  /// those before while `switched`.
  Assignment others;
  /// The properties that buckets have among these owners, where N changes (bucket_copies.h).
  BucketMap buckets;
  /// The last layout before the last move began; 0: nothing ever moved. Who knows this one, or a
  /// later one, has missed no earlier move.
  LayoutVersion begun_from{};

  bool operator==(const SlotMove&) const = default;
};

/// The buckets that were dropped or cleared (bucket_clears.h).
struct BucketClears {
  /// The layout version that last cleared each one.
  std::map<Bytes, LayoutVersion, std::less<>> versions;
  /// The latest version among the entries that were pruned; 0 if none were.
  LayoutVersion pruned_until{};

  bool empty() const { return versions.empty(); }
  /// 0 if the bucket has no entry.
  LayoutVersion version_of(BytesView bucket) const {
    const auto at = versions.find(bucket);
    return at != versions.end() ? at->second : LayoutVersion{};
  }
  bool operator==(const BucketClears&) const = default;
};

/// The members that were removed while some bucket had a feed (feeds.h).
struct Departures {
  std::uint64_t count = 0;
  /// The layout that removed the last one.
  LayoutVersion last{};

  bool operator==(const Departures&) const = default;
};

/// A secondary index (bucket_indexes.h).
struct BucketIndex {
  /// Its entries are stored under this number, which no other index ever has.
  std::uint64_t id = 0;
  /// IndexDefinition::name
  Bytes name;

  bool operator==(const BucketIndex&) const = default;
};
/// No list is empty.
using IndexMap = std::map<Bytes, std::vector<BucketIndex>, std::less<>>;

struct Layout {
  LayoutVersion version{};
  /// link_of() the layout that this one was made from; zero for the first.
  Hash128 parent;
  /// Made at bootstrap; messages from another cluster are refused.
  NodeId cluster;
  std::vector<Member> members;
  /// Those with properties of their own, and kOtherBuckets, which is always there.
  BucketMap buckets{{Bytes(kOtherBuckets), {}}};
  /// The owners that were planned. None in the first layout of a single datacenter with a host for
  /// each node, and until members change: all nodes compute the same ones from the members
  /// (placement.h).
  Assignment assignment;
  SlotMove move;
  Users users;
  BucketClears clears;
  Departures departures;
  IndexMap indexes;

  const Member* find(const NodeId& id) const;
  const Member* find_by_name(const std::string& name) const;
  const BucketProperties& defaults() const { return buckets.begin()->second; }
  /// The bucket's own properties, or the defaults. These lookups also accept an item keyspace.
  const BucketProperties& properties_of(BytesView bucket) const {
    return buckets.size() == 1 ? defaults() : look_up(bucket);
  }
  /// Those that it has among the other owners while slots move.
  const BucketProperties& other_properties_of(BytesView bucket) const {
    const BucketProperties* resized = find_resized(bucket);
    return resized != nullptr ? *resized : properties_of(bucket);
  }
  /// Whether its N changes now.
  bool is_resizing(BytesView bucket) const { return find_resized(bucket) != nullptr; }
  /// So many owners of each slot hold the bucket's keys: its N, or the larger one while N changes.
  int copies_of(BytesView bucket) const {
    const int n = properties_of(bucket).n;
    const BucketProperties* resized = find_resized(bucket);
    return resized != nullptr ? std::max(n, resized->n) : n;
  }
  bool has_bucket_of_kind(ObjectKind kind) const {
    return std::ranges::any_of(buckets,
                               [kind](const auto& each) { return each.second.kind == kind; });
  }
  bool has_feeds() const {
    return std::ranges::any_of(buckets, [](const auto& each) { return each.second.has_feed(); });
  }
  /// The previous release can decode neither.
  bool has_feeds_or_indexes() const { return !indexes.empty() || has_feeds(); }
  /// The name under which `buckets` lists the keyspace's properties.
  BytesView listed_name_of(BytesView keyspace) const {
    const BytesView name = bucket_of_keyspace(keyspace);
    return buckets.contains(name) ? name : kOtherBuckets;
  }
  /// copies_of() all buckets, each number once.
  std::set<int> copy_counts() const;
  /// The largest of them.
  int copies_max() const { return *copy_counts().rbegin(); }

  bool operator==(const Layout&) const = default;

 private:
  const BucketProperties& look_up(BytesView bucket) const;
  /// In `move`; null when its N stays.
  const BucketProperties* find_resized(BytesView bucket) const {
    return move.buckets.empty() ? nullptr : look_up_resized(bucket);
  }
  const BucketProperties* look_up_resized(BytesView bucket) const;
};

/// A member's name, or its id when the layout does not know it. `layout` may be null.
std::string name_in(const Layout* layout, const NodeId& id);

/// What the operator says of a cluster that is to begin.
struct FirstCluster {
  /// Ids are nil where they are not known yet.
  std::vector<Member> members;
  BucketProperties defaults;
  BucketMap buckets;
};

/// A layout of these members, sorted, in which nobody owns anything yet.
/// Errors: invalid_argument for no members, a name or id twice, a capacity out of range, or bucket
/// properties that do not fit the number of members.
Result<Layout> unplanned_layout(std::vector<Member> members, BucketProperties defaults,
                                BucketMap buckets);

/// The first layout of a cluster. The cluster's id is made from the members' ids, so that all first
/// members compute the same layout on their own. Errors: as for unplanned_layout().
Result<Layout> first_layout(std::vector<Member> members, BucketProperties defaults,
                            BucketMap buckets);

/// Covers all but the addresses, which say nothing about the data.
Hash128 digest_of(const Layout& layout);
/// The digest without `clears`, by which a layout names its parent. Stored layouts depend on that.
Hash128 link_of(const Layout& layout);
/// Their digests are the same. Comparing them costs less than a digest.
bool have_same_digest(const Layout& a, const Layout& b);

/// layout     := format:u8 version:u64 parent:2*u64 cluster:2*u64
///               count:varint member*
///               properties                              the defaults
///               count:varint bucket*
///               (count:varint bucket*)?                 those whose N changes: SlotMove::buckets
///               (copies:u8 owners*)?                    for each slot; 0: none
///               (stage:u8 begun_from:u64 moves?)?       no moves when it is settled
///               users?                                  users.h; format | 0x80: there are some,
///                                                       | 0x40: with passwords
///               (pruned_until:varint count:varint clear*)?   format | 0x20
///               (feeds indexes)?                        feeds.h, bucket_indexes.h; format | 0x10
/// clear      := bucket:string version:varint
/// moves      := (gap:varint owners)* 0:u8               slots that have other owners too
/// owners     := owner*                                  places among the members: u8, or u16
///                                                       when there are more than 256
/// member     := id:2*u64 name:string address:string zone:string capacity_percent:u32 life:u64?
/// First layouts without owners have format 2, without what has a question mark; others format 3,
/// and format 4 once anything has moved. Format 5 is for the time while some N changes.
/// bucket     := name:string properties
/// properties := n:u8 r:u16 w:u16 kind:u8 mode:u8 read_repair:u8
///               (single_partition:u8 loss_accepted_at:u32)?       if the kind is strong
/// string     := length:varint byte*
Bytes encode_layout(const Layout& layout);
/// What a client of the previous release can decode.
Layout without_feeds_and_indexes(Layout layout);
/// Whether there are users in it.
bool has_users(BytesView encoded_layout);
/// Errors: corruption.
Result<Layout> decode_layout(BytesView bytes);

}  // namespace dynakv
