#include "dynakv/protocol/storage/slot_journal.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// The journal grows to this many times the size of the pages. Less would write more pages, and
/// more would make a start replay longer.
constexpr std::size_t kJournalToPagesRatio = 2;
/// What a record costs besides its value.
constexpr std::int64_t kJournalRecordOverhead = 64;
constexpr std::uint64_t kJournalErasuresPerStep = 1024;
constexpr ScanLimit kJournalScan{4096, 4u << 20};

/// Visits the records with this prefix. Errors: storage; corruption, also if the visitor refuses.
Status visit_journal_records(Store& store, const Bytes& prefix,
                             const std::function<bool(const ScanLimit::Record&)>& visitor) {
  const Bytes end = end_of_prefix(prefix);
  for (Bytes next = prefix;;) {
    const auto records = store.scan(Space::node_state, next, end, kJournalScan);
    if (!records) return fail(records.error());
    if (!std::ranges::all_of(*records, visitor)) {
      return fail(ErrorCode::corruption, "a saved slot summary is malformed");
    }
    if (!records->has_more()) return {};
    next = records->next();
  }
}

}  // namespace

SlotJournal::SlotJournal(const Dependencies& dependencies, Summaries& summaries)
    : store_(dependencies.store),
      prefix_(dependencies.prefix),
      options_(dependencies.options),
      summaries_(summaries),
      record_(sizeof(std::uint64_t), '\0') {
  sequences_.fill(kNoPage);
}

Bytes SlotJournal::page_key(std::size_t page) const {
  return numbered_key(prefix_ + "page/", static_cast<std::uint32_t>(page));
}

Bytes SlotJournal::record_key(std::uint64_t sequence) const {
  const Bytes high = numbered_key(prefix_ + "log/", static_cast<std::uint32_t>(sequence >> 32));
  return numbered_key(high, static_cast<std::uint32_t>(sequence));
}

Status SlotJournal::load(std::uint64_t previous_run, std::uint64_t run) {
  run_ = run;
  const auto header = store_.get(Space::node_state, prefix_ + "run");
  if (header && !*header) {
    state_ = State::disabled;
    return {};
  }
  Status loaded = header ? Status() : fail(header.error());
  const bool is_current = loaded && ByteReader(**header).fixed<std::uint64_t>() == previous_run;
  if (is_current) loaded = load_pages();
  if (loaded) loaded = load_records(is_current);
  if (!loaded) {
    // The header keeps an earlier run, so later starts load nothing either.
    saved_.reset();
    has_work_ = false;
    return loaded.error().code == ErrorCode::corruption ? Status() : loaded;
  }
  sometimes(Sometimes::summaries_were_loaded, saved_.any());
  if (!is_current) {
    for (std::size_t page = 0; page < kPageCount; ++page) {
      store_.erase(Space::node_state, page_key(page));
    }
  }
  state_ = State::disabled;
  enable();
  offered_.reset();
  return {};
}

Status SlotJournal::load_pages() {
  const Bytes prefix = prefix_ + "page/";
  return visit_journal_records(store_, prefix, [&](const ScanLimit::Record& record) {
    const auto page = number_behind(prefix, record.first);
    return page && *page < kPageCount && read_page(*page, record.second);
  });
}

bool SlotJournal::read_page(std::size_t page, BytesView value) {
  ByteReader in(value);
  sequences_[page] = in.fixed<std::uint64_t>();
  last_ = std::max(last_, sequences_[page]);
  const std::bitset<kSlotsPerPage> known(in.fixed<std::uint64_t>());
  for (std::size_t i = 0; i < kSlotsPerPage; ++i) saved_[page * kSlotsPerPage + i] = known[i];
  while (!in.at_end()) {
    const std::size_t index = in.fixed<std::uint8_t>();
    ByteReader summary(in.string());
    if (index >= kSlotsPerPage || !known[index]) return false;
    summaries_.read_summary(static_cast<Slot>(page * kSlotsPerPage + index), summary);
    if (!summary.finished()) return false;
  }
  return in.finished();
}

Status SlotJournal::load_records(bool replays) {
  const std::uint64_t oldest_page = std::ranges::min(sequences_);
  std::optional<std::uint64_t> previous;
  first_ = last_ + 1;
  Status read = visit_journal_records(store_, prefix_ + "log/", [&](const auto& record) {
    ByteReader in(record.second);
    const auto sequence = in.fixed<std::uint64_t>();
    if (record.first != record_key(sequence)) return false;
    if (!previous) first_ = sequence;
    if (replays && previous && sequence != *previous + 1) return false;
    previous = sequence;
    last_ = std::max(last_, sequence);
    return !replays || replay(sequence, in);
  });
  if (read && oldest_page < first_ - 1) {
    return fail(ErrorCode::corruption, "the journal of slot summaries lacks records");
  }
  return read;
}

