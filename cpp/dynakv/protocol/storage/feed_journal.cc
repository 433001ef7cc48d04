#include "dynakv/protocol/storage/feed_journal.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/client/feed_messages.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr std::uint8_t kJournalReplaces = 1;
constexpr std::uint8_t kJournalMustList = 2;
constexpr std::uint64_t kJournalCheckpointBytes = std::uint64_t{1} << 20U;
/// The work of one step.
constexpr ScanLimit kJournalTrimLimit{2048, std::size_t{1} << 20U};
constexpr std::size_t kPageRecordsMax = 1024;

void append_offset(std::uint64_t number, Bytes& out) {
  for (unsigned shift = 64; shift > 0; shift -= 8) {
    out.push_back(static_cast<char>(number >> (shift - 8)));
  }
}

std::uint64_t offset_at(BytesView bytes, std::size_t at) {
  std::uint64_t number = 0;
  for (const char each : bytes.substr(at, 8))
    number = number << 8U | static_cast<unsigned char>(each);
  return number;
}

struct JournalRecord {
  explicit JournalRecord(const ScanResult::Record& stored)
      : end(offset_at(stored.first, kFeedRecordPrefix.size() + 8)) {
    ByteReader in(stored.second);
    time_ms = static_cast<std::int64_t>(in.varint());
    entries = in.raw(in.left());
  }

  std::uint64_t begin() const { return end - entries.size(); }

  std::uint64_t end;
  std::int64_t time_ms;
  BytesView entries;
};

}  // namespace

Bytes feed_record_key(std::uint64_t journal, std::uint64_t end) {
  Bytes key(kFeedRecordPrefix);
  append_offset(journal, key);
  append_offset(end, key);
  return key;
}

std::uint64_t journal_of_record(BytesView key) {
  const bool is_record = key.size() == kFeedRecordPrefix.size() + 16;
  return is_record ? offset_at(key, kFeedRecordPrefix.size()) : 0;
}

FeedJournal::FeedJournal(Store& store, BytesView bucket, const Origin& origin)
    : store_(&store), bucket_(bucket), origin_(origin) {}

Result<std::optional<FeedJournal>> FeedJournal::load(Store& store, BytesView bucket) {
  const auto head = store.get(Space::node_state, Bytes(kFeedHeadPrefix).append(bucket));
  if (!head) return fail(head.error());
  if (!head->has_value()) return std::nullopt;
  ByteReader in(head->value());
  FeedJournal journal(store, bucket, {static_cast<LayoutVersion>(in.varint())});
  journal.origin_.id = in.fixed<std::uint64_t>();
  journal.floor_ = in.varint();
  const std::uint64_t checkpoint = in.varint();
  const auto flags = in.fixed<std::uint8_t>();
  journal.origin_.replaces = (flags & kJournalReplaces) != 0;
  journal.must_list_ = (flags & kJournalMustList) != 0;
  std::vector<SlotRange> ranges(in.count(4));
  for (SlotRange& range : ranges) {
    range.first = in.fixed<std::uint16_t>();
    range.end = in.fixed<std::uint16_t>();
  }
  const auto unlisted = set_of(ranges);
  if (!in.finished() || !unlisted || journal.origin_.id == 0) {
    return fail(ErrorCode::corruption, "the head of a feed's journal is malformed");
  }
  journal.unlisted_ = *unlisted;
  journal.is_head_changed_ = false;
  if (Status found = journal.find_ends(checkpoint); !found) return fail(found.error());
  return journal;
}

Status FeedJournal::find_ends(std::uint64_t checkpoint) {
  checkpoint_ = end_ = std::max(checkpoint, floor_);
  for (bool has_more = true; has_more;) {
    const auto records = records_after(end_, kJournalTrimLimit);
    if (!records) return fail(records.error());
    if (!records->empty()) end_ = JournalRecord(records->back()).end;
    has_more = records->has_more();
  }
  const auto first = records_after(floor_, 1);
  if (first && !first->empty()) oldest_ms_ = JournalRecord(first->front()).time_ms;
  return {};
}

