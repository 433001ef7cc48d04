#include "dynakv/protocol/strong/replica/partition_store.h"

#include <algorithm>
#include <cstdint>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/strong_sometimes.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {
namespace {

constexpr std::size_t kLaggingCountMax = 4096;
/// Partitions whose effects are held in memory between slices. Others are applied at once.
constexpr std::size_t kUnappliedCountMax = 8;
constexpr std::size_t kAppliedUnitBytes = 1024;
/// Later slices are smaller than the first, which ordinary proposals must fit.
constexpr std::size_t kSlicesPerFirst = 4;

Result<HeadRecord> decode_head_record(BytesView encoded, bool has_items) {
  const auto view = view_head(encoded);
  auto head = view ? decode_head(view->head) : fail(view.error());
  if (!head) return fail(head.error());
  if (has_items) return HeadRecord{view->stamp, std::move(*head), {}};
  auto record = decode_record(encoded);
  if (!record) return fail(record.error());
  return HeadRecord{record->stamp, std::move(*head), std::move(record->value)};
}

std::size_t slice_work(const StrongOptions& options) {
  return 1 + options.applied_work / kSlicesPerFirst;
}

std::size_t first_slice_work(const StrongOptions& options, const Effects& effects) {
  const bool is_ordinary = effects.encoded.size() / 2 <= options.batch_bytes;
  return is_ordinary ? options.applied_work : slice_work(options);
}

Status still_applying() { return fail(ErrorCode::not_ready, "earlier effects are being applied"); }

}  // namespace

PartitionStore::PartitionStore(const Dependencies& dependencies) : uses_(dependencies) {
  uses_.objects.set_strong_merge(
      [this](const KeyRef& key, BytesView encoded) { return merge(key, encoded); });
}

Error PartitionStore::lose(const KeyRef& key, Error error) {
  if (error.code == ErrorCode::corruption) {
    uses_.voter.lose(key.bucket, key.slot());
    uses_.objects.erase(key);
    reaped_head_.reset();
  }
  return error;
}

Result<Bytes> PartitionStore::load(const KeyRef& key) {
  auto encoded = uses_.objects.load_encoded(key);
  if (!encoded) return fail(lose(key, encoded.error()));
  return encoded;
}

Result<HeadRecord> PartitionStore::load_head(const KeyRef& head) {
  ObjectTable::Place place = uses_.objects.find(head);
  const auto encoded = uses_.objects.view(place);
  if (!encoded) return fail(lose(head, encoded.error()));
  auto record = decode_head_record(*encoded, is_item_keyspace(head.bucket));
  if (!record) return fail(lose(head, record.error()));
  return record;
}

Result<HeadView> PartitionStore::view(ObjectTable::Place& place) {
  const auto encoded = uses_.objects.view(place);
  auto head = encoded ? view_head(*encoded) : fail(encoded.error());
  if (!head) return fail(lose(place.key, head.error()));
  return head;
}

Result<HeadStamps> PartitionStore::load_stamps(const KeyRef& head) {
  ObjectTable::Place place = uses_.objects.find(head);
  const auto stored = view(place);
  if (!stored) return fail(stored.error());
  return HeadStamps{stored->stamp, stored->effects.base};
}

void PartitionStore::follow_losses() {
  if (std::exchange(revision_, uses_.voter.revision()) == uses_.voter.revision()) return;
  items_.forget();
  if (!canary(StrongCanary::slices_outlive_loss)) unapplied_.clear();
}

PartitionStore::UnappliedMap::iterator PartitionStore::find_unapplied(const KeyRef& head) {
  follow_losses();
  if (unapplied_.empty()) return unapplied_.end();
  return unapplied_.find({Bytes(head.bucket), Bytes(head.key)});
}

Status PartitionStore::merge_vote(const KeyRef& head, BytesView encoded) {
  if (!is_collection_head(head.bucket, head.key)) return store_if_newer(head, encoded);
  return is_applying(head) ? still_applying() : merge_head(head, encoded, true);
}

