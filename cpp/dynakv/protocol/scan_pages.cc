// The other half of a ScanCoordinator: what one owner has.
#include <algorithm>
#include <optional>
#include <utility>

#include "dynakv/domain/merkle_tree.h"
#include "dynakv/domain/object_format.h"
#include "dynakv/domain/reader_view.h"
#include "dynakv/protocol/scan_coordinator.h"
#include "dynakv/protocol/store_keys.h"
#include "dynakv/protocol/store_scan.h"

namespace dynakv {
namespace {

/// Slots that the store reads ahead for one page. Most pages go no further.
constexpr std::uint32_t kSlotsReadAheadMax = 64;

/// Where the bucket's objects begin in the slot.
Bytes begin_of_bucket(BytesView bucket, std::uint32_t slot) {
  return object_place(bucket, range_of(static_cast<Slot>(slot)).first());
}

/// Errors: corruption.
Result<bool> shows_value(BytesView encoded, WallTime wall) {
  const auto outline = decode_outline(encoded);
  if (!outline) return fail(outline.error());
  if (outline->has_lasting || !outline->has_lifetime) return outline->has_lasting;
  const auto object = decode_object(encoded);
  if (!object) return fail(object.error());
  return std::any_of(object->siblings().begin(), object->siblings().end(),
                     [wall](const Sibling& sibling) { return is_visible(sibling, wall); });
}

/// Walks over the store from place to place, and collects names.
class Lister {
 public:
  Lister(Store& store, const ReplicaScan& request, const ScanOptions& options, WallTime wall)
      : store_(store),
        question_(request.question),
        slot_end_(request.slot_end),
        wall_(wall),
        place_(request.question.from),
        limit_(std::min<std::size_t>(question_.count_max, options.record_count),
               options.page_bytes),
        steps_left_(options.step_count) {}

  bool is_done() const {
    return limit_.is_reached() || steps_left_ == 0 || slot_of_place(place_) >= slot_end_;
  }
  /// Looks at the records of one slot, or passes over slots without any. Errors: corruption in the
  /// slot damaged(), behind which the next step begins; storage.
  Status step() {
    --steps_left_;
    looked_at_ = slot_of_place(place_);
    const Status listed = question_.bucket.empty() ? list_bucket() : list_keys();
    if (!listed) place_ = begin_of_slot(looked_at_ + 1);
    return listed;
  }
  std::uint32_t damaged() const { return looked_at_; }

  ReplicaScanPage take() { return {std::move(names_), std::move(place_), {}}; }

 private:
  Status list_keys() {
    const std::uint32_t slot = looked_at_;
    const Bytes first = std::max(place_, begin_of_bucket(question_.bucket, slot));
    const Bytes last = end_of_bucket(question_.bucket, static_cast<Slot>(slot));
    if (first >= last) return pass_over(slot + 1);
    const auto records = store_.scan(Space::objects, first, last, limit_);
    if (!records) return fail(records.error());
    if (records->empty()) return pass_over(slot + 1);
    for (const auto& record : *records) {
      const auto shown = look_at(record);
      if (!shown) return fail(shown.error());
      limit_.take(record);
      if (shown->is_shown && shown->parts.key.starts_with(question_.prefix)) {
        names_.push_back({Bytes(shown->parts.key)});
      }
    }
    place_ = limit_.is_reached() ? records->back().first + '\0' : begin_of_slot(slot + 1);
    return {};
  }

  Status list_bucket() {
    const auto next = next_record();
    if (!next) return fail(next.error());
    if (next->empty()) return {};
    const auto shown = look_at(next->front());
    if (!shown) return fail(shown.error());
    const BytesView name = shown->parts.bucket;
    const bool is_wanted = name.starts_with(question_.prefix);
    const bool is_known = std::any_of(names_.begin(), names_.end(),
                                      [name](const ListedName& each) { return each.name == name; });
    if (is_wanted && !is_known && shown->is_shown) names_.push_back({Bytes(name)});
    // Behind a deleted key, the bucket may have another one.
    const bool is_told = !is_wanted || is_known || shown->is_shown;
    place_ = is_told ? end_of_bucket(name, shown->parts.slot) : next->front().first + '\0';
    return {};
  }

