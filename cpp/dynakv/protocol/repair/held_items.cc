#include "dynakv/protocol/repair/held_items.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "dynakv/domain/strong/record.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// A page of the changes since this stamp holds only the source's mark.
constexpr strong::Stamp kLatestStamp = std::numeric_limits<std::int64_t>::max();

}  // namespace

void HeldItems::note_single(const KeyRef& key, BytesView object, RequestIds& ids, Outbox& out) {
  if (!is_item_keyspace(key.bucket) || uses_.view.strong_properties_of(key.bucket) == nullptr)
    return;
  const auto [partition, name] = strong::locate_record(key.bucket, key.key);
  const auto stamp = strong::decode_stamp(object);
  if (name.empty() || !stamp) return;
  if (Bytes head = object_key(partition.head()); head != state_.head) {
    state_ = {std::move(head), uses_.voter.loss_accepted_at(key.bucket), uses_.options.window};
  }
  if (++state_.single_count < state_.asks_at_count) return;
  state_.asks_at_count *= 2;
  const Route route = uses_.view.route_to(partition.head(), QuorumMode::strict);
  const QuorumGroups groups = route.write_groups(route.bucket.w, uses_.identity.id());
  const RequestId id = ids.next(uses_.identity.progress());
  state_.question = Question{id, *stamp, kLatestStamp, Replication(false, groups)};
  for (const auto& [owner, in] : groups.members()) {
    if (!uses_.view.is_usable(owner)) continue;
    out.send(owner, id, PartitionPageRequest{route.envelope(partition.head()), kLatestStamp});
  }
}

void HeldItems::handle_reply(const Origin& from, const StrongPage& page) {
  if (!state_.question || state_.question->id != from.request || page.marks.size() != 1) return;
  Question& question = *state_.question;
  const strong::Stamp applied = page.marks.front().applied;
  if (applied < question.wanted) return;
  question.lowest = std::min(question.lowest, applied);
  question.holders.add_held(from.node);
  if (question.holders.state() != QuorumState::met) return;
  state_.held = question.lowest;
  state_.question.reset();
}

bool HeldItems::contains(BytesView store_key, BytesView object) const {
  if (!is_within(store_key)) return false;
  const auto stamp = strong::decode_stamp(object);
  const bool is_held =
      stamp && *stamp <= state_.held && strong::layout_of(*stamp) >= state_.loss_accepted_at;
  sometimes(StrongSometimes::moved_items_were_held, is_held);
  return is_held;
}

}  // namespace dynakv