bool SlotJournal::replay(std::uint64_t sequence, ByteReader& in) {
  while (!in.at_end()) {
    const std::size_t slot = in.fixed<std::uint16_t>();
    ByteReader change(in.string());
    if (slot >= kSlotCount) return false;
    if (!saved_[slot] || sequence <= sequences_[slot / kSlotsPerPage]) continue;
    if (change.at_end()) {
      saved_.reset(slot);
    } else if (!canary(Canary::journal_not_replayed)) {
      sometimes(Sometimes::summary_change_replayed);
      summaries_.replay(static_cast<Slot>(slot), change);
      if (!change.finished()) return false;
    }
  }
  return in.finished();
}

void SlotJournal::enable() {
  if (state_ != State::disabled) return;
  state_ = State::enabled;
  Bytes header;
  ByteWriter(header).fixed(run_);
  store_.put(Space::node_state, prefix_ + "run", header);
  offered_.set();
}

void SlotJournal::append(Slot slot, BytesView change) {
  ByteWriter out(record_);
  out.fixed(to_number(slot));
  out.string(change);
  has_work_ = true;
}

void SlotJournal::invalidate(Slot slot) {
  if (!saved_[to_number(slot)]) return;
  saved_.reset(to_number(slot));
  append(slot, {});
}

void SlotJournal::invalidate_all() {
  if (state_ != State::enabled) return;
  saved_.reset();
  for (std::size_t page = 0; page < kPageCount; ++page) {
    if (std::exchange(sequences_[page], kNoPage) == kNoPage) continue;
    store_.erase(Space::node_state, page_key(page));
  }
  has_work_ = true;
}

void SlotJournal::save_offered(std::size_t bytes) {
  if (state_ != State::enabled || offered_.none()) return;
  offered_budget_ = bytes;
  has_work_ = true;
}

void SlotJournal::save() {
  if (record_.size() > sizeof(last_)) {
    ++last_;
    std::memcpy(record_.data(), &last_, sizeof(last_));
    store_.put(Space::node_state, record_key(last_), record_);
    debt_ += static_cast<std::int64_t>(record_.size()) + kJournalRecordOverhead;
    record_.resize(sizeof(last_));
  }
  for (std::size_t count = 0; debt_ > 0 && count < kPageCount; ++count) {
    const std::size_t paid = std::max(kJournalToPagesRatio * save_page(next_page_),
                                      options_.journal_bytes_min / kPageCount + 1);
    debt_ -= static_cast<std::int64_t>(paid);
    next_page_ = (next_page_ + 1) % kPageCount;
  }
  for (std::size_t page = 0; offered_budget_ > 0 && page < kPageCount; ++page) {
    if (offered_[page]) offered_budget_ -= std::min(offered_budget_, save_page(page));
  }
  offered_budget_ = 0;
  has_work_ = erase_obsolete_records();
}

std::size_t SlotJournal::save_page(std::size_t page) {
  offered_.reset(page);
  std::bitset<kSlotsPerPage> known;
  for (std::size_t i = 0; i < kSlotsPerPage; ++i) {
    const std::size_t slot = page * kSlotsPerPage + i;
    saved_[slot] = known[i] = summaries_.is_known(static_cast<Slot>(slot));
  }
  Bytes value;
  ByteWriter out(value);
  out.fixed(last_);
  out.fixed(static_cast<std::uint64_t>(known.to_ullong()));
  Bytes summary;
  ByteWriter summary_out(summary);
  for (std::size_t i = 0; i < kSlotsPerPage; ++i) {
    summary.clear();
    if (known[i])
      summaries_.write_summary(static_cast<Slot>(page * kSlotsPerPage + i), summary_out);
    if (summary.empty()) continue;
    out.fixed(static_cast<std::uint8_t>(i));
    out.string(summary);
  }
  store_.put(Space::node_state, page_key(page), value);
  sequences_[page] = last_;
  return value.size();
}

bool SlotJournal::erase_obsolete_records() {
  // Usually the page whose turn is next is the oldest, and still needs the first record.
  if (sequences_[next_page_] < first_) return false;
  const std::uint64_t obsolete = std::min(last_, std::ranges::min(sequences_));
  for (std::uint64_t count = 0; first_ <= obsolete && count < kJournalErasuresPerStep; ++count) {
    store_.erase(Space::node_state, record_key(first_++));
  }
  return first_ <= obsolete;
}

}  // namespace dynakv
