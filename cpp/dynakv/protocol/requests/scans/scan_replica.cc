#include "dynakv/protocol/requests/scans/scan_replica.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <map>
#include <vector>
#include "dynakv/domain/bucket/bucket.h"
#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/reader_view.h"
#include "dynakv/domain/strong/head.h"
#include "dynakv/protocol/storage/incomplete_slots.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/storage/store_scan.h"

namespace dynakv {
namespace {

/// A bucket that is alone in the store fills a page with five scans.
constexpr std::size_t kStrideGrowth = 8;
constexpr std::size_t kStrideMax = 512;

/// Where the bucket's objects begin in the slot.
Bytes begin_of_bucket(BytesView bucket, std::uint32_t slot) {
  return object_place(bucket, range_of(static_cast<Slot>(slot)).first());
}

/// The slots that a scan must read. It is a copy, because read-ahead uses it on another thread.
class WantedSlots {
 public:
  WantedSlots(const BucketCensus& census, const ScanQuestion& question)
      : uncounted_(census.uncounted()) {
    const BucketCensus::Buckets& all = census.buckets();
    const bool is_one = !question.bucket.empty();
    auto at = all.lower_bound(is_one ? question.bucket : question.prefix);
    for (; at != all.end(); ++at) {
      if (is_one ? at->first != question.bucket : !at->first.starts_with(question.prefix)) break;
      // The head of a strong collection is no key, but may hold its only items.
      if (at->second.counts.keys == 0 && !is_item_keyspace(at->first)) continue;
      if (buckets_.size() == kBucketsMax) {
        buckets_.clear();
        uncounted_.set();
        break;
      }
      buckets_.emplace(at->first, at->second.slots);
    }
  }

  /// The first one from this number on; kSlotCount if there is none.
  std::uint32_t next(std::uint32_t from) const {
    std::uint32_t slot = next_slot(uncounted_, from);
    for (const auto& [name, slots] : buckets_) {
      const auto at = std::lower_bound(slots.begin(), slots.end(), from);
      if (at != slots.end()) slot = std::min<std::uint32_t>(slot, *at);
    }
    return slot;
  }
  bool is_counted(std::uint32_t slot) const { return !uncounted_[slot]; }
  /// The list of buckets needs nothing more of this one.
  void note_listed(BytesView bucket) { buckets_.erase(Bytes(bucket)); }

 private:
  /// More buckets than this fill a page before any slot could be skipped.
  static constexpr std::size_t kBucketsMax = 256;

  SlotSet uncounted_;
  std::map<Bytes, std::vector<std::uint16_t>> buckets_;
};

/// Whether the objects of other buckets outweigh those of this one.
bool is_outweighed(const BucketCensus& census, BytesView bucket) {
  const auto own = census.buckets().find(bucket);
  return own == census.buckets().end() || 2 * own->second.counts.bytes < census.total().bytes;
}

/// What a Lister works on.
struct ScanTask {
  ScanTask(const ReplicaScan& scan, const BucketCensus& census)
      : request(scan),
        wanted(census, scan.question),
        is_among_others(is_outweighed(census, scan.question.bucket)) {}

  ReplicaScan request;
  WantedSlots wanted;
  bool is_among_others;
};

/// See ReplicaScanPage::marks.
std::uint64_t mark_of(BytesView encoded, WallTime wall) {
  const auto outline = decode_outline(encoded);
  if (!outline || outline->kind == ObjectKind::strong || outline->has_stubs ||
      (outline->has_lifetime && outline->first_expiry_ms <= wall.milliseconds)) {
    return 0;
  }
  const bool is_plain = outline->kind == ObjectKind::crdt
                            ? outline->has_data && !outline->has_malformed_entry
                            : outline->dots.size() == 1;
  return is_plain ? digest_of_object(encoded).low | 1U : 0;
}

/// Collects names while a cursor advances through the store. The cursor never moves back, because
/// records that were read ahead are returned only once.
class Lister {
 public:
  Lister(Scanner& store, ScanTask task, const ScanOptions& options, WallTime wall)
      : store_(store),
        question_(std::move(task.request.question)),
        slot_end_(task.request.slot_end),
        wanted_(std::move(task.wanted)),
        wall_(wall),
        place_(question_.from),
        limit_(std::min<std::size_t>(question_.count_max, options.record_count),
               options.page_bytes),
        steps_left_(options.step_count),
        has_met_other_buckets_(task.is_among_others) {
    skip_unwanted();
  }

  void cache_in(ObjectTable& objects) { cache_ = &objects; }

  bool is_done() const {
    return limit_.is_reached() || steps_left_ == 0 || slot_of_place(place_) >= slot_end_;
  }
  /// Lists the next records. Errors: corruption in the slot damaged(), which the next step skips;
  /// storage.
  Status step() {
    --steps_left_;
    damaged_nearby_.reset();
    looked_at_ = slot_of_place(place_);
    Status listed = question_.bucket.empty() ? list_bucket() : list_keys();
    if (!listed) place_ = begin_of_slot(looked_at_ + 1);
    skip_unwanted();
    return listed;
  }
  std::uint32_t damaged() const { return looked_at_; }
  /// A slot in which the last step found corruption that may belong to another bucket.
  std::optional<std::uint32_t> damaged_nearby() const { return damaged_nearby_; }

