#include "dynakv/domain/layout/planner.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/domain/layout/placement.h"
#include "dynakv/domain/layout/shares.h"
#include "dynakv/domain/layout/slot_exchange.h"
#include "dynakv/domain/layout/slot_targets.h"

namespace dynakv {
namespace {

/// The first `copies` owners of each slot as indices into `places`; kNobody for who left.
std::vector<std::uint16_t> owners_among(const std::vector<Place>& places, const Assignment& parent,
                                        std::size_t copies) {
  std::vector<std::uint16_t> index_now;
  for (const NodeId& id : parent.members) {
    const auto found = std::lower_bound(places.begin(), places.end(), id,
                                        [](const Place& a, const NodeId& b) { return a.id < b; });
    const bool stays = found != places.end() && found->id == id;
    index_now.push_back(stays ? static_cast<std::uint16_t>(found - places.begin()) : kNobody);
  }
  std::vector<std::uint16_t> owners(kSlotCount * copies, kNobody);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    for (std::size_t i = 0; i < std::min(copies, parent.copies); ++i) {
      owners[slot * copies + i] = index_now[parent.owners_of(slot)[i]];
    }
  }
  return owners;
}

/// For each member the slots it is to have among the first `copies` owners.
std::vector<std::uint32_t> prefix_targets(const std::vector<Place>& places, std::size_t copies,
                                          const std::vector<std::uint16_t>& before) {
  const std::size_t width = before.size() / kSlotCount;
  std::vector<std::uint32_t> held(places.size());
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (i % width < copies && before[i] != kNobody) ++held[before[i]];
  }
  return slot_targets(places, copies, held);
}

ExchangeTask task_for(const std::vector<Place>& places, std::size_t copies,
                      std::vector<std::uint16_t> before) {
  ExchangeTask task;
  task.copies = copies;
  std::vector<std::uint32_t> shorter(places.size());
  for (std::size_t prefix = 1; prefix <= copies; ++prefix) {
    const std::vector<std::uint32_t> targets = prefix_targets(places, prefix, before);
    std::vector<std::int32_t>& at_position = task.targets.emplace_back();
    for (std::size_t member = 0; member < places.size(); ++member) {
      at_position.push_back(static_cast<std::int32_t>(targets[member] - shorter[member]));
    }
    shorter = targets;
  }
  task.before = std::move(before);
  task.zone_repeats_max = zone_repeats_max(places, copies);
  task.zone_copies_max = zone_copies_max(places, copies);
  return task;
}

/// Chooses the first `copies` owners of each slot among the first `copies` + 1.
void settle_prefix(const std::vector<Place>& places, std::size_t copies,
                   std::vector<std::uint16_t> before, Assignment& next) {
  ExchangeTask task = task_for(places, copies, std::move(before));
  // A zone's share of fewer copies may be less than the owners leave to it.
  std::fill(task.zone_copies_max.begin(), task.zone_copies_max.end(), copies);
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto owners = next.owners_of(slot).first(copies + 1);
    task.choices.insert(task.choices.end(), owners.begin(), owners.end());
  }
  const std::vector<std::uint16_t> chosen = SlotExchange(places, task).run();
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    const auto first = chosen.begin() + static_cast<std::ptrdiff_t>(slot * copies);
    const auto last = first + static_cast<std::ptrdiff_t>(copies);
    const auto owners = std::span(next.owners).subspan(slot * next.copies, copies + 1);
    const auto left_out = std::find_if(owners.begin(), owners.end(), [&](std::uint16_t owner) {
      return std::find(first, last, owner) == last;
    });
    std::rotate(left_out, left_out + 1, owners.end());
  }
}

}  // namespace

Assignment plan_assignment(const Assignment& parent, const std::vector<Place>& places,
                           std::size_t copies) {
  DYNAKV_CHECK(!places.empty() && copies > 0);
  Assignment next;
  for (const Place& place : places) {
    next.members.push_back(place.id);
  }
  next.copies = std::min(copies, places.size());
  if (parent.members.empty()) {
    const Assignment draft{next.members, next.copies, place_slots(places, next.copies)};
    return plan_assignment(draft, places, copies);
  }
  const ExchangeTask task =
      task_for(places, next.copies, owners_among(places, parent, next.copies));
  next.owners = SlotExchange(places, task).run();
  for (std::size_t prefix = next.copies - 1; prefix > 0; --prefix) {
    settle_prefix(places, prefix, owners_among(places, parent, prefix), next);
  }
  return next;
}

}  // namespace dynakv