Status PartitionStore::merge(const KeyRef& key, BytesView encoded) {
  return is_collection_head(key.bucket, key.key) ? merge_head(key, encoded, false)
                                                 : store_if_newer(key, encoded);
}

namespace {

/// The first read of each key after a layout change rewrites its record, and changes nothing.
bool shows_same(const KeyRef& key, BytesView before, BytesView after) {
  if (is_collection_head(key.bucket, key.key)) {
    const auto one = view_head(before);
    const auto other = view_head(after);
    return one && other && one->effects.id == other->effects.id;
  }
  const auto one = decode_outline(before);
  const auto other = decode_outline(after);
  return one && other && one->has_data == other->has_data &&
         version_in(one->context) == version_in(other->context);
}

}  // namespace

Status PartitionStore::store_if_newer(const KeyRef& key, BytesView encoded) {
  const auto outline = decode_outline(encoded);
  if (!outline) return fail(outline.error());
  if (outline->kind != ObjectKind::strong) {
    return fail(ErrorCode::corruption, "a strong bucket was sent an object of another kind");
  }
  ObjectTable::Place place = uses_.objects.find(key);
  const auto own = uses_.objects.view(place);
  const auto stored = own ? decode_stamp(*own) : Result<Stamp>(fail(own.error()));
  if (!stored) {
    if (lose(key, stored.error()).code != ErrorCode::corruption) return fail(stored.error());
    uses_.objects.save(key, *outline, encoded);
  } else if (stamp_in(outline->context) > *stored) {
    items().note_change(place.store_key, *own, encoded);
    if (uses_.objects.journals() != nullptr && shows_same(key, *own, encoded)) {
      uses_.objects.save_unjournaled(place, *outline, encoded);
    } else {
      uses_.objects.save(place, *outline, encoded);
    }
  }
  return {};
}

Status PartitionStore::merge_head(const KeyRef& key, BytesView encoded, bool may_wait) {
  reaped_head_.reset();
  const auto incoming = view_head(encoded);
  if (!incoming) return fail(incoming.error());
  ObjectTable::Place place = uses_.objects.find(key);
  auto stored = view(place);
  if (!stored && stored.error().code == ErrorCode::corruption) stored = HeadView{};
  if (!stored) return fail(stored.error());
  const bool is_newer = incoming->stamp > stored->stamp;
  const Effects& newer = is_newer ? incoming->effects : stored->effects;
  const Effects& older = is_newer ? stored->effects : incoming->effects;
  bool is_decided = newer.base == older.id && !canary(StrongCanary::replaced_head_is_dropped);
  std::size_t offset = 0;
  if (const auto begun = find_unapplied(key);
      begun != unapplied_.end() && is_newer && newer.id != older.id) {
    if (begun->second.id == older.id) offset = begun->second.offset;
    unapplied_.erase(begun);
    is_decided = is_decided && !canary(StrongCanary::next_head_drops_slices);
  }
  if (is_decided && !uses_.applied.has_effects(key, older.id)) {
    const std::size_t work = may_wait ? first_slice_work(uses_.options, older) : SIZE_MAX;
    Status applied =
        is_newer ? apply_stored(key, {older, offset}, work) : apply(key, {older, 0}, SIZE_MAX);
    if (!applied) return applied;
    if (may_wait && is_applying(key)) return still_applying();
  }
  if (!is_newer) return {};
  // An incomplete slot is being copied anyway.
  if (uses_.voter.is_complete(key.bucket, key.slot()) && !is_whole(key, newer.base)) {
    note_lagging(key);
  }
  return store_if_newer(key, encoded);
}

Status PartitionStore::learn(const KeyRef& head, Stamp decided) {
  if (is_applying(head)) return {};
  ObjectTable::Place place = uses_.objects.find(head);
  const auto stored = view(place);
  if (!stored) return fail(stored.error());
  if (stored->effects.id != decided) return {};
  return apply_stored(head, {stored->effects, 0}, first_slice_work(uses_.options, stored->effects));
}