Result<ScanResult> FeedJournal::records_after(std::uint64_t offset, ScanLimit limit) {
  return store_->scan(Space::node_state, feed_record_key(origin_.id, offset + 1),
                      feed_record_key(origin_.id, UINT64_MAX), limit);
}

void FeedJournal::append(const FeedEntry& entry) {
  if (pending_.empty() || pending_.back().size() >= kFeedRecordBytesMax) pending_.emplace_back();
  ByteWriter out(pending_.back());
  write_feed_entry(entry, out);
}

void FeedJournal::end_step(WallTime wall) {
  for (const Bytes& entries : pending_) {
    if (end_ == floor_) oldest_ms_ = wall.milliseconds;
    end_ += entries.size();
    Bytes record;
    record.reserve(entries.size() + 8);
    ByteWriter out(record);
    out.varint(static_cast<std::uint64_t>(std::max<std::int64_t>(wall.milliseconds, 0)));
    out.raw(entries);
    store_->put(Space::node_state, feed_record_key(origin_.id, end_), record);
  }
  pending_.clear();
  if (is_head_changed_ || end_ - checkpoint_ >= kJournalCheckpointBytes) save_head();
}

void FeedJournal::save_head() {
  Bytes head;
  ByteWriter out(head);
  out.varint(to_number(origin_.since));
  out.fixed(origin_.id);
  out.varint(floor_);
  out.varint(checkpoint_ = end_);
  out.fixed(static_cast<std::uint8_t>((origin_.replaces ? kJournalReplaces : 0U) |
                                      (must_list_ ? kJournalMustList : 0U)));
  const std::vector<SlotRange> ranges = ranges_of(unlisted_);
  out.varint(ranges.size());
  for (const SlotRange& range : ranges) {
    out.fixed(range.first);
    out.fixed(range.end);
  }
  store_->put(Space::node_state, Bytes(kFeedHeadPrefix) + bucket_, head);
  is_head_changed_ = false;
}

Bytes FeedJournal::read(std::uint64_t offset, std::size_t bytes_max) {
  Bytes entries;
  if (offset >= end_ || bytes_max == 0) return entries;
  const auto records = records_after(offset, {kPageRecordsMax, bytes_max});
  for (const auto& stored : records ? records->records : std::vector<ScanResult::Record>()) {
    const JournalRecord record(stored);
    const std::uint64_t next = offset + entries.size();
    if (record.entries.size() > record.end || record.begin() > next) break;
    entries.append(record.entries.substr(next - record.begin()));
  }
  if (entries.empty()) {  // a scan cannot tell how far the damage reaches
    floor_ = end_;
    oldest_ms_ = 0;
    is_head_changed_ = true;
  }
  return entries;
}

bool FeedJournal::trim(std::uint64_t bytes_max) {
  if (end_ - floor_ <= bytes_max && erased_until_ >= floor_) return false;
  const auto records = records_after(erased_until_, kJournalTrimLimit);
  is_head_changed_ = true;
  if (!records || records->empty()) {
    erased_until_ = floor_ = end_;
    oldest_ms_ = 0;
    return false;
  }
  for (const auto& stored : *records) {
    const JournalRecord record(stored);
    oldest_ms_ = record.time_ms;
    if (record.end > floor_ && end_ - floor_ <= bytes_max) {
      erased_until_ = floor_;
      return false;
    }
    store_->erase(Space::node_state, stored.first);
    erased_until_ = record.end;
    floor_ = std::max(floor_, record.end);
  }
  return true;
}

void FeedJournal::erase() { store_->erase(Space::node_state, Bytes(kFeedHeadPrefix) + bucket_); }

void FeedJournal::set_unlisted(const SlotSet& slots, bool must_list) {
  must_list = must_list && slots.any();
  is_head_changed_ = is_head_changed_ || slots != unlisted_ || must_list != must_list_;
  unlisted_ = slots;
  must_list_ = must_list;
}

}  // namespace dynakv
