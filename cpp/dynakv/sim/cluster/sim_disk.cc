#include "dynakv/sim/cluster/sim_disk.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/domain/object/object_kinds.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/sim_sometimes.h"

namespace dynakv {
namespace {

bool is_same_scan(const ScanResult& a, const ScanResult& b) {
  return a.records == b.records && a.has_more() == b.has_more();
}

tl::unexpected<Error> failed_before() {
  return fail(ErrorCode::storage, "the simulated disk has already failed");
}

tl::unexpected<Error> call_failed() {
  return fail(ErrorCode::storage, "injected failure of the simulated disk");
}

constexpr std::size_t kEverything = std::size_t{1} << 30;
/// The model neither flushes nor compacts, so its demand is fixed.
constexpr SpaceDemand kModelDemand{
    .margin_bytes = 1U << 20, .compaction_bytes = 1U << 20, .slack_bytes = std::uint64_t{1} << 40};

/// Equal, but for objects in `but`.
bool are_equal(const MemoryStore& a, const MemoryStore& b, const std::set<Bytes>& but) {
  // The counters change with each step, so this tells most pairs apart at once.
  if (a.written(Space::node_state) != b.written(Space::node_state)) return false;
  if (a.written(Space::hints) != b.written(Space::hints)) return false;
  if (but.empty()) return a.written(Space::objects) == b.written(Space::objects);
  MemoryStore::Records left = a.written(Space::objects);
  MemoryStore::Records right = b.written(Space::objects);
  for (const Bytes& key : but) {
    left.erase(key);
    right.erase(key);
  }
  return left == right;
}

}  // namespace

Result<std::optional<Bytes>> SimDisk::get(Space space, BytesView key) {
  if (call_fails()) return call_failed();
  auto expected = written_.get(space, key);
  if (opened_ != nullptr) {
    auto found = opened_->get(space, key);
    const bool is_right = found ? *found == *expected : has_damaged_files_;
    if (!is_right) note_broken("answered a read wrongly: " + printable(key));
    // A damaged block also hides that a key was never written.
    if (!found && space == Space::objects) damaged_.insert(Bytes(key));
    return found;
  }
  if (space == Space::objects && !damaged_.empty() && is_damaged(key)) {
    meet_damage(key);
    return fail(ErrorCode::corruption, "the simulated record is corrupt");
  }
  return expected;
}

SpaceBudget SimDisk::budget() const {
  const SpaceBudget levels(0, 0, kModelDemand);
  const std::uint64_t used = written_.object_bytes() + written_.hint_bytes();
  const std::uint64_t free = [&] {
    switch (fill_) {
      case DiskFill::none:
        break;
      case DiskFill::to_reserve:
        return levels.reserve_bytes() - 1;
      case DiskFill::to_compaction:
        return levels.floor_bytes() + kModelDemand.compaction_bytes;
      case DiskFill::to_floor:
        return levels.floor_bytes();
    }
    return levels.reserve_bytes() - 1 + (capacity_ ? *capacity_ - used : kModelDemand.slack_bytes);
  }();
  return {free, 0, kModelDemand};
}

// Operations that remove entries may bring others, and a strong quorum may need a full owner.
void SimDisk::check_reserve(BytesView key, BytesView object) {
  const Object after = decode_object(object).value_or(Object());
  if (traits_of(after.kind()).has_entries || !key_beyond_capacity_.empty()) return;
  const Bytes stored = written_.get(Space::objects, key).value().value_or(Bytes());
  const Object before = decode_object(stored).value_or(Object());
  for (const Sibling& sibling : after.siblings()) {
    if (sibling.deleted || std::ranges::count(before.siblings(), sibling.dot, &Sibling::dot) != 0) {
      continue;
    }
    key_beyond_capacity_ = key;
  }
}

void SimDisk::put(Space space, BytesView key, BytesView value) {
  // A real store notices a full disk only after some writes.
  if (space == Space::objects && !store_ && is_at_reserve()) check_reserve(key, value);
  written_.put(space, key, value);
  if (opened_ != nullptr) opened_->put(space, key, value);
  if (space == Space::objects && !damaged_.empty()) mend(key);
}

void SimDisk::erase(Space space, BytesView key) {
  written_.erase(space, key);
  if (opened_ != nullptr) opened_->erase(space, key);
  if (space == Space::objects && !damaged_.empty()) mend(key);
}

void SimDisk::mend(BytesView key) {
  damaged_.erase(Bytes(key));
  met_damage_.erase(Bytes(key));
}

Result<ScanResult> SimDisk::scan(Space space, BytesView first, BytesView last, ScanLimit limit) {
  if (call_fails()) return call_failed();
  if (space != Space::node_state) limit = limit.at_most(scan_count_max);
  auto records = written_.scan(space, first, last, limit);
  if (opened_ != nullptr) {
    auto found = opened_->scan(space, first, last, limit);
    const bool is_right = found ? is_same_scan(*found, *records) : has_damaged_files_;
    if (!is_right) note_broken("scanned wrongly from " + printable(first));
    return found;
  }
  if (space != Space::objects) return records;
  return unless_damaged(std::move(records));
}

Result<ScanResult> SimDisk::scan_backward(BytesView first, BytesView last, ScanLimit limit) {
  if (call_fails()) return call_failed();
  limit = limit.at_most(scan_count_max);
  auto records = written_.scan_backward(first, last, limit);
  if (opened_ == nullptr) return unless_damaged(std::move(records));
  auto found = opened_->scan_backward(first, last, limit);
  const bool is_right = found ? is_same_scan(*found, *records) : has_damaged_files_;
  if (!is_right) note_broken("scanned wrongly back from " + printable(last));
  return found;
}

SimDisk::Scanned SimDisk::unless_damaged(Scanned records) {
  if (damaged_.empty() || !records) return records;
  for (const auto& [key, value] : *records) {
    if (!is_damaged(key)) continue;
    meet_damage(key);
    return fail(ErrorCode::corruption, "a simulated record is corrupt");
  }
  return records;
}

bool SimDisk::read_ahead(ReadAhead wish) {
  // What a real store has cached must not change the run.
  const bool is_interactive = wish.is_interactive;
  if (opened_ != nullptr) return opened_->read_ahead(std::move(wish)) || is_interactive;
  has_reads_ = true;
  return true;
}

bool SimDisk::has_reads() const { return opened_ != nullptr ? opened_->has_reads() : has_reads_; }

void SimDisk::finish_reads() {
  if (opened_ != nullptr) opened_->finish_reads();
  has_reads_ = false;
}

bool SimDisk::is_slow(BytesView object_key) {
  return opened_ != nullptr ? opened_->is_slow(object_key) : ++asked_count_ % 8 == 0;
}

std::size_t SimDisk::fetch(std::span<const Bytes> object_keys) {
  return opened_ != nullptr ? opened_->fetch(object_keys) : 0;
}

StoreCondition SimDisk::condition() const {
  if (has_failed_) return StoreCondition::failed;
  if (opened_ != nullptr) return opened_->condition();
  return is_at_reserve() || writes_stopped_ ? StoreCondition::disk_full : StoreCondition::healthy;
}

SpareSpace SimDisk::spare_space() const {
  if (opened_ != nullptr) return opened_->spare_space();
  SpareSpace spare = budget().spare_space();
  // The model's reserve is larger than any capacity, so a quarter of the capacity stands for it.
  const std::uint64_t percent =
      capacity_ ? budget().headroom_bytes() * 400 / (*capacity_ + 1) : 100;
  spare.headroom_percent =
      is_at_reserve() ? 0 : static_cast<std::uint32_t>(std::min<std::uint64_t>(percent, 100));
  return spare;
}

void SimDisk::advance(Instant now) {
  if (opened_ != nullptr) store_->advance(now);
}

void SimDisk::note_live_bytes(const LiveBytes& live) {
  if (opened_ != nullptr) opened_->note_live_bytes(live);
}

Status SimDisk::write_step() {
  if (has_failed_) return failed_before();
  if (!has_pending()) return {};
  if (call_fails()) {
    has_failed_ = true;
    return call_failed();
  }
  if (Status found = take_room(); !found) return found;
  if (opened_ != nullptr) {
    const Status written = opened_->write_step();
    // Also after a failure: what runs in the background must not race with the end of the process.
    store_->rest();
    if (!written) {
      if (room_was_limited_ && written.error().code == ErrorCode::disk_full) return written;
      sometimes(SimSometimes::ended_without_room, room_was_limited_);
      has_failed_ = true;
      has_lost_nothing_ = room_was_limited_;
      const bool has_reason = has_damaged_files_ || room_was_limited_;
      if (!has_reason) note_broken("failed without a fault: " + written.error().message);
      return written;
    }
  }
  DYNAKV_CHECK(done_ == unsynced_.size());
  unsynced_.push_back(written_.write_undoable_step());
  ++done_;
  ++written_steps_;
  if (capacity_) set_fill(fill_);
  return {};
}

Status SimDisk::take_room() {
  if (!room_ || store_) return {};
  const std::size_t bytes = written_.pending_bytes();
  if (!writes_stopped_ && bytes <= *room_) {
    *room_ -= bytes;
    return {};
  }
  writes_stopped_ = true;
  if (no_room_ == NoRoom::step_waits) {
    return fail(ErrorCode::disk_full,
                "the simulated disk is full; the write batch remains pending");
  }
  sometimes(SimSometimes::ended_without_room);
  has_failed_ = has_lost_nothing_ = true;
  return fail(ErrorCode::storage, "the simulated disk has no space for the WAL");
}

Status SimDisk::sync() { return finish_sync(written_steps_); }

Status SimDisk::finish_sync(std::uint64_t steps) {
  if (has_failed_) return failed_before();
  bool must_fail = fail_next_sync_ || call_fails();
  if (opened_ != nullptr) {
    if (must_fail) store_->fail_next_sync();
    const Status synced = opened_->sync();
    const bool may_fail = must_fail || has_damaged_files_ || room_was_limited_;
    const bool is_right = synced ? !must_fail : may_fail;
    if (!is_right) note_broken("misreported a sync");
    pages_may_be_lost_ = pages_may_be_lost_ || must_fail;
    must_fail = must_fail || !synced;
    store_->rest();
  }
  if (must_fail) {
    sometimes(SimSometimes::sync_failed);
    has_failed_ = true;
    return fail(ErrorCode::storage, "the simulated sync failed; its pages are lost");
  }
  sometimes(SimSometimes::sync_covered_steps, steps >= synced_steps_ + 3);
  for (; synced_steps_ < steps; ++synced_steps_) {
    unsynced_.pop_front();
    --done_;
  }
  return {};
}

void SimDisk::roll_back(std::size_t kept) {
  for (; done_ > kept; --done_) written_.exchange(unsynced_[done_ - 1]);
}

std::set<Bytes> SimDisk::known_damage() const {
  std::set<Bytes> keys;
  for (const auto& [key, met_in] : met_damage_) keys.insert(key);
  return keys;
}

void SimDisk::forget_damage_met_after(std::uint64_t step) {
  std::erase_if(met_damage_, [step](const auto& met) { return met.second > step; });
}

void SimDisk::drop_pending() {
  written_.drop_pending();
  forget_damage_met_after(written_steps_);
  const bool lost_nothing = std::exchange(has_lost_nothing_, false);
  const bool has_failed = std::exchange(has_failed_, false) && !lost_nothing;
  fail_next_sync_ = fail_next_sync_ && !has_failed;
  room_was_limited_ = room_.has_value();
  if (store_) {
    opened_ = nullptr;
    store_->end_process();
    tail_may_be_cut_ = tail_may_be_cut_ || has_failed;
    if (tail_may_be_cut_) roll_back(0);
  } else if (has_failed) {
    // The pages of the failed sync were clean but lost: the process's end makes it visible.
    roll_back(0);
    forget_damage_met_after(synced_steps_);
    forget_unsynced();
  }
}

void SimDisk::lose_power(Random& random) {
  drop_pending();
  fail_next_sync_ = false;
  if (store_) {
    tail_was_torn_ = store_->lose_power() || tail_was_torn_;
    tail_may_be_cut_ = true;
    return roll_back(0);
  }
  const std::uint64_t kept = random.below(unsynced_.size() + 1);
  sometimes(SimSometimes::torn_tail_dropped, kept < unsynced_.size());
  sometimes(SimSometimes::unsynced_tail_survived, kept > 0);
  roll_back(kept);
  forget_damage_met_after(synced_steps_ + kept);
  forget_unsynced();
}

void SimDisk::wipe() {
  sometimes(SimSometimes::node_wiped);
  restore({});
  damaged_.clear();
  met_damage_.clear();
  has_damaged_files_ = false;
}

void SimDisk::set_fill(DiskFill fill) {
  fill_ = fill;
  if (!store_) return;
  store_->set_fill(fill == DiskFill::none && is_at_reserve() ? DiskFill::to_reserve : fill);
}

void SimDisk::set_capacity(std::optional<std::size_t> bytes) {
  capacity_ = bytes;
  set_fill(fill_);
}

void SimDisk::limit_room(std::optional<std::size_t> bytes, NoRoom what) {
  room_ = bytes;
  no_room_ = what;
  room_was_limited_ = room_was_limited_ || bytes.has_value();
  writes_stopped_ = writes_stopped_ && bytes.has_value();
  if (store_) store_->limit_room(bytes);
}

void SimDisk::clear_faults() {
  capacity_.reset();
  set_fill(DiskFill::none);
  limit_room({});
  fail_next_sync_ = false;
}

const Bytes* SimDisk::durable_record(Space space, BytesView key) const {
  const auto index = static_cast<std::size_t>(space);
  // The first step that changed it knows what was there before.
  for (std::size_t i = 0; i < done_; ++i) {
    const auto& replaced = unsynced_[i][index];
    const auto at = replaced.find(key);
    if (at != replaced.end()) return at->second ? &*at->second : nullptr;
  }
  const auto& records = written_.written(space);
  const auto at = records.find(key);
  return at != records.end() ? &at->second : nullptr;
}

SimDisk::Image SimDisk::image_of_memory() const {
  Image image{written_, unsynced_, nullptr, pages_may_be_lost_};
  image.durable.drop_pending();
  for (std::size_t i = done_; i > 0; --i) image.durable.exchange(image.unsynced[i - 1]);
  return image;
}

SimDisk::Image SimDisk::image() const {
  Image image = image_of_memory();
  if (store_) {
    image.files = store_->image();
  } else {
    image.unsynced.clear();
  }
  return image;
}

void SimDisk::restore(const Image& image) {
  DYNAKV_CHECK(opened_ == nullptr);
  lost_node_states_.push_back(written_.written(Space::node_state));
  written_ = image.durable;
  forget_unsynced();
  has_failed_ = false;
  fail_next_sync_ = false;
  if (!store_) return;
  store_->restore(image.files.get());
  unsynced_ = image.unsynced;
  written_steps_ += unsynced_.size();
  tail_may_be_cut_ = true;
  // A copy of files in use may have more in one of them than in another.
  pages_may_be_lost_ = image.pages_may_be_lost || !image.unsynced.empty();
}

bool SimDisk::damage_object(Random& random) {
  const auto& objects = written_.written(Space::objects);
  auto at = objects.begin();
  const auto count = std::distance(at, objects.lower_bound(Bytes(kEntryPrefix)));
  if (count == 0) return false;
  std::advance(at, static_cast<std::ptrdiff_t>(random.below(static_cast<std::uint64_t>(count))));
  if (store_) {
    if (opened_ == nullptr || at->second.empty() || !store_->damage(at->second)) return false;
    has_damaged_files_ = true;
    find_damaged();
    if (damaged_.empty()) return false;
  } else {
    damaged_.insert(at->first);
  }
  sometimes(SimSometimes::object_damaged);
  return true;
}

Status SimDisk::open(const std::string& boot_id) {
  if (writes_stopped_) {
    sometimes(SimSometimes::start_found_no_room);
    return fail(ErrorCode::disk_full, "the simulated disk is too full for the node to start");
  }
  if (!store_) return {};
  auto opened = store_->open(boot_id);
  const bool has_no_room = !opened && room_ && opened.error().code == ErrorCode::disk_full;
  sometimes(SimSometimes::start_found_no_room, has_no_room);
  was_refused_ = !opened && !has_no_room;
  if (!opened) {
    sometimes(SimSometimes::store_refused_lost_log, pages_may_be_lost_);
    const bool has_reason = pages_may_be_lost_ || has_damaged_files_ || has_no_room;
    if (!has_reason) note_broken("did not open: " + opened.error().message);
    return fail(opened.error());
  }
  opened_ = *opened;
  store_->rest();
  return reconcile();
}

Result<MemoryStore> SimDisk::read_all(std::set<Bytes>& unreadable) {
  MemoryStore found;
  for (const Space space : {Space::objects, Space::hints, Space::node_state}) {
    const auto records = opened_->scan(space, {}, {}, kEverything);
    if (records) {
      for (const auto& [key, value] : *records) found.put(space, key, value);
      continue;
    }
    if (!has_damaged_files_ || space != Space::objects) return fail(records.error());
    // A scan ends at the damage; each object that there can be is asked for alone.
    std::set<Bytes> keys;
    for (const auto& [key, value] : written_.written(space)) keys.insert(key);
    for (const Step& step : unsynced_) {
      for (const auto& [key, value] : step[static_cast<std::size_t>(space)]) keys.insert(key);
    }
    for (const Bytes& key : keys) {
      const auto value = opened_->get(space, key);
      if (!value) {
        unreadable.insert(key);
      } else if (value->has_value()) {
        found.put(space, key, **value);
      }
    }
  }
  DYNAKV_CHECK(found.write_step());
  return found;
}

Status SimDisk::reconcile() {
  std::set<Bytes> unreadable;
  auto found = read_all(unreadable);
  if (!found) {
    if (!has_damaged_files_) note_broken("cannot be read: " + found.error().message);
    return fail(found.error());
  }
  std::optional<std::size_t> kept;
  roll_back(0);
  for (;; ++done_) {
    if (are_equal(written_, *found, unreadable)) kept = done_;
    if (done_ == unsynced_.size()) break;
    written_.exchange(unsynced_[done_]);
  }
  // A store that was opened has made durable what it found.
  if (kept) {
    roll_back(*kept);
  } else {
    note_broken("came back with no prefix of its steps that holds what was synced");
    written_ = std::move(*found);
  }
  const bool is_cut = kept && *kept < unsynced_.size();
  if (is_cut && !tail_may_be_cut_) note_broken("has lost steps although no power was lost");
  sometimes(SimSometimes::torn_log_recovered, tail_was_torn_ && is_cut);
  if (tail_may_be_cut_ && kept) {
    sometimes(SimSometimes::torn_tail_dropped, is_cut);
    sometimes(SimSometimes::unsynced_tail_survived, *kept > 0);
  }
  forget_unsynced();
  if (has_damaged_files_) find_damaged();
  return {};
}

void SimDisk::find_damaged() {
  damaged_.clear();
  for (const auto& [key, value] : written_.written(Space::objects)) {
    if (!opened_->get(Space::objects, key)) damaged_.insert(key);
  }
  sometimes(SimSometimes::damaged_block_found, !damaged_.empty());
}

void SimDisk::forget_unsynced() {
  unsynced_.clear();
  done_ = 0;
  synced_steps_ = written_steps_;
  tail_may_be_cut_ = tail_was_torn_ = pages_may_be_lost_ = false;
}

void SimDisk::note_broken(std::string what) {
  if (broken_promise_.empty()) broken_promise_ = std::move(what);
}

void SimDisk::close() {
  if (!store_) return drop_pending();
  opened_ = nullptr;
  store_->close();
  drop_pending();
}

}  // namespace dynakv
