#include "dynakv/domain/layout/layout.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/find_sorted.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/domain/layout/datacenters.h"
#include "dynakv/domain/layout/feeds.h"
#include "dynakv/domain/object/item_key.h"
#include "dynakv/domain/object/object_kinds.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kLayoutFormatFirst = 2;
constexpr std::uint8_t kLayoutFormatOwned = 3;
constexpr std::uint8_t kLayoutFormatMoved = 4;
constexpr std::uint8_t kLayoutFormatCopies = 5;
/// The format before quorum modes and read repair.
constexpr std::uint8_t kLayoutFormatOldest = 1;
/// Beside the format: users stand at the end.
constexpr std::uint8_t kLayoutHasUsers = 0x80;
constexpr std::uint8_t kLayoutHasPasswords = 0x40;
constexpr std::uint8_t kLayoutHasClears = 0x20;
constexpr std::uint8_t kLayoutHasFeedsOrIndexes = 0x10;
constexpr std::uint8_t kLayoutFlags =
    kLayoutHasUsers | kLayoutHasPasswords | kLayoutHasClears | kLayoutHasFeedsOrIndexes;
constexpr std::size_t kClearBytesMin = 3;
constexpr std::size_t kMemberBytesMin = 23;
constexpr std::size_t kBucketBytesMin = 7;

std::uint8_t flags_of(const Layout& layout) {
  const std::uint8_t others = (layout.clears.empty() ? 0 : kLayoutHasClears) |
                              (layout.has_feeds_or_indexes() ? kLayoutHasFeedsOrIndexes : 0);
  if (layout.users.empty()) return others;
  return others | kLayoutHasUsers | (has_passwords(layout.users) ? kLayoutHasPasswords : 0);
}

bool has_flag(BytesView encoded_layout, std::uint8_t flag) {
  return !encoded_layout.empty() && (static_cast<std::uint8_t>(encoded_layout.front()) & flag) != 0;
}

std::uint8_t format_of(const Layout& layout) {
  if (!layout.move.buckets.empty()) return kLayoutFormatCopies;
  if (layout.move != SlotMove{}) return kLayoutFormatMoved;
  const bool is_short = to_number(layout.version) <= 1 && layout.assignment.owners.empty();
  return is_short ? kLayoutFormatFirst : kLayoutFormatOwned;
}

void write_properties(const BucketProperties& properties, ByteWriter& out) {
  out.fixed(static_cast<std::uint8_t>(properties.n));
  out.fixed(static_cast<std::uint16_t>(properties.r.number()));
  out.fixed(static_cast<std::uint16_t>(properties.w.number()));
  out.fixed(static_cast<std::uint8_t>(properties.kind));
  out.fixed(static_cast<std::uint8_t>(properties.mode));
  out.fixed(static_cast<std::uint8_t>(properties.read_repair));
  if (!properties.is_strong()) return;
  out.fixed(static_cast<std::uint8_t>(properties.is_single_partition));
  out.fixed(properties.loss_accepted_at);
}

BucketProperties read_properties(ByteReader& in, std::uint8_t format) {
  BucketProperties properties;
  properties.n = in.fixed<std::uint8_t>();
  properties.r = QuorumSize::from_number(static_cast<std::int16_t>(in.fixed<std::uint16_t>()));
  properties.w = QuorumSize::from_number(static_cast<std::int16_t>(in.fixed<std::uint16_t>()));
  const auto kind = in.fixed<std::uint8_t>();
  if (!is_object_kind(kind)) in.refuse();
  properties.kind = static_cast<ObjectKind>(kind);
  if (format == kLayoutFormatOldest) return properties;
  const auto mode = in.fixed<std::uint8_t>();
  const auto read_repair = in.fixed<std::uint8_t>();
  if (mode < 1 || mode > 2 || read_repair < 1 || read_repair > 3) in.refuse();
  properties.mode = static_cast<QuorumMode>(mode);
  properties.read_repair = static_cast<ReadRepair>(read_repair);
  if (!properties.is_strong()) return properties;
  const auto is_single_partition = in.fixed<std::uint8_t>();
  if (is_single_partition > 1) in.refuse();
  properties.is_single_partition = is_single_partition == 1;
  properties.loss_accepted_at = in.fixed<std::uint32_t>();
  return properties;
}

