#include "dynakv/domain/layout/slot_exchange.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/base/hash.h"

namespace dynakv {
namespace {

bool is_listed(std::span<const std::uint16_t> members, std::uint16_t member) {
  return std::find(members.begin(), members.end(), member) != members.end();
}

}  // namespace

SlotExchange::SlotExchange(const std::vector<Place>& places, const ExchangeTask& task)
    : places_(places),
      task_(task),
      zones_(task.zone_copies_max.size()),
      order_(places),
      members_(places.size()),
      open_slots_(places.size()),
      owners_(kSlotCount * task.copies, kNobody),
      excess_(places.size()),
      position_excess_(places.size() * task.copies),
      gaps_(static_cast<std::int32_t>(owners_.size())),
      distances_(places.size()),
      searches_(places.size()),
      zone_distance_max_(zones_.size()) {
  std::iota(members_.begin(), members_.end(), std::uint16_t{0});
  for (const Place& place : places) {
    first_claim_ = hash64_of_pair(first_claim_, place.id.low) % kSlotCount;
  }
  for (const std::uint16_t member : members_) {
    zones_[places[member].zone].push_back(member);
    for (std::size_t position = 0; position < task.copies; ++position) {
      position_excess(member, position) = -task.targets[position][member];
      excess_[member] -= task.targets[position][member];
    }
  }
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (const std::uint16_t member : choices(slot)) {
      open_slots_[member].push_back(static_cast<std::uint16_t>(slot));
    }
  }
}

std::span<std::uint16_t> SlotExchange::owners(std::size_t slot) {
  return std::span(owners_).subspan(slot * task_.copies, task_.copies);
}

std::span<const std::uint16_t> SlotExchange::owners(std::size_t slot) const {
  return std::span(owners_).subspan(slot * task_.copies, task_.copies);
}

std::span<const std::uint16_t> SlotExchange::owners_before(std::size_t slot) const {
  return std::span(task_.before).subspan(slot * task_.copies, task_.copies);
}

std::span<const std::uint16_t> SlotExchange::choices(std::size_t slot) const {
  const std::size_t count = task_.choices.size() / kSlotCount;
  return std::span(task_.choices).subspan(slot * count, count);
}

std::size_t SlotExchange::open_slot_count(std::uint16_t member) const {
  return task_.choices.empty() ? kSlotCount : open_slots_[member].size();
}

/// Each member looks at the slots in an order of its own. In a common one, members that join
/// together would take the same slots, and few others could help when one of them fails.
std::uint16_t SlotExchange::open_slot(std::uint16_t member, std::size_t index) const {
  return task_.choices.empty()
             ? order_.slot_of_claim(member,
                                    static_cast<std::uint16_t>((index + first_claim_) % kSlotCount))
             : open_slots_[member][index];
}

SlotExchange::Vacancy SlotExchange::vacancy(std::size_t slot, std::uint16_t leaver) const {
  const bool has_moved = leaver != kNobody && !is_listed(owners_before(slot), leaver);
  Vacancy vacancy{static_cast<std::uint16_t>(slot), leaver, has_moved, 0};
  const auto members = owners(slot);
  for (std::size_t i = 1; i < members.size(); ++i) {
    const auto shares_zone = [&](std::uint16_t other) {
      return other != kNobody && other != leaver && places_[other].zone == places_[members[i]].zone;
    };
    vacancy.zone_repeats += members[i] != kNobody && members[i] != leaver &&
                            std::any_of(members.begin(), members.begin() + i, shares_zone);
  }
  return vacancy;
}

bool SlotExchange::fits_zone(const Vacancy& vacancy, std::uint16_t zone) const {
  std::size_t copies = 0;
  for (const std::uint16_t owner : owners(vacancy.slot)) {
    copies += owner != kNobody && owner != vacancy.leaver && places_[owner].zone == zone;
  }
  return copies == 0 ||
         (vacancy.zone_repeats < task_.zone_repeats_max && copies < task_.zone_copies_max[zone]);
}

bool SlotExchange::fits(const Vacancy& vacancy, std::uint16_t member) const {
  return !is_listed(owners(vacancy.slot), member) && fits_zone(vacancy, places_[member].zone);
}