  ReplicaScanPage take() { return {std::move(names_), std::move(place_), {}, std::move(marks_)}; }

 private:
  void skip_unwanted() {
    const std::uint32_t slot = slot_of_place(place_);
    if (slot >= slot_end_) return;
    const std::uint32_t wanted = std::min(wanted_.next(slot), slot_end_);
    if (wanted != slot) place_ = begin_of_slot(wanted);
  }

  Status list_keys() {
    if (stride_ > 1) return list_across_slots();
    const std::uint32_t slot = looked_at_;
    const Bytes first = std::max(place_, begin_of_bucket(question_.bucket, slot));
    const Bytes last = end_of_bucket(question_.bucket, static_cast<Slot>(slot));
    bool has_keys = false;
    if (first < last) {
      const auto records = store_.scan(Space::objects, first, last, limit_);
      if (!records) return fail(records.error());
      for (const auto& record : *records) {
        if (Status listed = list_key(record); !listed) return listed;
      }
      has_keys = !records->empty();
      place_ = records->has_more() ? records->next() : last;
      if (records->has_more()) return {};
    }
    if (limit_.is_reached()) return {};
    if (!has_met_other_buckets_) return list_across_slots();
    // Other buckets' objects may be large, so read them only to skip empty slots.
    place_ = begin_of_slot(slot + 1);
    return has_keys || wanted_.is_counted(slot) || is_done() ? Status{} : list_across_slots();
  }

  /// Reads the next records of any bucket. The batch grows until another bucket appears.
  Status list_across_slots() {
    auto page = scan_round_damage(store_, {.first = place_, .slot_end = slot_end_},
                                  limit_.at_most(stride_));
    if (!page) return fail(page.error());
    if (page->has_damage) damaged_nearby_ = slot_of_place(page->next) - 1;
    for (const auto& record : page->records) {
      const auto parts = parse_object_key(record.first);
      if (!parts || parts->bucket != question_.bucket) {
        has_met_other_buckets_ = true;
        limit_.take_bytes_of(record);
      } else if (Status listed = list_key(record); !listed) {
        return listed;
      }
    }
    if (page->has_damage) {
      // The corrupt record may be in another bucket. The next step reads only this bucket there.
      has_met_other_buckets_ = true;
      place_ = std::max(place_, begin_of_slot(*damaged_nearby_));
    } else {
      place_ = std::move(page->next);
    }
    stride_ = has_met_other_buckets_ ? 1 : std::min(stride_ * kStrideGrowth, kStrideMax);
    return {};
  }

  Status list_key(const ScanLimit::Record& record) {
    const auto shown = look_at(record);
    if (!shown) return fail(shown.error());
    limit_.take(record);
    const bool is_head = is_collection_head(shown->parts.bucket, shown->parts.key);
    if ((shown->is_shown || is_head) && shown->parts.key.starts_with(question_.prefix)) {
      names_.push_back({Bytes(shown->parts.key)});
      if (question_.omits_plain) marks_.push_back(is_head ? 0 : mark_of(record.second, wall_));
      if (cache_ != nullptr && !is_head)
        cache_->note_scanned({question_.bucket, shown->parts.key}, record.second);
    }
    return {};
  }

  Status list_bucket() {
    const auto next = next_record();
    if (!next) return fail(next.error());
    if (next->empty()) return {};
    const auto shown = look_at(next->front());
    if (!shown) return fail(shown.error());
    limit_.take_bytes_of(next->front());
    const BytesView keyspace = shown->parts.bucket;
    const BytesView name = bucket_of_keyspace(keyspace);
    const bool is_wanted = name.starts_with(question_.prefix);
    const bool is_known = std::any_of(names_.begin(), names_.end(),
                                      [name](const ListedName& each) { return each.name == name; });
    if (is_wanted && !is_known && shown->is_shown) {
      names_.push_back({Bytes(name)});
      wanted_.note_listed(name);
      wanted_.note_listed(item_keyspace_of(name));
    }
    // A live key of the bucket may follow a deleted one.
    const bool is_told = !is_wanted || is_known || shown->is_shown;
    place_ = is_told ? end_of_bucket(keyspace, shown->parts.slot) : next->front().first + '\0';
    return {};
  }

  /// The first record from `place_` on. If there is none, `place_` skips the empty range. Errors:
  /// corruption of that record, in the slot damaged(), which may lie far beyond this page.
  Result<std::vector<ScanLimit::Record>> next_record() {
    auto found = scan_round_damage(store_, {.first = place_, .slot_end = slot_end_}, 1);
    if (!found) return fail(found.error());
    if (!found->records.empty()) return std::move(found->records);
    place_ = std::move(found->next);
    if (!found->has_damage) return std::vector<ScanLimit::Record>();
    looked_at_ = slot_of_place(place_) - 1;
    return fail(ErrorCode::corruption, "a record cannot be read");
  }

