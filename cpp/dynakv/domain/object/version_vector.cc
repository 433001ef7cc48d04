#include "dynakv/domain/object/version_vector.h"

#include <algorithm>
#include <cstdio>

namespace dynakv {
namespace {

bool actor_less(const Dot& entry, ActorId actor) { return entry.actor < actor; }

}  // namespace

std::string to_string(const Dot& dot) {
  char text[48];
  std::snprintf(text, sizeof(text), "%08llx:%llu",
                static_cast<unsigned long long>(to_number(dot.actor) >> 32),
                static_cast<unsigned long long>(dot.counter));
  return text;
}

std::uint64_t VersionVector::search(ActorId actor) const {
  const auto at = std::lower_bound(entries_.begin(), entries_.end(), actor, actor_less);
  return at != entries_.end() && at->actor == actor ? at->counter : 0;
}

void VersionVector::advance_within(const Dot& dot) {
  const auto at = find_sorted(entries_, dot.actor, &Dot::actor);
  if (at == entries_.end()) return insert(dot);
  at->counter = std::max(at->counter, dot.counter);
}

void VersionVector::insert(const Dot& dot) {
  entries_.insert(std::lower_bound(entries_.begin(), entries_.end(), dot.actor, actor_less), dot);
}

void VersionVector::join(const VersionVector& other) {
  if (other.entries_.empty() || entries_ == other.entries_) return;
  if (entries_.empty()) {
    entries_ = other.entries_;
    return;
  }
  for (const Dot& entry : other.entries_) advance(entry);
}

bool VersionVector::descends(const VersionVector& other) const {
  return std::ranges::all_of(other.entries_, [this](const Dot& entry) { return covers(entry); });
}

}  // namespace dynakv