/// How many more copies move when the member takes the place.
int SlotExchange::moves(const Vacancy& vacancy, std::uint16_t member) const {
  return !is_listed(owners_before(vacancy.slot), member) - vacancy.has_moved;
}

void SlotExchange::replace(std::size_t slot, std::uint16_t leaver, std::uint16_t member) {
  const auto members = owners(slot);
  const auto found = std::find(members.begin(), members.end(), leaver);
  put(slot, static_cast<std::size_t>(found - members.begin()), member);
}

void SlotExchange::put(std::size_t slot, std::size_t position, std::uint16_t member) {
  const std::uint16_t leaver = std::exchange(owners(slot)[position], member);
  --excess(leaver);
  ++excess(member);
  if (leaver != kNobody) --position_excess(leaver, position);
  if (member != kNobody) ++position_excess(member, position);
}

void SlotExchange::keep_old_owners() {
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (std::size_t position = 0; position < task_.copies; ++position) {
      const std::uint16_t member = owners_before(slot)[position];
      if (member != kNobody && (task_.choices.empty() || is_listed(choices(slot), member)) &&
          fits(vacancy(slot, kNobody), member)) {
        put(slot, position, member);
      }
    }
  }
}

/// Measures how far each member is from one with too many slots (Bellman and Ford), and returns the
/// least distance of one with too few.
std::int32_t SlotExchange::measure_distances() {
  for (const std::uint16_t member : members_) {
    distances_[member] = has_too_many(member) ? 0 : kFar;
  }
  std::fill(zone_distance_max_.begin(), zone_distance_max_.end(), kFar);
  distance_max_ = kFar;
  // In each round, members offer their slots that came nearer since they last did; gaps do it once.
  std::vector<std::int32_t> offered(places_.size(), kFar);
  bool is_first = true;
  for (bool changed = true; changed; is_first = false) {
    changed = false;
    const std::vector<std::int32_t> known = distances_;
    for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
      for (const std::uint16_t owner : owners(slot)) {
        if (owner == kNobody ? is_first : known[owner] < offered[owner]) {
          changed |= offer(vacancy(slot, owner));
        }
      }
    }
    offered = known;
  }
  std::int32_t least = kFar;
  for (const std::uint16_t member : members_) {
    least = has_too_few(member) ? std::min(least, distances_[member]) : least;
  }
  return least;
}

/// Offers the slot to all who could take it from its leaver.
bool SlotExchange::offer(const Vacancy& vacancy) {
  const bool is_open = task_.choices.empty();
  bool changed = false;
  for (const std::uint16_t member : is_open ? owners_before(vacancy.slot) : choices(vacancy.slot)) {
    changed |= member != kNobody && offer_to(vacancy, member);
  }
  return (is_open && offer_to_zones(vacancy)) || changed;
}

/// Passes over zones in which nobody can gain: nearly all, once the first slots were looked at.
bool SlotExchange::offer_to_zones(const Vacancy& vacancy) {
  const std::int32_t distance =
      distance_of(vacancy.leaver) + kStep + (vacancy.has_moved ? 0 : kMove);
  bool changed = false;
  for (std::size_t zone = 0; distance < distance_max_ && zone < zones_.size(); ++zone) {
    if (distance >= zone_distance_max_[zone] ||
        !fits_zone(vacancy, static_cast<std::uint16_t>(zone))) {
      continue;
    }
    zone_distance_max_[zone] = 0;
    for (const std::uint16_t member : zones_[zone]) {
      changed |= offer_to(vacancy, member);
      zone_distance_max_[zone] = std::max(zone_distance_max_[zone], distances_[member]);
    }
    distance_max_ = *std::max_element(zone_distance_max_.begin(), zone_distance_max_.end());
  }
  return changed;
}

bool SlotExchange::offer_to(const Vacancy& vacancy, std::uint16_t member) {
  const std::int32_t distance =
      distance_of(vacancy.leaver) + kStep + moves(vacancy, member) * kMove;
  if (distance >= distances_[member] || !fits(vacancy, member)) {
    return false;
  }
  distances_[member] = distance;
  return true;
}

