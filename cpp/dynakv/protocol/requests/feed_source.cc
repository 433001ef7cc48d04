#include "dynakv/protocol/requests/feed_source.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/layout/feeds.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr TimerId kTrimTimer{TimerKind::feed_trimming};
/// A journal may exceed its size by the entries of this time.
constexpr Duration kTrimDelay = milliseconds(250);
constexpr ScanLimit kGarbageLimit{2048, std::size_t{1} << 20U};

}  // namespace

void FeedSource::handle_message(Now, const NodeId& from, Message&& message, Outbox& out) {
  const auto* request = get_if<FeedRequest>(&message.body);
  if (request == nullptr) return;
  auto page = page_for(*request);
  if (!page) return out.answer({from, message.id}, refused(page.error()));
  ++page_count_;
  // Steps that can be redone are not synced otherwise. A node that never waits for syncs replaces
  // its journals after a loss of power.
  if (needs_.effects_wait_for_sync) out.sync();
  out.answer({from, message.id}, std::move(*page));
}

Result<FeedPage> FeedSource::page_for(const FeedRequest& request) const {
  if (const Status open = needs_.admission.check_open(); !open) return fail(open.error());
  if (!needs_.identity.is_past_checked() || request.member != needs_.identity.id()) {
    return fail(ErrorCode::not_ready, "this node is verifying its state after a restart");
  }
  FeedPage page{.layout = needs_.view.version()};
  if (request.layout != page.layout) return page;
  FeedJournals::Feed* feed = needs_.journals.find(request.bucket);
  if (feed == nullptr) return fail(no_feed_error(request.bucket));
  FeedJournal& journal = feed->journal;
  page.journal = journal.origin().id;
  const std::uint64_t offset = request.journal == page.journal ? request.offset : 0;
  if (offset >= journal.floor()) {
    page.entries =
        journal.read(offset, std::min<std::size_t>(request.bytes_max, kFeedRecordBytesMax));
  }
  page.floor = journal.floor();
  page.end = journal.end();
  page.replaces = journal.origin().replaces;
  page.is_recovering = needs_.identity.is_recovering();
  page.owns_nothing = feed->read.none() && feed->other.none();
  return page;
}

void FeedSource::arm(Now now, Outbox& out) {
  if (needs_.journals.take_garbage()) garbage_from_ = kFeedRecordPrefix;
  if (is_armed_) return;
  is_armed_ = !garbage_from_.empty() ||
              std::ranges::any_of(needs_.journals.feeds(), [this](const auto& each) {
                const FeedJournal& journal = each.second.journal;
                return journal.end() - journal.floor() >
                       needs_.view.layout().properties_of(each.first).feed_bytes;
              });
  if (is_armed_) out.set_timer(kTrimTimer, now.steady + kTrimDelay);
}

void FeedSource::handle_timer(Now now, TimerId, Outbox& out) {
  is_armed_ = std::ranges::any_of(needs_.journals.feeds(),
                                  [this](auto& each) {
                                    return each.second.journal.trim(
                                        needs_.view.layout().properties_of(each.first).feed_bytes);
                                  }) ||
              erase_garbage();
  if (is_armed_) out.set_timer(kTrimTimer, now.steady + milliseconds(1));
}

bool FeedSource::erase_garbage() {
  if (garbage_from_.empty()) return false;
  const auto records = needs_.store.scan(Space::node_state, std::exchange(garbage_from_, {}),
                                         end_of_prefix(kFeedRecordPrefix), kGarbageLimit);
  if (!records) return false;
  for (const auto& [key, value] : *records) {
    const std::uint64_t id = journal_of_record(key);
    const auto is_its = [id](const auto& each) { return each.second.journal.origin().id == id; };
    if (std::ranges::any_of(needs_.journals.feeds(), is_its)) {
      garbage_from_ = feed_record_key(id, UINT64_MAX);
      return true;
    }
    needs_.store.erase(Space::node_state, key);
  }
  if (records->has_more()) garbage_from_ = records->next();
  return records->has_more();
}

void FeedSource::add_to(Counters& counters) const {
  counters["feed_pages"] += page_count_;
  std::uint64_t& unlisted = counters["feed_slots_unlisted"];
  for (const auto& [bucket, feed] : needs_.journals.feeds()) {
    unlisted += feed.journal.unlisted().count();
  }
}

}  // namespace dynakv
