#include "dynakv/protocol/client/feed/feed_reader.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/layout/feeds.h"
#include "dynakv/protocol/config/feed_canary.h"
#include "dynakv/protocol/messages/client/error_reply.h"

namespace dynakv {
namespace {

constexpr Duration kOutagePause = milliseconds(200);
constexpr Duration kLayoutPause = milliseconds(20);
/// No notice says that a member has recovered.
constexpr Duration kRecoveryPause = seconds(1);
constexpr int kPassesForgiving = 2;
/// The pages of a round have about this size together.
constexpr std::size_t kRoundPageBytes = std::size_t{192} << 10U;

/// The advice in the error of a get, such as a smaller quorum, is not for a feed.
Error as_feed_error(Error error) {
  if (error.code == ErrorCode::quorum_unavailable || error.code == ErrorCode::quorum_timeout) {
    error.message =
        "a feed reads each key from a majority of its owners, and too few have answered";
  }
  return error;
}

}  // namespace

FeedReader::FeedReader(FeedTerms terms, std::optional<FeedCursor> cursor)
    : terms_(std::move(terms)),
      cursor_(std::move(cursor)),
      reads_(terms_.round_keys, terms_.remembered_keys) {
  if (cursor_) reported_ = {encode_cursor(*cursor_), false};
}

Result<FeedStep> FeedReader::next(Instant now, const Layout& layout) {
  while (ready_.empty()) {
    if (!unsent_.empty()) return window_of(unsent_);
    if (failure_ && (failure_->code != ErrorCode::cursor_expired || !terms_.restarts)) {
      return fail(*failure_);
    }
    if (std::exchange(failure_, std::nullopt)) cursor_.reset();
    if (Status followed = follow(now, layout); !followed) {
      failure_ = std::move(followed.error());
    } else if (phase_ == Phase::before_pages) {
      ask_for_pages(now);
      if (unsent_.empty()) take(now, {});
    } else if (auto gets = reads_.requests(terms_.bucket, read_options()); !gets.empty()) {
      phase_ = Phase::gets;
      return window_of(gets);
    } else {
      starts_by_ ? end_start(now) : end_round(now);
    }
  }
  FeedStep step = std::move(ready_.front());
  if (!std::holds_alternative<FeedEnd>(step)) ready_.pop_front();
  if (std::holds_alternative<FeedPause>(step)) {
    // A wait uses up notices, also within a round. Only a later page shows their entries.
    for (auto& [id, member] : members_) {
      if (!member.is_missing()) member.forget_page();
    }
  }
  return step;
}

void FeedReader::begin(Instant now, const Layout& layout) {
  cursor_ = FeedCursor::at_start(layout, terms_.bucket, terms_.existing);
  members_.clear();
  scan_.reset();
  reads_ = FeedReads(terms_.round_keys, terms_.remembered_keys);
  phase_ = Phase::before_pages;
  starts_by_ = now + terms_.timeout;
}

Status FeedReader::follow(Instant now, const Layout& layout) {
  if (cursor_ && cursor_->cluster == layout.cluster && layout.version < cursor_->layout) {
    // The cursor comes from a client that knew more. A page has this one fetch the layout.
    if (!members_.empty()) return {};
    for (const Member& member : layout.members) members_.try_emplace(member.id);
    return {};
  }
  properties_ = layout.properties_of(terms_.bucket);
  if (!cursor_ || (starts_by_ && cursor_->layout != layout.version)) {
    if (!properties_.has_feed()) return fail(no_feed_error(terms_.bucket));
    begin(now, layout);
  }
  const bool is_new_layout = cursor_->cluster == layout.cluster && cursor_->layout < layout.version;
  if (is_new_layout) cursor_->follow(layout);
  if (Status valid = cursor_->check(layout); !valid) return valid;
  if (!scan_ || is_new_layout) {
    std::erase_if(members_, [&](const auto& each) { return layout.find(each.first) == nullptr; });
    for (const Member& member : layout.members) {
      members_[member.id].forget_page();
      members_[member.id].begin_pass();
    }
    pass_count_ = 0;
  }
  if (!scan_) scan_.emplace(terms_.bucket, properties_, cursor_->scan);
  return {};
}

OperationOptions FeedReader::read_options() const {
  const bool asks_one = canary(FeedCanary::feed_reads_one_owner);
  const bool repairs = !asks_one && !canary(FeedCanary::feed_reads_do_not_repair);
  return {.quorum = asks_one ? QuorumSize::count(1) : QuorumSize::majority(),
          .timeout = terms_.timeout,
          .mode = QuorumMode::strict,
          .read_repair = repairs ? ReadRepair::blocking : ReadRepair::off};
}

std::vector<AnyOperation> FeedReader::window_of(std::vector<AnyOperation>& requests) const {
  const auto end =
      requests.begin() + static_cast<std::ptrdiff_t>(std::min(requests.size(), terms_.window));
  std::vector<AnyOperation> window(std::make_move_iterator(requests.begin()),
                                   std::make_move_iterator(end));
  requests.erase(requests.begin(), end);
  return window;
}

void FeedReader::ask_for_pages(Instant now) {
  asked_.clear();
  const std::size_t page_bytes =
      std::min(kRoundPageBytes, std::size_t{terms_.round_keys} * 192) / members_.size() + 1;
  for (const auto& [id, member] : members_) {
    const auto position = cursor_->positions.find(id);
    const bool has_position = position != cursor_->positions.end();
    if (starts_by_ ? has_position : !member.is_due(now)) continue;
    FeedRequest request{.member = id, .bucket = terms_.bucket, .layout = cursor_->layout};
    if (has_position) {
      request.journal = position->second.journal;
      request.offset = position->second.offset;
    }
    request.bytes_max = starts_by_ || !scan_ ? 0 : static_cast<std::uint32_t>(page_bytes);
    asked_.push_back(id);
    unsent_.emplace_back(StatusOperation{.node = id,
                                         .options = {.timeout = member.patience(was_idle_)},
                                         .feed = std::move(request)});
  }
  if (scan_ && !starts_by_) {
    std::ranges::move(scan_->requests(read_options()), std::back_inserter(unsent_));
  }
  phase_ = Phase::pages;
}

void FeedReader::take(Instant now, std::vector<Reply> replies) {
  if (phase_ == Phase::gets) {
    phase_ = Phase::before_gets;
    if (Status read = reads_.take(replies); !read) note_outage(now, as_feed_error(read.error()));
    return;
  }
  std::ranges::move(replies, std::back_inserter(pages_));
  if (unsent_.empty()) take_pages(now, std::exchange(pages_, {}));
}

void FeedReader::take_pages(Instant now, std::vector<Reply> replies) {
  phase_ = Phase::before_gets;
  is_behind_ = false;
  for (std::size_t i = 0; i < asked_.size() && !failure_; ++i) {
    if (Status taken = take_page(now, asked_[i], replies[i]); !taken) failure_ = taken.error();
  }
  if (failure_ || starts_by_) return;
  if (!scan_) {
    phase_ = Phase::before_pages;
    // A cluster that was restored from snapshots may never reach that layout.
    if (!is_behind_ && missing_count() == 0)
      failure_ = cursor_expired("the cluster has gone back to an earlier state");
    return note_outage(
        now, {ErrorCode::no_nodes_available, "the client lacks the layout of the cursor"});
  }
  if (Status scanned = scan_->take(std::span(replies).subspan(asked_.size())); !scanned) {
    note_outage(now, as_feed_error(scanned.error()));
    is_behind_ = true;
  }
  scan_counts_ = reads_.choose(members_, scan_->found());
}

Status FeedReader::take_page(Instant now, const NodeId& id, Reply& reply) {
  FollowedMember& member = members_.at(id);
  if (const auto* failed = get_if<ErrorReply>(&reply.outcome)) {
    const ErrorCode code = failed->error.code;
    if (code == ErrorCode::auth || code == ErrorCode::closed) return fail(failed->error);
    member.note_failure(now, code);
    return {};
  }
  auto& page = get_as<FeedPage>(reply.outcome);
  if (!scan_ || page.layout > cursor_->layout) {
    is_behind_ = is_behind_ || page.layout >= cursor_->layout;
    return {};
  }
  if (page.layout < cursor_->layout) {
    member.note_failure(now, ErrorCode::stale_layout);
    return {};
  }
  const bool skips =
      (canary(FeedCanary::new_member_begins_at_end) && !cursor_->positions.contains(id)) ||
      (canary(FeedCanary::scan_precedes_positions) &&
       cursor_->scan.stage != ScanPosition::Stage::done);
  if (starts_by_ || skips) {
    cursor_->positions[id] = {.journal = page.journal, .offset = page.end};
    page.entries.clear();
  }
  const auto known = cursor_->positions.find(id);
  if (known == cursor_->positions.end() || known->second.journal != page.journal) {
    pass_count_ = 0;
    for (auto& [other, each] : members_) each.begin_pass();
  }
  return member.take(page, cursor_->position_in(id, page.journal, page.replaces));
}

void FeedReader::note_outage(Instant now, Error error) {
  if (!outage_since_) outage_since_ = now;
  if (failure_) return;
  if (!error_is_retryable(error.code) ||
      (!terms_.follows && now - *outage_since_ >= terms_.timeout)) {
    failure_ = std::move(error);
    return;
  }
  ready_.emplace_back(FeedPause{.time = kOutagePause, .outage = std::move(error)});
}

void FeedReader::end_start(Instant now) {
  phase_ = Phase::before_pages;
  // A member without a position is read from its start, which repeats keys or has a gap.
  const bool awaits_member = std::ranges::any_of(members_, [this](const auto& each) {
    return !cursor_->positions.contains(each.first) &&
           (each.second.is_slow() || !each.second.is_missing());
  });
  if (awaits_member && now < *starts_by_) {
    ready_.emplace_back(FeedPause{.time = kLayoutPause});
  } else if (cursor_->positions.empty()) {
    note_outage(now, {ErrorCode::no_nodes_available, "no member has answered for its journal"});
  } else {
    starts_by_.reset();
    outage_since_.reset();
    for (auto& [id, member] : members_) member.begin_pass();
    reported_.reset();
    add_batch({}, false);
    std::get<FeedBatch>(ready_.back()).is_reset = !canary(FeedCanary::first_batch_has_no_reset);
  }
}

bool FeedReader::is_read(const NodeId& id, const FollowedMember& member) const {
  const auto position = cursor_->positions.find(id);
  return position != cursor_->positions.end() && member.is_read(position->second);
}

std::size_t FeedReader::missing_count() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(members_, [](const auto& each) { return each.second.is_missing(); }));
}