void write_id(const NodeId& id, ByteWriter& out) {
  out.fixed(id.high);
  out.fixed(id.low);
}

NodeId read_id(ByteReader& in) {
  const auto high = in.fixed<std::uint64_t>();
  const auto low = in.fixed<std::uint64_t>();
  return {high, low};
}

/// A member's place takes one byte where that is enough: there are 49,152 of them with N=3.
bool has_short_places(const Layout& layout) { return layout.members.size() <= 256; }

void write_owners(const Layout& layout, std::span<const std::uint16_t> owners, ByteWriter& out) {
  if (!has_short_places(layout)) {
    for (const std::uint16_t owner : owners) out.fixed(owner);
    return;
  }
  if (owners.size() <= static_cast<std::size_t>(kReplicasMax)) {
    for (const std::uint16_t owner : owners) out.fixed(static_cast<std::uint8_t>(owner));
    return;
  }
  // At once: layouts are encoded often, and this is most of them.
  Bytes places(owners.size(), '\0');
  std::transform(owners.begin(), owners.end(), places.begin(),
                 [](std::uint16_t owner) { return static_cast<char>(owner); });
  out.raw(places);
}

/// The owners of some slots, `copies` of each. Refuses those that the members do not allow.
void read_owners(const Layout& layout, std::size_t copies, std::span<std::uint16_t> owners,
                 ByteReader& in) {
  if (has_short_places(layout)) {
    const BytesView places = in.raw(owners.size());
    std::transform(places.begin(), places.end(), owners.begin(),
                   [](char place) { return static_cast<std::uint8_t>(place); });
  } else {
    for (std::uint16_t& owner : owners) owner = in.fixed<std::uint16_t>();
  }
  if (!in.ok()) return;
  // Without a branch for each owner: layouts are read often, and this is most of the work.
  bool is_sound = *std::max_element(owners.begin(), owners.end()) < layout.members.size();
  for (std::size_t i = 1; i < copies; ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      for (std::size_t first = 0; first < owners.size(); first += copies) {
        is_sound &= owners[first + i] != owners[first + j];
      }
    }
  }
  if (!is_sound) in.refuse();
}

/// As std::equal, which calls memcmp() for the few owners of a slot.
bool are_same(std::span<const std::uint16_t> a, std::span<const std::uint16_t> b) {
  return std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first == a.end();
}

void write_assignment(const Layout& layout, ByteWriter& out) {
  out.fixed(static_cast<std::uint8_t>(layout.assignment.copies));
  write_owners(layout, layout.assignment.owners, out);
}

Assignment read_assignment(const Layout& layout, ByteReader& in) {
  Assignment assignment;
  for (const Member& member : layout.members) assignment.members.push_back(member.id);
  assignment.copies = in.fixed<std::uint8_t>();
  if (assignment.copies == 0) return {};
  const auto copies_max = static_cast<std::size_t>(layout.copies_max());
  if (assignment.copies != std::min(copies_max, layout.members.size())) in.refuse();
  if (!in.ok()) return {};
  assignment.owners.resize(kSlotCount * assignment.copies);
  read_owners(layout, assignment.copies, assignment.owners, in);
  return assignment;
}

void write_move(const Layout& layout, ByteWriter& out) {
  const SlotMove& move = layout.move;
  out.fixed(static_cast<std::uint8_t>(move.stage));
  out.fixed(to_number(move.begun_from));
  if (move.stage == MoveStage::settled) return;
  const std::vector<std::uint16_t>& now = layout.assignment.owners;
  const std::vector<std::uint16_t>& others = move.others.owners;
  const std::size_t copies = move.others.copies;
  const auto next_moved = [&](std::size_t slot) {
    const auto from = static_cast<std::ptrdiff_t>(slot * copies);
    const auto at = std::mismatch(now.begin() + from, now.end(), others.begin() + from).first;
    return static_cast<std::size_t>(at - now.begin()) / copies;
  };
  std::size_t next = 0;
  for (std::size_t slot = next_moved(0); slot < kSlotCount; slot = next_moved(next)) {
    out.varint(slot - next + 1);
    write_owners(layout, move.others.owners_of(slot), out);
    next = slot + 1;
  }
  out.varint(0);
}

