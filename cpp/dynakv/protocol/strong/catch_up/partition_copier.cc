#include "dynakv/protocol/strong/catch_up/partition_copier.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {
namespace {

constexpr TimerId kCopyTimer{TimerKind::partition_copier, 0};
constexpr Duration kCopyTimerInterval = milliseconds(100);
/// A page is requested again after this, doubled each time, and then from the next source.
constexpr Duration kFirstPageTimeout = milliseconds(500);
constexpr Duration kPageTimeoutMax = seconds(8);
constexpr Duration kFullDiskCopyInterval = seconds(1);

}  // namespace

PageMerge merge_page(const Shared& shared, const StrongPage& page) {
  for (const auto& [keyspace, key, object] : page.records) {
    if (shared.view.strong_properties_of(keyspace) == nullptr) return PageMerge::failed;
    if (canary(StrongCanary::old_pages_are_not_fenced)) continue;
    if (!shared.fence.admits({keyspace, key}, object, page.reap_epoch)) return PageMerge::fenced;
  }
  for (const auto& [keyspace, key, object] : page.records) {
    if (!shared.partitions.has_space_for({keyspace, key}, object)) return PageMerge::no_space;
    if (!shared.partitions.merge({keyspace, key}, object)) return PageMerge::failed;
  }
  return PageMerge::merged;
}

void PartitionCopier::follow_losses() {
  if (std::exchange(revision_, shared_.voter.revision()) == shared_.voter.revision()) return;
  for (const auto& [partition, copy] : copies_) {
    shared_.partitions.note_lagging(partition.head(), copy.wanted);
  }
  copies_.clear();
}

void PartitionCopier::handle_new_layout(Now, const LayoutNews& news, Outbox&) {
  const LayoutVersion last = std::exchange(layout_, news.view.version());
  const bool is_only_change =
      to_number(last) + 1 == to_number(layout_) && revision_ + 1 == shared_.voter.revision();
  if (is_only_change && !news.has_new_places && !news.has_new_copies && news.cleared.empty())
    ++revision_;
  if (canary(StrongCanary::copy_outlives_any_layout)) revision_ = shared_.voter.revision();
}

void PartitionCopier::flush(Now now, Outbox& out) {
  follow_losses();
  while (copies_.size() < shared_.options.copy_count && !shared_.partitions.lagging().empty() &&
         now.steady >= not_before_) {
    const auto [partition, wanted] = shared_.partitions.take_lagging();
    if (const auto begun = copies_.find(partition); begun != copies_.end()) {
      begun->second.wanted = std::max(begun->second.wanted, wanted);
      continue;
    }
    if (!shared_.view.strong_properties_of(partition.keyspace)) continue;
    Copy copy{.begun_at = now.steady,
              .wanted = wanted,
              .loss_accepted_at = shared_.voter.loss_accepted_at(partition.keyspace)};
    layout_ = shared_.view.version();
    const Voters voters(shared_.view, partition.keyspace, partition.head().slot());
    for (const Voters::Voter& voter : voters.all()) copy.sources.push_back(voter.node);
    if (std::erase(copy.sources, shared_.identity.id()) == 0) continue;
    // Nearby owners are tried first, and of those the proposer, which is most likely to be whole.
    std::ranges::stable_partition(
        copy.sources, [this](const NodeId& node) { return !shared_.view.is_distant(node); });
    std::ranges::reverse(copy.sources);
    ++copy_count_;
    begin_source(now, copies_.emplace(partition, std::move(copy)).first, out);
  }
  if (copies_.empty() || std::exchange(is_armed_, true)) return;
  out.set_timer(kCopyTimer, now.steady + kCopyTimerInterval);
}

NodeId PartitionCopier::source_since(const PartitionName& partition, Instant time) const {
  const auto at = copies_.find(partition);
  const bool is_long =
      at != copies_.end() && at->second.begun_at <= time && !at->second.from.empty();
  return is_long ? at->second.sources.back() : NodeId{};
}

void PartitionCopier::begin_source(Now now, Copies::iterator at, Outbox& out) {
  auto& [partition, copy] = *at;
  for (; !copy.sources.empty() && !shared_.view.is_usable(copy.sources.back());
       copy.sources.pop_back()) {
    copy.has_heard_all = false;
  }
  if (!copy.sources.empty()) {
    copy.since = shared_.partitions.applied(partition.head());
    copy.from.clear();
    copy.timeout = {kFirstPageTimeout, kPageTimeoutMax};
    return ask(now, at, false, out);
  }
  // No owner has all the effects. If an operator has accepted that, the mixture is the new state.
  const auto stored = shared_.partitions.load_stamps(partition.head());
  if (stored && copy.has_heard_all && layout_of(stored->base) < copy.loss_accepted_at &&
      shared_.voter.is_complete(partition.keyspace, partition.head().slot())) {
    shared_.partitions.prove(partition.head(), stored->base);
  }
  copies_.erase(at);
}