void FeedReader::end_round(Instant now) {
  phase_ = Phase::before_pages;
  for (auto& [id, member] : members_) member.reopen_after(reads_.size());
  std::vector<FeedChange> changes;
  auto scan_count = scan_counts_.begin();
  for (std::size_t delivered = 0;;) {
    for (std::size_t bytes = 0; delivered < reads_.size() && changes.size() < terms_.limit &&
                                bytes < kFeedBatchBytesMax / 2;
         ++delivered) {
      if (auto change = reads_.take_change(delivered)) {
        bytes += changes.emplace_back(std::move(*change)).reply.object.size();
      }
    }
    for (auto& [id, position] : cursor_->positions) members_.at(id).advance(delivered, position);
    for (; scan_count != scan_counts_.end() && *scan_count <= delivered; ++scan_count) {
      cursor_->scan = std::move(scan_->found().front().after);
      scan_->found().pop_front();
    }
    if (delivered == reads_.size()) break;
    add_batch(std::exchange(changes, {}), false);
  }
  scan_counts_.clear();
  was_idle_ = reads_.size() == 0;
  count_pass();

  const bool is_all_read = cursor_->scan.stage == ScanPosition::Stage::done && !is_behind_ &&
                           std::ranges::all_of(members_, [this](const auto& each) {
                             return each.second.is_missing() || is_read(each.first, each.second);
                           });
  const std::size_t missing = missing_count();
  const bool awaits_pass =
      cursor_->lost > 0 && missing == 0 &&
      std::ranges::none_of(members_, [](const auto& each) { return each.second.is_recovering(); });
  const bool has_quorum = missing + cursor_->loss_count() < losses_expiring(properties_);
  const bool is_caught_up = is_all_read && has_quorum && !awaits_pass;
  add_batch(std::move(changes), is_caught_up);
  if (!is_behind_ && (!is_all_read || has_quorum)) outage_since_.reset();
  if (is_caught_up && !terms_.follows) {
    ready_.emplace_back(FeedEnd{});
  } else if (is_all_read && !has_quorum) {
    note_outage(now, {ErrorCode::quorum_unavailable,
                      "too few members answer for their journals, so changes may be missing"});
  } else if (is_behind_) {
    ready_.emplace_back(FeedPause{.time = kLayoutPause});
  } else if (is_caught_up) {
    const bool polls = missing > 0 || cursor_->lost > 0;
    ready_.emplace_back(FeedPause{.time = polls ? kRecoveryPause : Duration{}});
  }
}