/// Finds steps along which a slot can come to `last` from a member with too many, the last step
/// first; none when all were tried. Each step is as long as the distances differ, so that the whole
/// chain is one of the shortest.
std::vector<SlotExchange::Step> SlotExchange::find_chain(std::uint16_t last) {
  std::vector<Step> steps;
  std::uint16_t taker = last;
  while (true) {
    const std::optional<Step> step = find_step(taker);
    if (step) {
      steps.push_back(*step);
      taker = step->giver;
      if (distance_of(taker) == 0) {
        return steps;
      }
    } else if (steps.empty()) {
      return steps;
    } else {
      taker = steps.back().taker;
      steps.pop_back();
    }
  }
}

/// Goes on where the taker's last search ended; nothing when no slot is left.
std::optional<SlotExchange::Step> SlotExchange::find_step(std::uint16_t taker) {
  for (std::size_t& done = searches_[taker]; done < open_slot_count(taker); ++done) {
    const std::uint16_t slot = open_slot(taker, done);
    for (std::size_t i = 0; i < task_.copies; ++i) {
      const std::size_t position = (slot + i) % task_.copies;
      const std::uint16_t giver = owners(slot)[position];
      const std::int32_t length = distances_[taker] - distance_of(giver);
      if (length <= kStep + kMove && length >= kStep - kMove && can_give(giver, position)) {
        const Vacancy left = vacancy(slot, giver);
        if (length == kStep + moves(left, taker) * kMove && fits(left, taker)) {
          return Step{giver, taker, slot};
        }
      }
    }
  }
  return std::nullopt;
}

bool SlotExchange::can_give(std::uint16_t member, std::size_t position) {
  if (distance_of(member) != 0) {
    return searches_[member] < open_slot_count(member);
  }
  return has_too_many(member) &&
         (!is_careful_ || member == kNobody || position_excess(member, position) > 0);
}

/// Takes all steps, or none when together they would break a rule.
bool SlotExchange::take_steps(const std::vector<Step>& steps) {
  std::size_t done = 0;
  while (done < steps.size() && is_listed(owners(steps[done].slot), steps[done].giver)) {
    replace(steps[done].slot, steps[done].giver, steps[done].taker);
    ++done;
  }
  const bool is_sound = done == steps.size() &&
                        std::all_of(steps.begin(), steps.end(),
                                    [&](const Step& step) { return is_within_rules(step.slot); });
  while (!is_sound && done > 0) {
    --done;
    replace(steps[done].slot, steps[done].taker, steps[done].giver);
  }
  return is_sound;
}

/// Passes on slots along all chains that move `cost` copies.
bool SlotExchange::pass_on(std::int32_t cost) {
  std::fill(searches_.begin(), searches_.end(), 0);
  bool changed = false;
  for (const std::uint16_t member : members_) {
    while (has_too_few(member) && distances_[member] / kMove == cost) {
      const std::vector<Step> steps = find_chain(member);
      if (steps.empty()) {
        break;
      }
      const bool was_possible = take_steps(steps);
      changed |= was_possible;
      searches_[member] += !was_possible;
    }
  }
  return changed;
}

bool SlotExchange::is_within_rules(std::size_t slot) const {
  const auto members = owners(slot);
  return std::all_of(members.begin(), members.end(), [&](std::uint16_t member) {
    return member == kNobody || (std::count(members.begin(), members.end(), member) == 1 &&
                                 fits_zone(vacancy(slot, member), places_[member].zone));
  });
}

/// Choices may leave no way to meet all targets; then the least loaded choice takes the slot.
void SlotExchange::fill_gaps() {
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    while (is_listed(owners(slot), kNobody)) {
      const Vacancy gap = vacancy(slot, kNobody);
      std::uint16_t best = kNobody;
      for (const std::uint16_t member : choices(slot)) {
        if (fits(gap, member) && (best == kNobody || excess(member) < excess(best))) {
          best = member;
        }
      }
      DYNAKV_CHECK(best != kNobody);
      replace(slot, kNobody, best);
    }
  }
}

std::vector<std::uint16_t> SlotExchange::run() {
  keep_old_owners();
  for (std::int32_t least = measure_distances(); least < kFar; least = measure_distances()) {
    bool has_changed = false;
    for (const bool is_careful : {true, false}) {
      is_careful_ = is_careful;
      has_changed |= pass_on(least / kMove);
    }
    DYNAKV_CHECK(has_changed);
  }
  fill_gaps();
  return std::move(owners_);
}

}  // namespace dynakv
