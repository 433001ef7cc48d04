#include "dynakv/protocol/repair/bucket_eraser.h"

#include <algorithm>
#include <functional>
#include <set>

#include "dynakv/protocol/strong/replica/applied_table.h"

namespace dynakv {
namespace {

constexpr TimerId kErasureTimer{TimerKind::bucket_erasure, 0};
constexpr std::size_t kErasureStepBytes = 4u << 20;
constexpr Duration kDamageRetryInterval = seconds(30);
/// Each slot that is rebuilt alone takes a step, so for more of them one full pass is faster.
constexpr std::size_t kSlotsRebuiltMax = 128;

}  // namespace

ClearingStore::Callbacks BucketEraser::callbacks(Store* disk, HintTable* hints) {
  const auto hint_owners = [hints] {
    std::vector<NodeId> owners;
    owners.reserve(hints->totals().size());
    for (const auto& [owner, totals] : hints->totals()) owners.push_back(owner);
    return owners;
  };
  const auto erased = [disk, hints](Space space, const ScanLimit::Record& record) {
    BytesView object = record.second;
    if (space == Space::hints) {
      hints->note_erased(record);
      object = object_of_hint(record.second).value_or(BytesView());
    }
    const auto parts = parse_stored_key(space, record.first);
    if (parts && is_collection_head(parts->bucket, parts->key)) {
      strong::AppliedTable::forget_cleared(*disk, record.first, object);
    }
  };
  return {hint_owners, erased};
}

Status BucketEraser::start(Now now, Outbox& out) {
  if (!store_.pending().empty()) out.set_timer(kErasureTimer, now.steady + options_.interval);
  return {};
}

void BucketEraser::apply(Now now, const LayoutNews& news, Outbox& out) {
  if (news.cleared.empty()) return;
  SlotSet with_objects;
  std::set<Bytes, std::less<>> not_empty;
  for (const Bytes& bucket : news.cleared) {
    const SlotSet slots = objects_.census().slots_of(bucket);
    with_objects |= slots;
    if (slots.any()) not_empty.insert(bucket);
    store_.clear(bucket, news.view.version(), slots | hints_.slots_of(bucket));
  }
  if (!not_empty.empty()) objects_.forget(not_empty);  // it goes through the caches
  rebuild_trees(with_objects);
  out.sync();
  erase_next(now, out);
}

void BucketEraser::rebuild_trees(const SlotSet& slots) {
  if (slots.count() > kSlotsRebuiltMax) return trees_.read_all_anew();
  for (std::uint32_t slot = next_slot(slots, 0); slot < kSlotCount;
       slot = next_slot(slots, slot + 1)) {
    trees_.read_anew(static_cast<Slot>(slot));
  }
}

void BucketEraser::handle_timer(Now now, TimerId, Outbox& out) {
  if (!store_.has_scheduled()) store_.retry_damaged();
  erase_next(now, out);
}

void BucketEraser::erase_next(Now now, Outbox& out) {
  store_.erase_some({options_.record_count, kErasureStepBytes});
  const auto is_unfinished = [](const auto& clear) { return clear.second.hidden.any(); };
  if (std::ranges::none_of(store_.pending(), is_unfinished)) return;
  const Duration interval = store_.has_scheduled() ? options_.interval : kDamageRetryInterval;
  out.set_timer(kErasureTimer, now.steady + interval);
}

void BucketEraser::add_to(BucketReport& report, BytesView bucket) const {
  SlotSet scheduled;
  SlotSet unerasable;
  for (const Bytes& keyspace : {Bytes(bucket), item_keyspace_of(bucket)}) {
    const auto clear = store_.pending().find(keyspace);
    if (clear == store_.pending().end()) continue;
    scheduled |= clear->second.scheduled;
    unerasable |= clear->second.hidden & ~clear->second.scheduled;
  }
  report.slots_to_erase = static_cast<std::uint16_t>(scheduled.count());
  report.slots_unerasable = static_cast<std::uint16_t>(unerasable.count());
}

void BucketEraser::add_to(Counters& counters) const {
  std::uint64_t& slots = counters["slots_to_erase"];
  for (const auto& [bucket, clear] : store_.pending()) slots += clear.hidden.count();
}

}  // namespace dynakv
