#include "dynakv/protocol/strong/catch_up/lag_check.h"

#include <algorithm>
#include <utility>

#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {
namespace {

constexpr Duration kLagQuestionInterval = seconds(1);

}  // namespace

Status LagCheck::start(Now, Outbox&) {
  has_caught_up_ = !shared_.view.has_strong_buckets();
  return {};
}

void LagCheck::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  const ClusterView& view = shared_.view;
  if (!view.has_strong_buckets() || !view.has_member(hello.sender) ||
      !view.has_member(shared_.identity.id())) {
    return;
  }
  ask(now, hello.sender, unanswered_[hello.sender] = ids_.next(shared_.identity.progress()), out);
}

void LagCheck::ask(Now now, const NodeId& member, RequestId id, Outbox& out) {
  out.send(member, id, PartitionPageRequest{{{}, {}, shared_.view.stamp()}});
  arm(now, out);
}

void LagCheck::arm(Now now, Outbox& out) {
  if (std::exchange(is_armed_, true)) return;
  out.set_timer({TimerKind::lag_check, 0}, now.steady + kLagQuestionInterval);
}

void LagCheck::handle_timer(Now now, TimerId, Outbox& out) {
  is_armed_ = false;
  std::erase_if(unanswered_, [this](const auto& each) {
    return !shared_.view.is_up(each.first) || !shared_.view.has_member(each.first);
  });
  for (const auto& [member, id] : unanswered_) ask(now, member, id, out);
}

void LagCheck::handle_message(Now, const NodeId& from, Message&& message, Outbox&) {
  const auto at = unanswered_.find(from);
  if (at == unanswered_.end() || at->second != message.id) return;
  const auto* error = get_if<ReplicaError>(&message.body);
  if (error != nullptr && error->error.code == ErrorCode::stale_layout) return;
  unanswered_.erase(at);
  const auto* page = get_if<StrongPage>(&message.body);
  if (page == nullptr) return;
  for (const AppliedMark& mark : page->marks) {
    const auto parts = parse_object_key(mark.head);
    // An incomplete slot is being copied anyway.
    if (!parts || !shared_.voter.is_complete(parts->bucket, parts->slot)) continue;
    PartitionName partition{Bytes(parts->bucket), Bytes(parts->key)};
    if (shared_.partitions.is_whole(partition.head(), mark.applied)) continue;
    if (shared_.view.strong_properties_of(parts->bucket) == nullptr ||
        Voters(shared_.view, parts->bucket, parts->slot).subset_of(shared_.identity.id()) == 0) {
      continue;
    }
    shared_.partitions.note_lagging(partition.head(), mark.applied);
    if (has_caught_up_) continue;
    Reported& highest = awaited_[std::move(partition)];
    if (mark.applied > highest.applied) highest = {mark.applied, from};
  }
}

void LagCheck::flush(Now now, Outbox& out) {
  if (has_caught_up_) return;
  while (!awaited_.empty() && !copier_.is_behind(awaited_.begin()->first)) {
    const auto& [partition, reported] = *awaited_.begin();
    if (!shared_.partitions.is_whole(partition.head(), reported.applied)) {
      unanswered_.try_emplace(reported.member, ids_.next(shared_.identity.progress()));
      arm(now, out);
    }
    awaited_.erase(awaited_.begin());
  }
  const auto is_usable = [this](const auto& each) { return shared_.view.is_usable(each.first); };
  has_caught_up_ = awaited_.empty() && shared_.identity.is_past_checked() &&
                   std::ranges::none_of(unanswered_, is_usable);
}

}  // namespace dynakv::strong
