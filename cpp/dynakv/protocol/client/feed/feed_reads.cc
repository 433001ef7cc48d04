#include "dynakv/protocol/client/feed/feed_reads.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/object/feed_entry.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/messages/client/error_reply.h"

namespace dynakv {
namespace {

constexpr std::size_t kRoundBytesMax = std::size_t{16} << 20U;

/// A hash of what a consumer sees. A context alone changes with repairs and with reaping.
std::uint64_t shown_hash_of(BytesView object, std::uint64_t digest) {
  if (object.empty()) return 0;
  const auto outline = decode_outline(object);
  if (!outline || (outline->kind == ObjectKind::strong && !outline->dots.empty())) return digest;
  std::uint64_t state = 0;
  for (const SiblingView& each : siblings_unseen_by({}, object)) {
    if (each.deleted) continue;
    for (const std::uint64_t part :
         {to_number(each.dot.actor), each.dot.counter, hash64(each.value),
          static_cast<std::uint64_t>(each.expires_at_ms)}) {
      state = hash64_of_pair(state, part);
    }
  }
  return state;
}

}  // namespace

bool FeedReads::is_full(std::size_t count_max) const {
  return reads_.size() >= count_max || kibibytes_ >= kRoundBytesMax >> 10U;
}

std::size_t FeedReads::add(const Hash128& name, bool is_item, BytesView key,
                           std::uint64_t kibibytes) {
  const auto [at, is_new] = counts_.try_emplace(name, reads_.size() + 1);
  if (!is_new) return at->second;
  reads_.push_back({name, {is_item, Bytes(key), {}}});
  kibibytes_ += kibibytes;
  return at->second;
}

bool FeedReads::resolve_without_read(FollowedMember::Entry& entry) const {
  if (entry.resolved_by != FollowedMember::Entry::kOpen) {
    entry.resolved_by = 0;  // by the round before
    return true;
  }
  if (const auto at = counts_.find(entry.name); at != counts_.end()) {
    entry.resolved_by = at->second;
    return true;
  }
  const FeedMemory::Read* last = memory_.find(entry.name);
  if (last == nullptr || last->digest != entry.digest) return false;
  entry.resolved_by = 0;
  return true;
}

std::vector<std::size_t> FeedReads::choose(Members& members,
                                           const std::deque<FeedScan::Found>& scanned) {
  reads_.clear();
  counts_.clear();
  kibibytes_ = received_bytes_ = 0;
  struct Source {
    FollowedMember* member;
    std::deque<FollowedMember::Entry>::iterator next;
  };
  std::vector<Source> sources;
  for (auto& [id, member] : members) {
    if (!member.entries.empty()) sources.push_back({&member, member.entries.begin()});
  }
  // The scan leaves half of the round to the journals, which would otherwise be trimmed meanwhile.
  std::vector<std::size_t> scan_counts;
  for (const FeedScan::Found& each : scanned) {
    using Kind = FeedScan::Found::Kind;
    if (each.kind == Kind::mark) {
      scan_counts.push_back(reads_.size());
      continue;
    }
    if (each.kind == Kind::collection ||
        is_full(sources.empty() ? count_max_ : (count_max_ + 1) / 2))
      break;
    const bool is_item = each.kind == Kind::item;
    scan_counts.push_back(add(name_in_feed(is_item, each.key), is_item, each.key, 0));
  }
  // The journal that is furthest behind comes first, so that the entries of one write meet.
  while (!sources.empty()) {
    const auto source = std::ranges::max_element(
        sources, {}, [](const Source& each) { return each.member->bytes_after(*each.next); });
    FollowedMember::Entry& entry = *source->next;
    if (!resolve_without_read(entry) && !is_full(count_max_)) {
      entry.resolved_by = add(entry.name, entry.is_item, entry.key, entry.kibibytes);
    }
    if (++source->next == source->member->entries.end()) sources.erase(source);
  }
  return scan_counts;
}

std::vector<AnyOperation> FeedReads::requests(BytesView bucket,
                                              const OperationOptions& options) const {
  std::vector<AnyOperation> gets;
  for (const Read& read : reads_) {
    if (gets.size() == step_size_) break;
    if (read.is_done) continue;
    Bytes keyspace = read.change.is_item ? item_keyspace_of(bucket) : Bytes(bucket);
    gets.emplace_back(GetOperation{std::move(keyspace), read.change.key, options, {}});
  }
  return gets;
}

Status FeedReads::take(std::span<Reply> replies) {
  Status status;
  std::size_t largest = 1;
  auto reply = replies.begin();
  for (Read& read : reads_) {
    if (read.is_done || reply == replies.end()) continue;
    Body& outcome = (reply++)->outcome;
    if (auto* got = get_if<GetReply>(&outcome)) {
      largest = std::max(largest, got->object.size());
      received_bytes_ += got->object.size();
      read.change.reply = std::move(*got);
      read.is_done = true;
    } else if (status || error_is_retryable(status.error().code)) {
      status = fail(get_as<ErrorReply>(outcome).error);
    }
  }
  step_size_ =
      std::clamp<std::size_t>(kRoundBytesMax / largest, 1, std::min(step_size_ * 4, count_max_));
  if (received_bytes_ >= kRoundBytesMax) {
    reads_.erase(std::ranges::find(reads_, false, &Read::is_done), reads_.end());
  }
  return status;
}

std::optional<FeedChange> FeedReads::take_change(std::size_t index) {
  Read& read = reads_[index];
  const BytesView object = read.change.reply.object;
  const std::uint64_t digest = feed_digest(digest_of_object(object));
  const FeedMemory::Read found{digest, shown_hash_of(object, digest)};
  const FeedMemory::Read* last = memory_.find(read.name);
  const bool is_known = last != nullptr && last->state == found.state;
  memory_.note(read.name, found);
  if (is_known) return std::nullopt;
  return std::move(read.change);
}

}  // namespace dynakv