SlotMove read_move(const Layout& layout, ByteReader& in) {
  SlotMove move;
  move.buckets = layout.move.buckets;
  const auto stage = in.fixed<std::uint8_t>();
  if (stage > static_cast<std::uint8_t>(MoveStage::switched)) in.refuse();
  if (layout.assignment.owners.empty()) in.refuse();
  move.stage = static_cast<MoveStage>(stage);
  move.begun_from = static_cast<LayoutVersion>(in.fixed<std::uint64_t>());
  const bool is_settled = move.stage == MoveStage::settled;
  if (move == SlotMove{} || (is_settled && !move.buckets.empty())) in.refuse();
  if (is_settled || !in.ok()) return move;
  move.others = layout.assignment;
  std::uint64_t next = 0;
  for (std::uint64_t gap = in.varint(); gap != 0 && in.ok(); gap = in.varint()) {
    next += gap;
    if (gap > kSlotCount || next > kSlotCount) in.refuse();
    if (!in.ok()) break;
    const std::size_t copies = move.others.copies;
    const auto owners = std::span(move.others.owners).subspan((next - 1) * copies, copies);
    read_owners(layout, copies, owners, in);
    if (are_same(owners, layout.assignment.owners_of(next - 1))) in.refuse();
  }
  return move;
}

void write_buckets(BucketMap::const_iterator first, const BucketMap& buckets, ByteWriter& out) {
  out.varint(static_cast<std::size_t>(std::distance(first, buckets.end())));
  for (; first != buckets.end(); ++first) {
    out.string(first->first);
    write_properties(first->second, out);
  }
}

/// Adds them to those that are there.
void read_buckets(std::size_t member_count, std::uint8_t format, ByteReader& in,
                  BucketMap& buckets) {
  const std::size_t count = in.count(kBucketBytesMin);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    Bytes name(in.string());
    const BucketProperties properties = read_properties(in, format);
    if (!validate_listed_name(name) || !validate(properties, member_count)) in.refuse();
    if (!buckets.empty() && name <= buckets.rbegin()->first) in.refuse();
    buckets.emplace(std::move(name), properties);
  }
}

void write_clears(const BucketClears& clears, ByteWriter& out) {
  out.varint(to_number(clears.pruned_until));
  out.varint(clears.versions.size());
  for (const auto& [bucket, version] : clears.versions) {
    out.string(bucket);
    out.varint(to_number(version));
  }
}

BucketClears read_clears(LayoutVersion newest, ByteReader& in) {
  BucketClears clears;
  clears.pruned_until = static_cast<LayoutVersion>(in.varint());
  for (std::size_t left = in.count(kClearBytesMin); left > 0 && in.ok(); --left) {
    const BytesView bucket = in.string();
    const auto version = static_cast<LayoutVersion>(in.varint());
    const bool is_in_order = clears.empty() || bucket > clears.versions.rbegin()->first;
    const bool is_in_range = version > clears.pruned_until && version <= newest;
    if (!is_in_order || !is_in_range || !validate_bucket_name(bucket)) in.refuse();
    clears.versions.emplace_hint(clears.versions.end(), bucket, version);
  }
  return clears;
}

Bytes encode(const Layout& layout, bool with_addresses) {
  Bytes bytes;
  bytes.reserve(2 * layout.assignment.owners.size());
  ByteWriter out(bytes);
  const std::uint8_t format = format_of(layout);
  out.fixed(static_cast<std::uint8_t>(format | flags_of(layout)));
  out.fixed(to_number(layout.version));
  out.fixed(layout.parent.high);
  out.fixed(layout.parent.low);
  write_id(layout.cluster, out);
  out.varint(layout.members.size());
  for (const Member& member : layout.members) {
    write_id(member.id, out);
    out.string(member.name);
    out.string(with_addresses ? BytesView(member.address) : BytesView());
    out.string(member.zone);
    out.fixed(member.capacity_percent);
    if (format >= kLayoutFormatOwned) out.fixed(member.life);
  }
  write_properties(layout.defaults(), out);
  write_buckets(std::next(layout.buckets.begin()), layout.buckets, out);
  if (format == kLayoutFormatCopies) {
    write_buckets(layout.move.buckets.begin(), layout.move.buckets, out);
  }
  if (format >= kLayoutFormatOwned) write_assignment(layout, out);
  if (format >= kLayoutFormatMoved) write_move(layout, out);
  if (!layout.users.empty()) write_users(layout.users, out);
  if (!layout.clears.empty()) write_clears(layout.clears, out);
  if (layout.has_feeds_or_indexes()) {
    write_feeds(layout, out);
    write_indexes(layout, out);
  }
  return bytes;
}