void PartitionCopier::ask(Now now, Copies::iterator at, bool follows_epoch, Outbox& out) {
  auto& [partition, copy] = *at;
  copy.asked = ids_.next(shared_.identity.progress());
  copy.asked_at = now.steady;
  out.send(copy.sources.back(), copy.asked,
           PartitionPageRequest{{partition.keyspace, partition.key, shared_.view.stamp()},
                                copy.since,
                                copy.from,
                                follows_epoch,
                                copy.from.empty() ? 0 : copy.lowest,
                                shared_.partitions.unbroken_run(partition.head())});
}

void PartitionCopier::end_source(Now now, Copies::iterator at, bool has_answered, Outbox& out) {
  const KeyRef head = at->first.head();
  const auto stored = shared_.partitions.load_stamps(head);
  if (has_answered && stored &&
      shared_.partitions.is_whole(head, std::max(stored->base, at->second.wanted))) {
    copies_.erase(at);
    return;
  }
  at->second.has_heard_all = at->second.has_heard_all && has_answered;
  at->second.sources.pop_back();
  begin_source(now, at, out);
}

void PartitionCopier::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  follow_losses();
  const auto at = std::ranges::find_if(copies_, [&](const auto& each) {
    return each.second.asked == message.id && each.second.sources.back() == from;
  });
  if (at == copies_.end()) return;
  const auto* refusal = get_if<ReplicaError>(&message.body);
  if (refusal != nullptr && refusal->error.code == ErrorCode::stale_layout &&
      !at->second.from.empty()) {
    at->second.asked = {};
    return;
  }
  const auto* page = get_if<StrongPage>(&message.body);
  if (page == nullptr || page->marks.size() != 1) return end_source(now, at, false, out);
  handle_page(now, at, *page, out);
}

void PartitionCopier::handle_page(Now now, Copies::iterator at, const StrongPage& page,
                                  Outbox& out) {
  const PageMerge merged = merge_page(shared_, page);
  if (revision_ != shared_.voter.revision()) return;
  if (merged == PageMerge::fenced) return ask(now, at, true, out);
  if (merged == PageMerge::failed) return end_source(now, at, false, out);
  if (merged == PageMerge::no_space) {
    not_before_ = now.steady + kFullDiskCopyInterval;
    shared_.partitions.note_lagging(at->first.head(), at->second.wanted);
    copies_.erase(at);
    return;
  }
  Copy& copy = at->second;
  const KeyRef head = at->first.head();
  const Stamp applied = page.marks.front().applied;
  const bool is_first = copy.from.empty() || canary(StrongCanary::copy_proves_last_page);
  copy.lowest = is_first ? applied : std::min(copy.lowest, applied);
  if (applied != 0 && !shared_.partitions.learn(head, applied)) return;
  if (page.next.empty()) shared_.partitions.prove(head, copy.lowest);
  if (page.next.empty() || shared_.partitions.is_whole(head, copy.lowest)) {
    return end_source(now, at, true, out);
  }
  sometimes(StrongSometimes::partition_copy_had_pages);
  copy.from = page.next;
  copy.asked = {};
  if (!shared_.voter.is_complete(head.bucket, head.slot())) {
    shared_.identity.incomplete().note_progress(now.steady);
    recovered_count_ += page.records.size();
    for (const RecoveryRecord& record : page.records) {
      // Otherwise the copy would never reach the end of a list that grows faster than the limit.
      const bool is_old = decode_stamp(record.object).value_or(0) <= copy.lowest;
      if (is_old) pacer_.note_copied(now.steady, record);
    }
    if (pacer_.next_page_at() > now.steady + kCopyTimerInterval) return;
  }
  ask(now, at, false, out);
}

void PartitionCopier::handle_peer_down(Now, const NodeId& peer, Outbox&) {
  for (auto& [partition, copy] : copies_) {
    if (copy.sources.back() == peer) copy.asked = {};
  }
}

void PartitionCopier::avoid_sick_source(Copy& copy) const {
  const ClusterView& view = shared_.view;
  if (!copy.from.empty() || !view.is_sick(copy.sources.back())) return;
  const auto healthy =
      std::find_if(copy.sources.rbegin(), copy.sources.rend(),
                   [&](const NodeId& node) { return view.is_usable(node) && !view.is_sick(node); });
  if (healthy != copy.sources.rend()) std::swap(*healthy, copy.sources.back());
}

void PartitionCopier::handle_timer(Now now, TimerId, Outbox& out) {
  is_armed_ = false;
  follow_losses();
  for (auto next = copies_.begin(); next != copies_.end();) {
    const auto at = next++;
    Copy& copy = at->second;
    if (copy.asked == RequestId{}) {
      if (pacer_.next_page_at() <= now.steady + kCopyTimerInterval) ask(now, at, false, out);
      continue;
    }
    const bool is_overdue =
        copy.timeout.has_expired(now.steady, copy.asked_at, shared_.view, copy.sources.back());
    if (!shared_.view.is_usable(copy.sources.back()) || (is_overdue && copy.timeout.is_longest())) {
      end_source(now, at, false, out);
    } else if (is_overdue) {
      avoid_sick_source(copy);
      copy.timeout.extend();
      ask(now, at, false, out);
    }
  }
}

}  // namespace dynakv::strong
