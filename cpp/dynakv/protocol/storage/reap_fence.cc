#include "dynakv/protocol/storage/reap_fence.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/strong/head.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/context_scope.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Keys of rounds that are remembered: some 3 MB. What is older than their rounds is refused.
constexpr std::size_t kKeyCountMax = 65536;
/// Cells that are used; when there are more, the keys of a slot share its first one. A context
/// takes some 100 bytes.
constexpr std::size_t kCellCountMax = 65536;
/// Records that forgotten_in() returns singly; further ones are merged per slot.
constexpr std::size_t kCellsListedMax = 4096;
constexpr int kCellBits = 16;

/// Actors are those of a slot, so contexts of one slot stay short when they are joined.
std::uint32_t first_cell_of(const KeyRef& key) {
  return static_cast<std::uint32_t>(to_number(key.slot())) << kCellBits;
}
std::uint32_t first_cell_of(std::uint32_t cell) { return cell >> kCellBits << kCellBits; }
std::uint32_t cell_of(const KeyRef& key) {
  return first_cell_of(key) + static_cast<std::uint16_t>(context_scope(key));
}

}  // namespace

Bytes forgotten_key(const KeyRef& key) { return numbered_key(kForgottenPrefix, cell_of(key)); }

Status ReapFence::load() {
  const auto record = store_.get(Space::node_state, kReapKey);
  if (!record) return fail(record.error());
  if (record->has_value()) {
    ByteReader in(**record);
    view_.set_reap_epoch(in.fixed<std::uint64_t>());
    sealed_ = in.fixed<std::uint64_t>();
    if (!in.finished()) return fail(ErrorCode::corruption, "the reap epoch record is malformed");
  }
  unknown_until_ = epoch();
  auto cells = store_.scan(Space::node_state, kForgottenPrefix, end_of_prefix(kForgottenPrefix),
                           kCellCountMax + kSlotCount);
  if (!cells) return fail(cells.error());
  for (const auto& [key, value] : *cells) {
    const auto cell = number_behind(kForgottenPrefix, key);
    ByteReader in(value);
    Context context = decode_context(in);
    if (!cell || !in.finished()) {
      return fail(ErrorCode::corruption, "the record of reaped tombstones is malformed");
    }
    forgotten_[*cell] = std::move(context);
    cells_.insert(*cell);
  }
  return {};
}

void ReapFence::save() {
  Bytes record;
  ByteWriter out(record);
  out.fixed(epoch());
  out.fixed(sealed_);
  store_.put(Space::node_state, kReapKey, record);
}

void ReapFence::set_epoch(std::uint64_t epoch) {
  view_.set_reap_epoch(epoch);
  save();
}

void ReapFence::follow(std::uint64_t epoch) {
  if (epoch > this->epoch()) set_epoch(epoch);
}

void ReapFence::confirm(const NodeId& leader, std::uint64_t round, KeySet keys) {
  DYNAKV_CHECK(round > epoch());
  key_count_ += keys.size();
  rounds_.push_back({leader, round, std::move(keys)});
  while (key_count_ > kKeyCountMax && rounds_.size() > 1) {
    key_count_ -= rounds_.front().keys.size();
    unknown_until_ = rounds_.front().number;
    rounds_.pop_front();
  }
  set_epoch(round);
}

const KeySet* ReapFence::confirmed(const NodeId& leader, std::uint64_t round) const {
  const auto at = std::find_if(rounds_.begin(), rounds_.end(), [&](const Round& known) {
    return known.leader == leader && known.number == round;
  });
  return at == rounds_.end() ? nullptr : &at->keys;
}

void ReapFence::seal(std::uint64_t round) {
  sealed_ = std::max(sealed_, round);
  save();
}

bool ReapFence::is_reaped_since(const KeyRef& key, std::uint64_t epoch) const {
  return epoch < unknown_until_ ||
         std::any_of(rounds_.begin(), rounds_.end(), [&](const Round& round) {
           return round.number > epoch && round.keys.contains(context_scope(key));
         });
}

bool ReapFence::admits_older(const KeyRef& key, BytesView object, std::uint64_t epoch) const {
  if (canary(Canary::reaped_keys_not_fenced)) return true;
  bool is_reaped = is_reaped_since(key, epoch);
  if (!is_reaped && view_.strong_properties_of(key.bucket) != nullptr &&
      is_collection_head(key.bucket, key.key) && !canary(Canary::reaped_effects_not_fenced)) {
    is_reaped = std::ranges::any_of(strong::effect_names(object), [&](const Bytes& name) {
      const Bytes item = Bytes(key.key) + name;
      return is_reaped_since({key.bucket, item}, epoch);
    });
  }
  sometimes(Sometimes::object_refused_by_fence, is_reaped);
  return !is_reaped;
}

void ReapFence::note_forgotten(const KeyRef& key, const Context& context) {
  note_forgotten({cell_of(key), context});
}

void ReapFence::note_forgotten(ForgottenCell record) {
  // These records are permanent, and sessions do not compare markers.
  record.context.drop_markers();
  std::uint32_t cell = record.cell;
  if (cell >> kCellBits >= kSlotCount) return;
  if (forgotten_.size() >= kCellCountMax && !forgotten_.contains(cell)) cell = first_cell_of(cell);
  Context& known = forgotten_[cell];
  cells_.insert(cell);
  if (known.descends(record.context)) return;
  known.join(record.context);
  Bytes encoded;
  ByteWriter out(encoded);
  encode_context(known, out);
  store_.put(Space::node_state, numbered_key(kForgottenPrefix, cell), encoded);
}

std::vector<ForgottenCell> ReapFence::forgotten_in(const std::vector<SlotRange>& slots) const {
  std::vector<ForgottenCell> records;
  if (canary(Canary::reaped_keys_do_not_move)) return records;
  for (const auto& [first, end] : slots) {
    const auto last = cells_.lower_bound(std::uint32_t{end} << kCellBits);
    for (auto at = cells_.lower_bound(std::uint32_t{first} << kCellBits); at != last; ++at) {
      const std::uint32_t cell = records.size() < kCellsListedMax ? *at : first_cell_of(*at);
      if (records.empty() || records.back().cell != cell) records.push_back({cell, {}});
      records.back().context.join(forgotten_.at(*at));
    }
  }
  return records;
}

Context ReapFence::forgotten(const KeyRef& key) const {
  Context context;
  if (forgotten_.empty()) return context;
  for (const std::uint32_t cell : {first_cell_of(key), cell_of(key)}) {
    const auto at = forgotten_.find(cell);
    if (at != forgotten_.end()) context.join(at->second);
  }
  return context;
}

}  // namespace dynakv
