#include "dynakv/protocol/client/feed/feed_cursor.h"

#include <algorithm>
#include <string>

#include "dynakv/base/byte_io.h"
#include "dynakv/protocol/config/feed_canary.h"
#include "dynakv/protocol/messages/client/scan_messages.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kCursorVersion = 1;
constexpr std::uint8_t kHasGap = 1;
constexpr std::uint8_t kIsIdle = 2;
constexpr std::uint8_t kIsCounted = 4;
constexpr std::size_t kPositionBytesMin = 26;
constexpr std::size_t kCursorChecksumBytes = 4;

NodeId read_node_id(ByteReader& in) {
  const auto high = in.fixed<std::uint64_t>();
  return {high, in.fixed<std::uint64_t>()};
}

ScanPosition read_scan(ByteReader& in) {
  const auto stage = in.fixed<std::uint8_t>();
  ScanPosition scan{static_cast<ScanPosition::Stage>(stage), Bytes(in.string()), {}};
  scan.last_item = in.string();
  const bool has_item = !scan.last_item.empty();
  if (scan.stage > ScanPosition::Stage::done || scan.place.size() > kPlaceBytesMax ||
      (has_item && (scan.stage != ScanPosition::Stage::items ||
                    split_item_key(scan.last_item).sort_key.empty()))) {
    in.refuse();
  }
  return scan;
}

}  // namespace

FeedCursor FeedCursor::at_start(const Layout& layout, BytesView bucket, bool scans) {
  return {.cluster = layout.cluster,
          .bucket = Bytes(bucket),
          .since = layout.properties_of(bucket).feed_since,
          .layout = layout.version,
          .departures = layout.departures.count,
          .scan = {.stage = scans ? ScanPosition::Stage::keys : ScanPosition::Stage::done}};
}

void FeedCursor::follow(const Layout& next) {
  // An idle member may have gained slots again under any layout in between.
  const bool is_successor = to_number(next.departures.last) == to_number(layout) + 1 ||
                            canary(FeedCanary::any_idle_member_is_exempt);
  std::uint64_t exempt = 0;
  const std::uint64_t gone = std::erase_if(positions, [&](const auto& each) {
    const auto& [member, position] = each;
    if (next.find(member) != nullptr) return false;
    exempt += is_successor && position.is_idle && !position.has_gap ? 1 : 0;
    return true;
  });
  const std::uint64_t counted = next.departures.count - std::min(departures, next.departures.count);
  lost += (canary(FeedCanary::departure_is_no_loss) ? gone : std::max(counted, gone)) - exempt;
  for (auto& [member, position] : positions) position.is_idle = false;
  layout = next.version;
  departures = next.departures.count;
}

FeedPosition& FeedCursor::position_in(const NodeId& member, std::uint64_t journal, bool replaces) {
  const auto [at, is_new] = positions.try_emplace(member);
  FeedPosition& position = at->second;
  if (position.journal == journal) return position;
  const bool is_loss = is_new ? replaces && !canary(FeedCanary::unknown_journal_is_no_loss)
                              : !canary(FeedCanary::lost_journal_is_no_loss);
  lost += is_loss ? 1 : 0;
  return position = {.journal = journal, .is_counted = is_loss};
}

std::uint64_t FeedCursor::loss_count() const {
  return lost + static_cast<std::uint64_t>(std::ranges::count_if(positions, [](const auto& each) {
           return each.second.has_gap && !each.second.is_counted;
         }));
}

void FeedCursor::forget_losses() {
  lost = 0;
  for (auto& [member, position] : positions) {
    position.is_counted = false;
    position.has_gap = position.has_gap && !canary(FeedCanary::gap_is_forgiven);
  }
}

