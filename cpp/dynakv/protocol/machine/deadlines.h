// The deadlines of many requests behind one timer: a timer per request would cost more than the
// request's own protocol work (PERFORMANCE §1).
//
// Most requests wait equally long, and end before their time. So the list is sorted by itself, and
// those that are over leave it many at a time.
//
// Invariant 1: while any deadline is kept, the timer is armed at the earliest of them or before.
#pragma once

#include <algorithm>
#include <tuple>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/protocol/machine/outbox.h"

namespace dynakv {

class Deadlines {
 public:
  explicit Deadlines(TimerKind kind, std::uint64_t timer_id = 0) : timer_{kind, timer_id} {}

  void add(Instant at, RequestId id, Outbox& out) {
    const Entry entry{at, id};
    const bool is_last = entries_.empty() || entries_.back() < entry;
    entries_.insert(is_last ? entries_.end() : find(entry), entry);
    arm(out);
  }

  void remove(Instant at, RequestId id) {
    const Entry entry{at, id};
    const auto found = find_open(entry);
    if (found == entries_.end() || entry < *found || found->is_over) return;
    found->is_over = true;
    if (2 * ++over_count_ > entries_.size() + kOverCountSlack) drop_over();
  }

  /// Takes out every request whose deadline is not after `now`, earliest first, and arms the timer
  /// for the rest. Call it when the timer fires.
  std::vector<RequestId> take_expired(Instant now, Outbox& out) {
    drop_over();
    const auto end = std::find_if(entries_.begin(), entries_.end(),
                                  [&](const Entry& entry) { return entry.at > now; });
    std::vector<RequestId> expired;
    for (auto entry = entries_.begin(); entry != end; ++entry) expired.push_back(entry->id);
    entries_.erase(entries_.begin(), end);
    armed_at_ = Instant::far_future();
    arm(out);
    return expired;
  }

 private:
  /// Gaps in the ids spoil the guess of find_open(), so they are seldom made.
  static constexpr std::size_t kOverCountSlack = 1024;

  struct Entry {
    Instant at;
    RequestId id{};
    bool is_over = false;

    bool operator==(const Entry&) const = default;
    bool operator<(const Entry& other) const {
      return std::tie(at, id) < std::tie(other.at, other.id);
    }
  };

  std::vector<Entry>::iterator find(const Entry& entry) {
    return std::lower_bound(entries_.begin(), entries_.end(), entry);
  }

  /// Mostly ids follow each other, and tell the place without a search.
  std::vector<Entry>::iterator find_open(const Entry& entry) {
    if (entries_.empty()) return entries_.end();
    const std::uint64_t later = to_number(entries_.back().id) - to_number(entry.id);
    if (later >= entries_.size()) return find(entry);
    const auto guess = entries_.end() - 1 - static_cast<std::ptrdiff_t>(later);
    return *guess == entry ? guess : find(entry);
  }

  void drop_over() {
    if (over_count_ == 0) return;
    std::erase_if(entries_, [](const Entry& entry) { return entry.is_over; });
    over_count_ = 0;
  }

  void arm(Outbox& out) {
    // A timer that fires too early costs one wake-up; setting it again for each request costs more.
    if (entries_.empty() || entries_.front().at >= armed_at_) return;
    armed_at_ = entries_.front().at;
    out.set_timer(timer_, armed_at_);
  }

  TimerId timer_;
  Instant armed_at_ = Instant::far_future();
  /// Sorted.
  std::vector<Entry> entries_;
  std::size_t over_count_ = 0;
};

}  // namespace dynakv
