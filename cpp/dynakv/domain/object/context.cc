#include "dynakv/domain/object/context.h"

#include <algorithm>
#include <iterator>

#include "dynakv/domain/object/write_id.h"

namespace dynakv {
namespace {

/// Whether no event is missing between them. REQUIRES: `before` does not begin behind `after`.
bool touch(const DotRun& before, const DotRun& after) {
  return before.actor == after.actor && after.first - 1 <= before.last;
}

}  // namespace

std::string to_string(const DotRun& run) {
  const std::string first = to_string(Dot{run.actor, run.first});
  return run.first == run.last ? first : first + "-" + std::to_string(run.last);
}

bool Context::covers(const DotRun& run) const {
  // With its canonical form, a context holds a run in the vector or in one run of its own.
  if (vector_.counter_of(run.actor) >= run.last) return true;
  const auto behind = std::upper_bound(
      isolated_.begin(), isolated_.end(), run, [](const DotRun& a, const DotRun& b) {
        return a.actor != b.actor ? a.actor < b.actor : a.first < b.first;
      });
  if (behind == isolated_.begin()) return false;
  const DotRun& before = *std::prev(behind);
  return before.actor == run.actor && before.last >= run.last;
}

void Context::add_isolated(const DotRun& run) {
  if (run.first == 0 || run.last < run.first || covers(run)) return;
  const auto at = std::lower_bound(isolated_.begin(), isolated_.end(), run);
  // A decoder that adds runs in their order must not pay for a pass over all of them each time.
  const bool stands_alone = run.first - 1 > vector_.counter_of(run.actor) &&
                            (at == isolated_.begin() || !touch(*std::prev(at), run)) &&
                            (at == isolated_.end() || !touch(run, *at));
  isolated_.insert(at, run);
  if (!stands_alone) normalize();
}

void Context::drop_markers() { vector_.erase_if(is_marker); }

void Context::drop_marker(const Dot& marker) {
  vector_.erase_if([&](const Dot& entry) { return entry == marker; });
}

Context Context::events() const {
  Context unmarked = *this;
  unmarked.drop_markers();
  return unmarked;
}

Context Context::without(std::span<const Dot> dots) const {
  std::vector<DotRun> runs = isolated_;
  for (const Dot& entry : vector_.entries()) runs.push_back({entry.actor, 1, entry.counter});
  std::ranges::sort(runs);
  Context rest;
  for (DotRun run : runs) {
    auto gap = std::ranges::lower_bound(dots, Dot{run.actor, run.first});
    for (; gap != dots.end() && run.contains(*gap); ++gap) {
      rest.isolated_.push_back({run.actor, run.first, gap->counter - 1});
      run.first = gap->counter + 1;
    }
    rest.isolated_.push_back(run);
  }
  // Behind the highest counter, `first` is zero.
  std::erase_if(rest.isolated_, [](const DotRun& run) { return run.first - 1 >= run.last; });
  rest.normalize();
  return rest;
}

void Context::join(const Context& other) {
  vector_.join(other.vector_);
  if (!other.isolated_.empty()) {
    std::vector<DotRun> both;
    both.reserve(isolated_.size() + other.isolated_.size());
    std::merge(isolated_.begin(), isolated_.end(), other.isolated_.begin(), other.isolated_.end(),
               std::back_inserter(both));
    isolated_ = std::move(both);
  }
  if (!isolated_.empty()) normalize();
}

bool Context::descends(const Context& other) const {
  // With both in canonical form, no isolated run reaches as far as a vector entry does unless the
  // vector itself does: an entry's first uncovered event would have been taken in.
  return vector_.descends(other.vector_) &&
         std::ranges::all_of(other.isolated_, [this](const DotRun& run) { return covers(run); });
}

bool Context::dominates(const Context& other) const {
  return descends(other) && !other.descends(*this);
}

bool Context::concurrent(const Context& other) const {
  return !descends(other) && !other.descends(*this);
}

void Context::normalize() {
  // Runs are sorted by actor and first event, so one pass unites those that touch, and takes in
  // those that continue their actor's vector entry.
  std::vector<DotRun> kept;
  for (const DotRun& run : isolated_) {
    const std::uint64_t reached = vector_.counter_of(run.actor);
    if (run.last <= reached) continue;
    if (run.first - 1 <= reached) {
      vector_.advance({run.actor, run.last});
    } else if (!kept.empty() && touch(kept.back(), run)) {
      kept.back().last = std::max(kept.back().last, run.last);
    } else {
      kept.push_back(run);
    }
  }
  isolated_ = std::move(kept);
}

}  // namespace dynakv