Status validate_member(const Member& member) {
  if (member.name.empty() || member.name.size() > kNameBytesMax) {
    return fail(ErrorCode::invalid_argument,
                "a node name has " + std::to_string(member.name.size()) + " bytes; use 1 to 255");
  }
  if (member.capacity_percent == 0 || member.capacity_percent > kCapacityPercentMax) {
    return fail(ErrorCode::invalid_argument,
                "the capacity of node '" + member.name + "' is out of range; use 0.01 to 16");
  }
  return {};
}

}  // namespace

std::string datacenter_of(const std::string& zone) { return zone.substr(0, zone.find('/')); }

const Member* Layout::find(const NodeId& id) const {
  const auto at = find_sorted(members, id, &Member::id);
  return at != members.end() ? &*at : nullptr;
}

const Member* Layout::find_by_name(const std::string& name) const {
  const auto at = std::find_if(members.begin(), members.end(),
                               [&](const Member& member) { return member.name == name; });
  return at != members.end() ? &*at : nullptr;
}

std::string name_in(const Layout* layout, const NodeId& id) {
  const Member* member = layout != nullptr ? layout->find(id) : nullptr;
  return member != nullptr ? member->name : to_string(id);
}

const BucketProperties& Layout::look_up(BytesView bucket) const {
  const auto at = buckets.find(bucket_of_keyspace(bucket));
  return at != buckets.end() ? at->second : defaults();
}

const BucketProperties* Layout::look_up_resized(BytesView bucket) const {
  const auto at = move.buckets.find(listed_name_of(bucket));
  return at != move.buckets.end() ? &at->second : nullptr;
}

std::set<int> Layout::copy_counts() const {
  std::set<int> counts;
  for (const auto& [name, properties] : buckets) counts.insert(copies_of(name));
  return counts;
}

Result<Layout> unplanned_layout(std::vector<Member> members, BucketProperties defaults,
                                BucketMap buckets) {
  if (members.empty() || members.size() > kMemberCountMax) {
    return fail(ErrorCode::invalid_argument,
                "the cluster has " + std::to_string(members.size()) + " members; use 1 to 4096");
  }
  std::sort(members.begin(), members.end(),
            [](const Member& a, const Member& b) { return a.id < b.id; });
  Layout layout;
  layout.members = std::move(members);
  for (std::size_t i = 0; i < layout.members.size(); ++i) {
    const Member& member = layout.members[i];
    if (const Status valid = validate_member(member); !valid) return fail(valid.error());
    if (layout.find_by_name(member.name) != &member ||
        (i > 0 && layout.members[i - 1].id == member.id)) {
      return fail(ErrorCode::invalid_argument, "two members share the name or ID of '" +
                                                   member.name + "'; names and IDs must be unique");
    }
  }
  if (const Status valid = validate(defaults, layout.members.size()); !valid) {
    return fail(valid.error());
  }
  for (const auto& [name, properties] : buckets) {
    if (const Status valid = validate_bucket_name(name); !valid) return fail(valid.error());
    if (const Status valid = validate(properties, layout.members.size()); !valid) {
      return fail(valid.error().code, title_of_bucket(name) + ": " + valid.error().message);
    }
  }
  layout.buckets = std::move(buckets);
  layout.buckets.emplace(kOtherBuckets, defaults);
  if (const Status valid = validate_feeds(layout.buckets); !valid) return fail(valid.error());
  return layout;
}

Result<Layout> first_layout(std::vector<Member> members, BucketProperties defaults,
                            BucketMap buckets) {
  auto layout = unplanned_layout(std::move(members), defaults, std::move(buckets));
  if (!layout) return layout;
  const Hash128 hash = digest_of(*layout);
  layout->cluster = {hash.high, hash.low};
  layout->version = static_cast<LayoutVersion>(1);
  if (has_datacenters(layout->members) || share_hosts(layout->members)) {
    const auto copies = static_cast<std::size_t>(layout->copies_max());
    layout->assignment = plan_owners({}, layout->members, copies);
  }
  return layout;
}

