#include "dynakv/protocol/session_memory.h"

#include <utility>

namespace dynakv {
namespace {

constexpr std::size_t kFirstIndexSize = 64;

/// A run of several dots counts as two: an entry has room for one.
std::size_t dot_count(const Context& context) {
  std::size_t count = context.vector().entries().size();
  for (const DotRun& run : context.isolated()) count += run.first == run.last ? 1 : 2;
  return count;
}

}  // namespace

const Context* SessionMemory::find(FlowId flow, std::uint64_t scope) {
  if (size_ == 0 || flow == FlowId{}) return nullptr;
  const Place place = index_[index_of(flow, scope)];
  if (place == kNone) return nullptr;
  Entry& entry = entries_[place];
  entry.was_used = true;
  if (entry.form == Form::several_dots) return &several_.at(place);
  found_ = Context{};
  if (entry.form == Form::vector_dot) {
    found_.advance(entry.dot);
  } else {
    found_.add_isolated(entry.dot);
  }
  return &found_;
}

void SessionMemory::set(FlowId flow, std::uint64_t scope, Context context) {
  if (flow == FlowId{} || count_max_ == 0) return;
  grow_index();
  const std::size_t at = index_of(flow, scope);
  const Place known = index_[at];
  if (context.empty()) {
    if (known != kNone) erase(known);
    return;
  }
  if (known != kNone) {
    hold(known, std::move(context));
    entries_[known].was_used = true;
    return make_room(0, known);
  }
  const std::size_t dots = dot_count(context);
  make_room(dots == 1 ? 1 : dots + 1, kNone);
  const Place place = take_place();
  Entry& entry = entries_[place];
  entry.flow = flow;
  entry.scope = scope;
  entry.was_used = false;
  index_[index_of(flow, scope)] = place;  // what was evicted may have moved it
  ++size_;
  link(place);
  hold(place, std::move(context));
}

void SessionMemory::hold(Place place, Context context) {
  Entry& entry = entries_[place];
  count_ -= weight_of(place);
  const bool has_several = dot_count(context) > 1;
  if (entry.form == Form::several_dots && !has_several) several_.erase(place);
  const auto& in_vector = context.vector().entries();
  if (has_several) {
    entry.form = Form::several_dots;
    several_.insert_or_assign(place, std::move(context));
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

std::size_t SessionMemory::weight_of(Place place) const {
  const Entry& entry = entries_[place];
  if (entry.form == Form::several_dots) return dot_count(several_.at(place)) + 1;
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

std::size_t SessionMemory::home_of(FlowId flow, std::uint64_t scope) const {
  // A scope is a hash already.
  const std::uint64_t hash = scope ^ (to_number(flow) * 0x9e3779b97f4a7c15U);
  return static_cast<std::size_t>(hash) & (index_.size() - 1);
}

std::size_t SessionMemory::index_of(FlowId flow, std::uint64_t scope) const {
  std::size_t at = home_of(flow, scope);
  while (index_[at] != kNone) {
    const Entry& entry = entries_[index_[at]];
    if (entry.flow == flow && entry.scope == scope) break;
    at = (at + 1) & (index_.size() - 1);
  }
  return at;
}

void SessionMemory::grow_index() {
  if ((size_ + 1) * 4 <= index_.size() * 3) return;
  index_.assign(index_.empty() ? kFirstIndexSize : index_.size() * 2, kNone);
  for (std::size_t place = 0; place < entries_.size(); ++place) {
    const Entry& entry = entries_[place];
    if (entry.flow == FlowId{}) continue;
    index_[index_of(entry.flow, entry.scope)] = static_cast<Place>(place);
  }
}

void SessionMemory::remove_from_index(std::size_t at) {
  const std::size_t mask = index_.size() - 1;
  std::size_t hole = at;
  for (at = (at + 1) & mask; index_[at] != kNone; at = (at + 1) & mask) {
    const Entry& entry = entries_[index_[at]];
    // It stays when its home is behind the hole: it would not be found in front of it.
    if (((at - home_of(entry.flow, entry.scope)) & mask) < ((at - hole) & mask)) continue;
    index_[hole] = index_[at];
    hole = at;
  }
  index_[hole] = kNone;
}

SessionMemory::Place SessionMemory::take_place() {
  if (free_.empty()) {
    entries_.emplace_back();
    return static_cast<Place>(entries_.size() - 1);
  }
  const Place place = free_.back();
  free_.pop_back();
  return place;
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
  if (entry.form == Form::several_dots) several_.erase(place);
  entry = Entry{};
  --size_;
  free_.push_back(place);
}

void SessionMemory::forget(FlowId flow) {
  for (auto at = flows_.find(flow); at != flows_.end(); at = flows_.find(flow)) erase(at->second);
}

}  // namespace dynakv
