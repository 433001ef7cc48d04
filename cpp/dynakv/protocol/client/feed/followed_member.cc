#include "dynakv/protocol/client/feed/followed_member.h"

#include <algorithm>

#include "dynakv/domain/object/feed_entry.h"
#include "dynakv/protocol/config/feed_canary.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {
namespace {

constexpr Duration kPatienceMax = seconds(4);
constexpr Duration kSlowPause = seconds(5);
/// A request to a member that is not connected only waits for the connection.
constexpr Duration kDisconnectedPatience = milliseconds(20);
constexpr Duration kDisconnectedPause = seconds(1);
constexpr Duration kRefusedPause = milliseconds(100);

}  // namespace

Hash128 name_in_feed(bool is_item, BytesView key) {
  Hash128 name = hash128(key);
  name.low += is_item ? 1 : 0;
  return name;
}

Duration FollowedMember::patience(bool is_idle) const {
  return is_idle ? patience_ : std::min(patience_, kPatience);
}

Status FollowedMember::take(const FeedPage& page, FeedPosition& position) {
  if (position.offset > page.end) {
    return fail(cursor_expired("a node has fewer entries than the cursor has passed"));
  }
  if (position.offset < page.floor) {
    position.has_gap = !canary(FeedCanary::gap_is_no_loss);
    position.offset = page.end;
  }
  std::uint64_t end = position.offset;
  for (ByteReader in(page.entries); !in.at_end();) {
    const FeedEntry entry = read_feed_entry(in);
    end = position.offset + (page.entries.size() - in.left());
    if (!in.ok() || end > page.end || entry.key.empty() || entry.key.size() > kKeyBytesMax) {
      entries.clear();
      return fail(cursor_expired("its position is not that of an entry"));
    }
    entries.push_back({name_in_feed(entry.is_item, entry.key), Bytes(entry.key), entry.digest,
                       entry.kibibytes, end, Entry::kOpen, entry.is_item});
  }
  end_ = page.end;
  is_missing_ = false;
  retry_at_ = {};
  is_recovering_ = page.is_recovering && !canary(FeedCanary::recovery_is_not_awaited);
  owns_nothing_ = page.owns_nothing;
  patience_ = std::max(patience_, kPatience);
  if (!is_recovering_ && !passes_at_) passes_at_ = page.end;
  return {};
}

void FollowedMember::note_failure(Instant now, ErrorCode code) {
  is_missing_ = true;
  if (code == ErrorCode::no_nodes_available) {
    patience_ = kDisconnectedPatience;
    retry_at_ = now + kDisconnectedPause;
  } else if (code == ErrorCode::timeout && patience_ >= kPatience) {
    patience_ = std::min(patience_ * 2, kPatienceMax);
    retry_at_ = now + kSlowPause;
  } else {
    patience_ = std::max(patience_, kPatience);
    retry_at_ = now + kRefusedPause;
  }
}

void FollowedMember::reopen_after(std::size_t read_count) {
  for (Entry& entry : entries) {
    if (entry.resolved_by > read_count) entry.resolved_by = Entry::kOpen;
  }
}

void FollowedMember::advance(std::size_t delivered, FeedPosition& position) {
  for (; !entries.empty() && entries.front().resolved_by <= delivered; entries.pop_front()) {
    position.offset = entries.front().end;
  }
  position.is_idle = owns_nothing_ && is_read(position);
}

}  // namespace dynakv