Hash128 digest_of(const Layout& layout) { return hash128(encode(layout, false)); }

Hash128 link_of(const Layout& layout) {
  if (layout.clears.empty()) return digest_of(layout);
  Layout bare = layout;
  bare.clears = {};
  return digest_of(bare);
}

bool have_same_digest(const Layout& a, const Layout& b) {
  const auto is_alike = [](const Member& one, const Member& other) {
    return one.id == other.id && one.name == other.name && one.zone == other.zone &&
           one.capacity_percent == other.capacity_percent && one.life == other.life;
  };
  return a.version == b.version && a.parent == b.parent && a.cluster == b.cluster &&
         a.buckets == b.buckets && a.users == b.users && a.assignment == b.assignment &&
         a.move == b.move && a.clears == b.clears && a.departures == b.departures &&
         a.indexes == b.indexes &&
         std::equal(a.members.begin(), a.members.end(), b.members.begin(), b.members.end(),
                    is_alike);
}

Bytes encode_layout(const Layout& layout) { return encode(layout, true); }

Layout without_feeds_and_indexes(Layout layout) {
  layout.indexes.clear();
  return without_feeds(std::move(layout));
}

bool has_users(BytesView encoded_layout) { return has_flag(encoded_layout, kLayoutHasUsers); }

Result<Layout> decode_layout(BytesView bytes) {
  ByteReader in(bytes);
  Layout layout;
  const auto head = in.fixed<std::uint8_t>();
  const auto flags = static_cast<std::uint8_t>(head & kLayoutFlags);
  const auto format = static_cast<std::uint8_t>(head & ~flags);
  if (format < kLayoutFormatOldest || format > kLayoutFormatCopies) in.refuse();
  layout.version = static_cast<LayoutVersion>(in.fixed<std::uint64_t>());
  layout.parent.high = in.fixed<std::uint64_t>();
  layout.parent.low = in.fixed<std::uint64_t>();
  layout.cluster = read_id(in);
  const std::size_t member_count = in.count(kMemberBytesMin);
  std::set<std::string> names;
  for (std::size_t i = 0; i < member_count && in.ok(); ++i) {
    Member member;
    member.id = read_id(in);
    member.name = Bytes(in.string());
    member.address = Bytes(in.string());
    member.zone = Bytes(in.string());
    member.capacity_percent = in.fixed<std::uint32_t>();
    if (format >= kLayoutFormatOwned) member.life = in.fixed<std::uint64_t>();
    if (i > 0 && member.id <= layout.members.back().id) in.refuse();
    if (!validate_member(member) || !names.insert(member.name).second) in.refuse();
    layout.members.push_back(std::move(member));
  }
  layout.buckets = {{Bytes(kOtherBuckets), read_properties(in, format)}};
  read_buckets(layout.members.size(), format, in, layout.buckets);
  if (format == kLayoutFormatCopies) {
    read_buckets(layout.members.size(), format, in, layout.move.buckets);
    for (const auto& [name, properties] : layout.move.buckets) {
      if (!layout.buckets.contains(name)) in.refuse();
    }
  }
  if (format >= kLayoutFormatOwned) layout.assignment = read_assignment(layout, in);
  if (format >= kLayoutFormatMoved) layout.move = read_move(layout, in);
  if (has_users(bytes)) layout.users = read_users(has_flag(bytes, kLayoutHasPasswords), in);
  if (has_flag(bytes, kLayoutHasClears)) layout.clears = read_clears(layout.version, in);
  if (has_flag(bytes, kLayoutHasFeedsOrIndexes)) {
    read_feeds(in, layout);
    read_indexes(in, layout);
  }
  if (flags != flags_of(layout)) in.refuse();
  const bool has_its_format =
      format == kLayoutFormatOldest ? to_number(layout.version) <= 1 : format == format_of(layout);
  if (!in.finished() || !has_its_format || layout.members.empty() ||
      layout.members.size() > kMemberCountMax ||
      !validate(layout.defaults(), layout.members.size())) {
    return fail(ErrorCode::corruption, "the encoded layout is malformed");
  }
  return layout;
}

}  // namespace dynakv