Status FeedCursor::check(const Layout& present) const {
  const BucketProperties& properties = present.properties_of(bucket);
  if (present.cluster != cluster) return fail(cursor_expired("it belongs to another cluster"));
  if (!properties.has_feed() ||
      (properties.feed_since != since && !canary(FeedCanary::cursor_outlives_clear))) {
    return fail(cursor_expired(
        "the bucket was cleared or dropped, accepted a loss or got another n, or its feed was "
        "turned off"));
  }
  const auto is_member = [&](const auto& each) { return present.find(each.first) != nullptr; };
  if (!std::ranges::all_of(positions, is_member)) {
    return fail(cursor_expired("the cluster has gone back to an earlier state"));
  }
  if (loss_count() >= losses_expiring(properties)) {
    return fail(cursor_expired(
        lost == loss_count()
            ? "too many journals were lost with their disks or members before they were read"
            : "journals were trimmed before they were read, or before a member first answered"));
  }
  return {};
}

Error cursor_expired(const std::string& reason) {
  return {ErrorCode::cursor_expired, "the cursor has expired: " + reason +
                                         "; begin again without a cursor, and rebuild the copy"};
}

Bytes encode_cursor(const FeedCursor& cursor) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.fixed(kCursorVersion);
  out.fixed(cursor.cluster.high);
  out.fixed(cursor.cluster.low);
  out.string(cursor.bucket);
  out.varint(to_number(cursor.since));
  out.varint(to_number(cursor.layout));
  out.varint(cursor.departures);
  out.varint(cursor.lost);
  out.fixed(static_cast<std::uint8_t>(cursor.scan.stage));
  out.string(cursor.scan.place);
  out.string(cursor.scan.last_item);
  out.varint(cursor.positions.size());
  for (const auto& [member, position] : cursor.positions) {
    out.fixed(member.high);
    out.fixed(member.low);
    out.fixed(position.journal);
    out.varint(position.offset);
    out.fixed(static_cast<std::uint8_t>((position.has_gap ? kHasGap : 0U) |
                                        (position.is_idle ? kIsIdle : 0U) |
                                        (position.is_counted ? kIsCounted : 0U)));
  }
  out.fixed(crc32c(bytes));
  return bytes;
}

Result<FeedCursor> decode_cursor(BytesView bytes, BytesView bucket) {
  ByteReader in(bytes);
  FeedCursor cursor;
  if (in.fixed<std::uint8_t>() != kCursorVersion) in.refuse();
  cursor.cluster = read_node_id(in);
  cursor.bucket = in.string();
  cursor.since = static_cast<LayoutVersion>(in.varint());
  cursor.layout = static_cast<LayoutVersion>(in.varint());
  cursor.departures = in.varint();
  cursor.lost = in.varint();
  cursor.scan = read_scan(in);
  for (std::size_t left = in.count(kPositionBytesMin); left > 0 && in.ok(); --left) {
    const NodeId member = read_node_id(in);
    const auto journal = in.fixed<std::uint64_t>();
    const std::uint64_t offset = in.varint();
    const auto flags = in.fixed<std::uint8_t>();
    const bool is_in_order = cursor.positions.empty() || cursor.positions.rbegin()->first < member;
    if (!is_in_order || journal == 0 || flags > (kHasGap | kIsIdle | kIsCounted)) in.refuse();
    cursor.positions[member] = {journal, offset, (flags & kHasGap) != 0, (flags & kIsIdle) != 0,
                                (flags & kIsCounted) != 0};
  }
  const auto checksum = in.fixed<std::uint32_t>();
  if (!in.finished() || cursor.lost > kMemberCountMax ||
      checksum != crc32c(bytes.substr(0, bytes.size() - kCursorChecksumBytes))) {
    return fail(ErrorCode::invalid_argument,
                "the cursor is malformed; pass the cursor of a batch unchanged, or none");
  }
  if (cursor.bucket != bucket) {
    return fail(ErrorCode::invalid_argument, "the cursor is for " + title_of_bucket(cursor.bucket) +
                                                 ", not for " + title_of_bucket(bucket));
  }
  return cursor;
}

}  // namespace dynakv