  struct Shown {
    ObjectKeyParts parts;
    bool is_shown = false;
  };
  Result<Shown> look_at(const ScanLimit::Record& record) {
    looked_at_ = slot_of_place(record.first);
    const auto parts = parse_object_key(record.first);
    if (!parts) return fail(ErrorCode::corruption, "an object record has a malformed key");
    const auto is_shown = shows_value(record.second, wall_);
    if (!is_shown) return fail(is_shown.error());
    if (!*is_shown && is_collection_head(parts->bucket, parts->key)) {
      // Its items may be acknowledged although no running owner has applied them.
      const auto effects = strong::view_head(record.second).value_or(strong::HeadView{}).effects;
      return Shown{*parts, effects.id != 0 && effects.item_count > 0};
    }
    return Shown{*parts, *is_shown};
  }

  Scanner& store_;
  /// Receives the listed objects; may be null.
  ObjectTable* cache_ = nullptr;
  const ScanQuestion question_;
  const std::uint32_t slot_end_;
  WantedSlots wanted_;
  const WallTime wall_;
  Bytes place_;
  /// The slot of the last record examined.
  std::uint32_t looked_at_ = 0;
  std::optional<std::uint32_t> damaged_nearby_;
  ScanLimit limit_;
  std::size_t steps_left_;
  /// How many records list_across_slots() asks for.
  std::size_t stride_ = 1;
  bool has_met_other_buckets_;
  std::vector<ListedName> names_;
  std::vector<std::uint64_t> marks_;
};

bool has_slots(const ReplicaScan& request) {
  const Bytes& from = request.question.from;
  return !from.empty() && slot_of_place(from) < request.slot_end && request.slot_end <= kSlotCount;
}

}  // namespace

Result<bool> shows_value(BytesView encoded, WallTime wall) {
  const auto outline = decode_outline(encoded);
  if (!outline) return fail(outline.error());
  if (outline->has_lasting || !outline->has_lifetime) return outline->has_lasting;
  auto object = decode_object(encoded);
  if (!object) return fail(object.error());
  object->expire(wall);
  return object->live_count() > 0;
}

Result<ReplicaScanPage> ScanReplica::make_page(Now now, const ReplicaScan& request) {
  if (request.question.is_query()) return entries_.make_page(request.question);
  const std::uint32_t first = slot_of_place(request.question.from);
  if (!has_slots(request)) {
    return fail(ErrorCode::invalid_argument, "invalid slot range for a scan");
  }
  Lister lister(store_, {request, objects_.census()}, options_, now.wall);
  if (request.question.precedes_gets) lister.cache_in(objects_);
  SlotSet incomplete;
  while (!lister.is_done()) {
    const Status listed = lister.step();
    if (const auto slot = lister.damaged_nearby()) objects_.note_damage(static_cast<Slot>(*slot));
    if (listed) continue;
    if (store_.condition() == StoreCondition::failed) return fail(listed.error());
    objects_.note_damage(static_cast<Slot>(lister.damaged()));
    incomplete.set(lister.damaged());
  }
  ReplicaScanPage page = lister.take();
  if (!identity_.all_copies_count()) {
    const std::uint32_t last = std::min(slot_of_place(page.next), request.slot_end - 1u);
    for (std::uint32_t slot = first; slot <= last; ++slot) {
      if (!identity_.copy_counts(request.question.bucket, static_cast<Slot>(slot))) {
        incomplete.set(slot);
      }
    }
  }
  page.incomplete = ranges_of(incomplete, first);
  return page;
}

std::optional<std::uint64_t> ScanReplica::record_count(BytesView keyspace) const {
  const BucketCensus& census = objects_.census();
  if (!census.live_records()) return std::nullopt;
  const auto at = census.buckets().find(keyspace);
  return at == census.buckets().end() ? 0 : at->second.counts.keys + at->second.counts.tombstones;
}

std::optional<ReadAhead> ScanReplica::reads_of(Now now, const Message& message) const {
  const auto* asked = get_if<ScanRequest>(&message.body);
  const auto* passed_on = get_if<ReplicaScan>(&message.body);
  if (asked == nullptr && passed_on == nullptr) return std::nullopt;
  // The coordinator has not yet chosen the end of its own page.
  ReplicaScan request =
      passed_on != nullptr ? *passed_on : ReplicaScan{{}, asked->question, kSlotCount};
  if (request.question.is_query()) return entries_.reads_of(request.question);
  if (request.question.from.empty()) request.question.from = begin_of_slot(0);
  if (!has_slots(request) || request.question.bucket.size() > kKeyspaceBytesMax) {
    return std::nullopt;
  }
  ScanTask task{request, objects_.census()};
  return ReadAhead{[task = std::move(task), options = options_, now](Scanner& store) {
    Lister lister(store, task, options, now.wall);
    while (!lister.is_done()) {
      if (!lister.step()) return;
    }
  }};
}

}  // namespace dynakv
