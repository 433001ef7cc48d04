#include "dynakv/node/disk/restore_writes.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/hash.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/protocol/config/options.h"

namespace dynakv {
namespace {

/// Bytes of values in one merge; the rest of the request's limit is left for metadata.
constexpr std::size_t kMergeValueBytesMax = kValueBytesHardMax - (std::size_t{1} << 20);

/// The write ID by which a restore recognises the events of another restore.
std::uint64_t restore_write_id(const Dot& dot) {
  return hash64_of_pair(to_number(dot.actor), dot.counter) | 1U;
}

bool shows_same_values(const std::vector<ShownSibling>& a, const std::vector<ShownSibling>& b) {
  const auto is_same = [](const ShownSibling& one, const ShownSibling& other) {
    const Payload& x = one.sibling->payload;
    const Payload& y = other.sibling->payload;
    return x.expires_at_ms == y.expires_at_ms && x.content_type == y.content_type &&
           x.value == y.value;
  };
  return std::is_permutation(a.begin(), a.end(), b.begin(), b.end(), is_same);
}

Bytes encode_parts(ObjectKind kind, Context context, std::vector<Sibling> siblings) {
  const auto object = Object::from_parts(kind, std::move(context), std::move(siblings));
  DYNAKV_CHECK(object.has_value());
  return object ? encode_object(*object) : Bytes();
}

}  // namespace

ActorId RestoreWrites::actor_of(Slot slot) const {
  return static_cast<ActorId>(std::max<std::uint64_t>(hash64_of_pair(seed_, to_number(slot)), 1));
}

Sibling RestoreWrites::next_event(Slot slot, const Payload& payload) {
  Sibling event{{actor_of(slot), ++counters_[to_number(slot)]}, payload, false};
  event.payload.write_id = restore_write_id(event.dot);
  return event;
}

// The timestamp is the lowest that replaces what was read, so a concurrent write still wins. One
// from a slow clock gets the same timestamp, and wins against the small actor.
Bytes RestoreWrites::register_object(Slot slot, const Payload& payload, const Object& current) {
  std::vector<Sibling> siblings;
  Sibling& event = siblings.emplace_back(next_event(slot, payload));
  event.dot.actor = static_cast<ActorId>((to_number(event.dot.actor) >> 24U) + 1);
  for (const Sibling& replaced : current.siblings()) {
    const HybridTime later = stamp_after(WallTime{}, replaced.payload.written_at);
    event.payload.written_at = std::max(event.payload.written_at, later);
  }
  Context context;
  context.add_isolated(event.dot);
  return encode_parts(ObjectKind::last_write_wins, std::move(context), std::move(siblings));
}

RestorePlan RestoreWrites::plan(Slot slot, const Object& saved, const Object& current,
                                WallTime wall) {
  const std::vector<ShownSibling> wanted = shown_siblings(saved, wall);
  if (wanted.empty()) return {RestoreOutcome::expired, {}, 0};
  if (const auto present = shown_siblings(current, wall); !present.empty()) {
    if (shows_same_values(wanted, present)) return {RestoreOutcome::unchanged, {}, 0};
    if (!overwrite_) return {RestoreOutcome::skipped, {}, 0};
  }
  RestorePlan plan{RestoreOutcome::restored, {}, wanted.size()};
  switch (saved.kind()) {
    case ObjectKind::last_write_wins:
      plan.objects.push_back(register_object(slot, wanted.front().sibling->payload, current));
      return plan;
    case ObjectKind::siblings:
      break;
  }
  for (auto next = wanted.begin(); next != wanted.end();) {
    std::vector<Sibling> siblings;
    Context context = current.context();
    for (std::size_t bytes = 0; next != wanted.end(); ++next) {
      bytes += next->sibling->payload.value.size();
      if (!siblings.empty() && bytes > kMergeValueBytesMax) break;
      const Dot dot = siblings.emplace_back(next_event(slot, next->sibling->payload)).dot;
      // A later object must not cover the siblings of an earlier one.
      if (plan.objects.empty()) {
        context.advance(dot);
      } else {
        context.add_isolated(dot);
      }
    }
    plan.objects.push_back(encode_parts(saved.kind(), std::move(context), std::move(siblings)));
  }
  return plan;
}

std::optional<Bytes> RestoreWrites::retraction(Slot slot, std::size_t sibling_count,
                                               const Object& current, WallTime wall) const {
  const ActorId actor = actor_of(slot);
  Context own;
  std::size_t own_count = 0;
  bool has_winner = false;
  for (const Sibling& sibling : current.siblings()) {
    if (sibling.dot.actor == actor) {
      own.advance(sibling.dot);
      ++own_count;
    } else if (is_visible(sibling, wall)) {
      // Of two concurrent restores, exactly one must keep its values.
      const bool is_restored = sibling.payload.write_id == restore_write_id(sibling.dot);
      has_winner = has_winner || !is_restored || sibling.dot.actor > actor;
    }
  }
  // A writer that replaced some of the siblings has seen the restore, and chose to keep the rest.
  if (!has_winner || own_count != sibling_count) return std::nullopt;
  return encode_parts(ObjectKind::siblings, std::move(own), {});
}

}  // namespace dynakv
