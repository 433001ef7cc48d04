#include "dynakv/protocol/strong/proposer/ballots.h"

#include <algorithm>
#include <limits>

#include "dynakv/base/check.h"

namespace dynakv::strong {

Ballots::Held* Ballots::take(Slot slot, LayoutVersion layout, std::uint64_t stamp_count) {
  held_.resize(kSlotCount);
  Held& held = held_[to_number(slot)];
  const Stamp promised = promises_.of(slot).ballot;
  if (!held.is_lost && promised <= held.ballot() &&
      ballot_of(held.last_stamp + stamp_count) == held.ballot()) {
    return &held;
  }
  const Stamp next = std::max({held.ballot(), promised, start_of(layout)}) + kBallotStep;
  if (to_number(layout) > kStrongLayoutVersionMax || layout_of(next) != to_number(layout)) {
    return nullptr;
  }
  held = {.last_stamp = next, .is_lost = false};
  return &held;
}

void Ballots::establish(Slot slot, Stamp ballot, int n) {
  DYNAKV_CHECK(n > 0 && n < std::numeric_limits<std::uint16_t>::digits);
  Held& held = held_[to_number(slot)];
  if (held.ballot() == ballot) held.established |= static_cast<std::uint16_t>(1U << n);
}

void Ballots::lose(Slot slot, Stamp ballot, Stamp rival) {
  Held& held = held_[to_number(slot)];
  if (held.ballot() > std::max(ballot, rival)) return;
  if (held.ballot() != ballot && held.ballot() == rival && !held.is_lost) return;
  held = {.last_stamp = std::max(held.ballot(), ballot_of(rival))};
}

void Ballots::lose_all() {
  for (Held& held : held_) held.is_lost = true;
}

}  // namespace dynakv::strong
