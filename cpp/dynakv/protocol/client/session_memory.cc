#include "dynakv/protocol/client/session_memory.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/prefetch.h"

namespace dynakv {
namespace {

constexpr std::size_t kFirstIndexSize = 64;

/// A run of several dots counts as two: an entry has room for one.
std::size_t dot_count(const Context& context) {
  std::size_t count = context.vector().entries().size();
  for (const DotRun& run : context.isolated()) count += run.first == run.last ? 1 : 2;
  return count;
}

/// 1 exactly when an entry can hold the version itself: one dot, and no other live value.
std::size_t weight_of_version(const SeenVersion& seen) {
  const ShortList<Dot>& live = seen.live;
  const std::size_t dots = dot_count(seen.context);
  const auto is_newest = [&](const Dot& dot) {
    return seen.context.highest_counter_of(dot.actor) == dot.counter;
  };
  if (dots == 1 && (live.empty() || (live.size() == 1 && is_newest(live.front())))) return 1;
  return dots + std::max<std::size_t>(live.size(), 1);
}

/// One of the free places, or a new one at the end.
template <typename Items>
std::uint32_t take_place_in(Items& items, std::vector<std::uint32_t>& free) {
  if (free.empty()) {
    items.emplace_back();
    return static_cast<std::uint32_t>(items.size() - 1);
  }
  const std::uint32_t place = free.back();
  free.pop_back();
  return place;
}

}  // namespace

const SeenVersion* SessionMemory::find(FlowId flow, std::uint64_t scope) {
  if (size_ == 0 || flow == FlowId{}) return nullptr;
  const Place place = index_[index_of(flow, scope)].place;
  if (place == kNone) return nullptr;
  Entry& entry = entries_[place];
  entry.was_used = true;
  if (entry.form == Form::several_dots) return &several_[entry.dot.counter];
  found_.context = Context{};
  found_.live.clear();
  found_.is_written = entry.is_written;
  if (entry.form == Form::vector_dot) {
    found_.context.advance(entry.dot);
  } else {
    found_.context.add_isolated(entry.dot);
  }
  if (entry.is_live) found_.live.push_back(entry.dot);
  return &found_;
}

void SessionMemory::expect(std::span<const Name> names) const {
  if (size_ == 0) return;
  for (const Name& name : names) prefetch(&index_[wrap(hash_of(name.flow, name.scope))]);
  for (const Name& name : names) {
    const std::uint32_t hash = hash_of(name.flow, name.scope);
    std::size_t at = wrap(hash);
    while (index_[at].place != kNone && index_[at].hash != hash) at = wrap(at + 1);
    if (index_[at].place != kNone) prefetch(&entries_[index_[at].place], sizeof(Entry));
  }
}

void SessionMemory::set(FlowId flow, std::uint64_t scope, SeenVersion seen,
                        std::uint64_t bucket_hash) {
  if (flow == FlowId{} || count_max_ == 0) return;
  grow_index();
  const Place known = index_[index_of(flow, scope)].place;
  if (seen.context.empty()) {
    if (known != kNone) erase(known);
    return;
  }
  if (known != kNone) {
    hold(known, std::move(seen));
    entries_[known].was_used = true;
    return make_room(0, known);
  }
  make_room(weight_of_version(seen), kNone);
  const Place place = take_place_in(entries_, free_);
  Entry& entry = entries_[place];
  entry.flow = flow;
  entry.scope = scope;
  entry.bucket = static_cast<std::uint32_t>(bucket_hash);
  entry.was_used = false;
  // What was evicted may have moved its cell.
  index_[index_of(flow, scope)] = {place, hash_of(flow, scope)};
  ++size_;
  link(place);
  hold(place, std::move(seen));
}

void SessionMemory::hold(Place place, SeenVersion&& seen) {
  const Context& context = seen.context;
  Entry& entry = entries_[place];
  count_ -= weight_of(place);
  const bool has_several = weight_of_version(seen) > 1;
  entry.is_live = !seen.live.empty();
  entry.is_written = seen.is_written;
  const bool had_several = entry.form == Form::several_dots;
  if (had_several && !has_several) drop_several(entry);
  const auto& in_vector = context.vector().entries();
  if (has_several) {
    if (!had_several) entry.dot.counter = take_place_in(several_, free_several_);
    entry.form = Form::several_dots;
    several_[entry.dot.counter] = std::move(seen);
  } else if (!in_vector.empty()) {
    entry.form = Form::vector_dot;
    entry.dot = in_vector.front();
  } else {
    entry.form = Form::isolated_dot;
    const DotRun& run = context.isolated().front();
    entry.dot = {run.actor, run.first};
  }
  count_ += weight_of(place);
}

void SessionMemory::drop_several(const Entry& entry) {
  const auto place = static_cast<Place>(entry.dot.counter);
  // To assign an empty one would keep the memory of a long one.
  const SeenVersion dropped = std::move(several_[place]);
  free_several_.push_back(place);
}

std::size_t SessionMemory::weight_of(Place place) const {
  const Entry& entry = entries_[place];
  if (entry.form == Form::several_dots) return weight_of_version(several_[entry.dot.counter]);
  return entry.dot.counter == 0 ? 0 : 1;
}

void SessionMemory::make_room(std::size_t weight, Place kept) {
  const std::size_t kept_size = kept == kNone ? 0 : 1;
  while (count_ + weight > count_max_ && size_ > kept_size) {
    // The hand goes on behind the place that becomes free; the newest entry takes that place.
    const auto place = static_cast<Place>(hand_);
    hand_ = hand_ + 1 < entries_.size() ? hand_ + 1 : 0;
    Entry& entry = entries_[place];
    if (entry.flow == FlowId{} || place == kept) continue;
    if (!std::exchange(entry.was_used, false)) erase(place);
  }
}

std::uint32_t SessionMemory::hash_of(FlowId flow, std::uint64_t scope) {
  // A scope is a hash already.
  return static_cast<std::uint32_t>(scope ^ (to_number(flow) * 0x9e3779b97f4a7c15U));
}

std::size_t SessionMemory::index_of(FlowId flow, std::uint64_t scope) const {
  const std::uint32_t hash = hash_of(flow, scope);
  std::size_t at = wrap(hash);
  for (; index_[at].place != kNone; at = wrap(at + 1)) {
    if (index_[at].hash != hash) continue;
    const Entry& entry = entries_[index_[at].place];
    if (entry.flow == flow && entry.scope == scope) break;
  }
  return at;
}

void SessionMemory::grow_index() {
  if ((size_ + 1) * 4 <= index_.size() * 3) return;
  const std::size_t size = index_.empty() ? kFirstIndexSize : index_.size() * 2;
  for (const Cell& cell : std::exchange(index_, std::vector<Cell>(size))) {
    if (cell.place == kNone) continue;
    std::size_t at = wrap(cell.hash);
    while (index_[at].place != kNone) at = wrap(at + 1);
    index_[at] = cell;
  }
}

void SessionMemory::remove_from_index(std::size_t at) {
  std::size_t hole = at;
  for (at = wrap(at + 1); index_[at].place != kNone; at = wrap(at + 1)) {
    // It stays when its home is behind the hole: it would not be found in front of it.
    if (wrap(at - index_[at].hash) < wrap(at - hole)) continue;
    index_[hole] = index_[at];
    hole = at;
  }
  index_[hole] = {};
}

void SessionMemory::link(Place place) {
  Entry& entry = entries_[place];
  const auto [flow, is_new] = flows_.try_emplace(entry.flow, place);
  entry.previous = kNone;
  entry.next = is_new ? kNone : std::exchange(flow->second, place);
  if (entry.next != kNone) entries_[entry.next].previous = place;
}

void SessionMemory::unlink(Place place) {
  const Entry& entry = entries_[place];
  if (entry.next != kNone) entries_[entry.next].previous = entry.previous;
  if (entry.previous != kNone) {
    entries_[entry.previous].next = entry.next;
  } else if (entry.next != kNone) {
    flows_[entry.flow] = entry.next;
  } else {
    flows_.erase(entry.flow);
  }
}

void SessionMemory::erase(Place place) {
  unlink(place);
  Entry& entry = entries_[place];
  remove_from_index(index_of(entry.flow, entry.scope));
  count_ -= weight_of(place);
  if (entry.form == Form::several_dots) drop_several(entry);
  entry = Entry{};
  --size_;
  free_.push_back(place);
}

void SessionMemory::forget_buckets(const std::set<std::uint64_t>& bucket_hashes) {
  std::set<std::uint32_t> buckets;
  for (const std::uint64_t hash : bucket_hashes) buckets.insert(static_cast<std::uint32_t>(hash));
  for (Place place = 0; place < entries_.size(); ++place) {
    if (entries_[place].flow != FlowId{} && buckets.contains(entries_[place].bucket)) erase(place);
  }
}

void SessionMemory::forget(FlowId flow) {
  for (auto at = flows_.find(flow); at != flows_.end(); at = flows_.find(flow)) erase(at->second);
}

}  // namespace dynakv