  /// To the next slot that has any objects.
  Status pass_over(std::uint32_t slot) {
    place_ = begin_of_slot(slot);
    if (slot >= slot_end_) return {};
    const auto next = next_record();
    if (!next) return fail(next.error());
    if (!next->empty()) place_ = begin_of_slot(slot_of_place(next->front().first));
    return {};
  }

  /// The first record from `place_` on. None: `place_` is behind what was found empty. Errors:
  /// corruption of that record, in the slot damaged(), which may lie far behind this page.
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
    if (!parts) return fail(ErrorCode::corruption, "a record of an object has a malformed key");
    const auto is_shown = shows_value(record.second, wall_);
    if (!is_shown) return fail(is_shown.error());
    return Shown{*parts, *is_shown};
  }

  Store& store_;
  const ScanQuestion& question_;
  const std::uint32_t slot_end_;
  const WallTime wall_;
  Bytes place_;
  /// The slot of what was looked at last.
  std::uint32_t looked_at_ = 0;
  ScanLimit limit_;
  std::size_t steps_left_;
  std::vector<ListedName> names_;
};

}  // namespace

void ScanCoordinator::handle_message(Now now, const Origin& from, const ReplicaScan& request,
                                     Outbox& out) {
  auto page = make_page(now, request);
  if (!page) return out.answer(from, ReplicaError{page.error()});
  out.answer(from, std::move(*page));
}

Result<ReplicaScanPage> ScanCoordinator::make_page(Now now, const ReplicaScan& request) {
  const std::uint32_t first = slot_of_place(request.question.from);
  if (request.question.from.empty() || first >= request.slot_end || request.slot_end > kSlotCount) {
    return fail(ErrorCode::invalid_argument, "there are no such slots to scan");
  }
  Lister lister(store_, request, options_, now.wall);
  SlotSet incomplete;
  while (!lister.is_done()) {
    const Status listed = lister.step();
    if (listed) continue;
    if (store_.condition() == StoreCondition::failed) return fail(listed.error());
    objects_.note_damage(static_cast<Slot>(lister.damaged()));
    incomplete.set(lister.damaged());
  }
  ReplicaScanPage page = lister.take();
  if (!identity_.all_copies_count()) {
    const std::uint32_t last = std::min(slot_of_place(page.next), request.slot_end - 1u);
    for (std::uint32_t slot = first; slot <= last; ++slot) {
      if (!identity_.copy_counts(static_cast<Slot>(slot))) incomplete.set(slot);
    }
  }
  page.incomplete = ranges_of(incomplete, first);
  return page;
}

std::optional<ReadAhead> ScanCoordinator::reads_of(const Message& message) const {
  const auto* asked = std::get_if<ScanRequest>(&message.body);
  const auto* passed_on = std::get_if<ReplicaScan>(&message.body);
  if (asked == nullptr && passed_on == nullptr) return std::nullopt;
  const ScanQuestion& question = asked != nullptr ? asked->question : passed_on->question;
  if (question.bucket.empty() || question.bucket.size() > kBucketNameBytesMax) return std::nullopt;
  const std::uint32_t first = question.from.empty() ? 0 : slot_of_place(question.from);
  const std::size_t count = std::min<std::size_t>(question.count_max, options_.record_count);
  ReadAhead reads{{}, {count, options_.page_bytes}};
  for (std::uint32_t slot = first;
       slot < std::min<std::size_t>(first + kSlotsReadAheadMax, kSlotCount); ++slot) {
    const Bytes begin = std::max(question.from, begin_of_bucket(question.bucket, slot));
    Bytes end = end_of_bucket(question.bucket, static_cast<Slot>(slot));
    if (begin < end) reads.ranges.push_back({begin, std::move(end)});
  }
  return reads;
}

}  // namespace dynakv
