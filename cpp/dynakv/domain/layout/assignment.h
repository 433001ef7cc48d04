// Assignment: who owns each slot, as data that a layout carries and its children start from.
//
// Nobody computes it again, so a better planner moves data only when members change, and never on
// an upgrade.
//
// Invariants: 1. members are sorted by id, each once; 2. each slot has `copies` different owners;
// 3. a bucket with fewer copies is held by the first of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "dynakv/base/types.h"

namespace dynakv {

struct Assignment {
  std::vector<NodeId> members;
  /// Owners of each slot: the largest N, or all members when there are fewer.
  std::size_t copies = 0;
  /// For each slot its owners as indices into `members`.
  std::vector<std::uint16_t> owners;

  /// REQUIRES: slot < kSlotCount.
  std::span<const std::uint16_t> owners_of(std::size_t slot) const {
    return std::span(owners).subspan(slot * copies, copies);
  }
  /// The same by their ids.
  std::vector<NodeId> owner_ids(std::size_t slot) const {
    std::vector<NodeId> ids;
    for (const std::uint16_t owner : owners_of(slot)) ids.push_back(members[owner]);
    return ids;
  }

  bool operator==(const Assignment&) const = default;
};

}  // namespace dynakv