void FeedReader::count_pass() {
  const bool is_passed =
      cursor_->scan.stage == ScanPosition::Stage::done &&
      std::ranges::all_of(members_, [this](const auto& each) {
        const auto position = cursor_->positions.find(each.first);
        return position != cursor_->positions.end() && each.second.has_passed(position->second);
      });
  if (!is_passed) return;
  for (auto& [id, member] : members_) member.begin_pass();
  pass_count_ = std::min(pass_count_ + 1, kPassesForgiving);
  if (pass_count_ == kPassesForgiving || canary(FeedCanary::one_pass_forgives))
    cursor_->forget_losses();
}

void FeedReader::add_batch(std::vector<FeedChange> changes, bool is_caught_up) {
  std::pair report(encode_cursor(*cursor_), is_caught_up);
  if (changes.empty() && report == reported_) return;
  FeedBatch batch{
      .changes = std::move(changes), .cursor = report.first, .is_caught_up = is_caught_up};
  for (const auto& [id, member] : members_) {
    if (member.is_missing()) batch.missing.push_back(id);
  }
  for (const auto& [id, position] : cursor_->positions) {
    if (position.has_gap) batch.gaps.push_back(id);
  }
  reported_ = std::move(report);
  ready_.emplace_back(std::move(batch));
}

}  // namespace dynakv