void PartitionStore::apply_slice() {
  follow_losses();
  if (unapplied_.empty()) return;
  const auto next = unapplied_.upper_bound(last_sliced_);
  auto node = unapplied_.extract(next != unapplied_.end() ? next : unapplied_.begin());
  last_sliced_ = std::move(node.key());
  // After an error the replica is not whole, which the next round notices.
  (void)apply_stored(last_sliced_.head(), std::move(node.mapped()), slice_work(uses_.options));
}

Status PartitionStore::apply_stored(const KeyRef& key, Unapplied effects, std::size_t work) {
  const std::uint64_t before = uses_.store.change_count();
  const std::uint64_t revision = uses_.voter.revision();
  Status applied = apply(key, std::move(effects), work);
  if (applied && revision == uses_.voter.revision())
    redoable_count_ += uses_.store.change_count() - before;
  return applied;
}

bool PartitionStore::is_step_redoable() const {
  return redoable_count_ != 0 &&
         (earlier_change_count_ + redoable_count_ == uses_.store.change_count() ||
          canary(StrongCanary::applying_hides_vote));
}

void PartitionStore::end_step() {
  reaped_head_.reset();
  earlier_change_count_ = uses_.store.change_count();
  redoable_count_ = 0;
}

Status PartitionStore::apply(const KeyRef& key, Unapplied effects, std::size_t work) {
  if (uses_.applied.has_effects(key, effects.id)) return {};
  Bytes item(key.key);
  bool omits_names = false;
  for (ByteReader in(BytesView(effects.encoded).substr(effects.offset)); !in.at_end();) {
    if (work == 0 && unapplied_.size() < kUnappliedCountMax) {
      sometimes(StrongSometimes::effects_had_slices);
      if (canary(StrongCanary::first_slice_counts_as_all)) break;
      effects.offset = effects.encoded.size() - in.left();
      // A record that this slice has found corrupt is one that it has replaced.
      follow_losses();
      unapplied_.emplace(PartitionName{Bytes(key.bucket), Bytes(key.key)}, std::move(effects));
      return {};
    }
    item.resize(key.key.size());
    item.append(in.string());
    const BytesView record = in.string();
    if (!in.ok() || item.size() == key.key.size()) {
      return fail(ErrorCode::corruption, "the effects of a proposal are malformed");
    }
    const KeyRef name(key.bucket, item, {key.token, hash64(item), key.bucket_hash});
    omits_names = canary(StrongCanary::recent_changes_skip_repairs) && load(name) == Bytes(record);
    if (Status stored = store_if_newer(name, record); !stored) return stored;
    work -= std::min(work, 1 + record.size() / kAppliedUnitBytes);
  }
  uses_.applied.note_effects(key, effects.base, effects.id);
  if (omits_names) effects.encoded.clear();
  recent_.add(key, {effects.base, effects.id, effects.item_count, effects.encoded});
  return {};
}

bool PartitionStore::may_reap(const KeyRef& item, Stamp tombstone) {
  if (canary(StrongCanary::reaping_ignores_lag)) return true;
  const Location location = locate_record(item.bucket, item.key);
  const KeyRef head = location.partition.head();
  if (!reaped_head_ || reaped_head_->first != location.partition) {
    reaped_head_ = {location.partition, load_stamps(head).value_or(HeadStamps{})};
  }
  const auto [stamp, base] = reaped_head_->second;
  if (stamp >= tombstone && is_whole(head, base)) return true;
  note_lagging(head);
  return false;
}

void PartitionStore::note_lagging(const KeyRef& head, Stamp wanted) {
  if (lagging_.size() >= kLaggingCountMax) return;
  Stamp& noted = lagging_[{Bytes(head.bucket), Bytes(head.key)}];
  noted = std::max(noted, wanted);
}

std::pair<PartitionName, Stamp> PartitionStore::take_lagging() {
  auto node = lagging_.extract(lagging_.begin());
  return {std::move(node.key()), node.mapped()};
}

}  // namespace dynakv::strong
