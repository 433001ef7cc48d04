#include "dynakv/protocol/strong/replica/slot_gains.h"

#include <algorithm>
#include <optional>

#include "dynakv/domain/layout/dead_members.h"
#include "dynakv/protocol/strong/canary.h"

namespace dynakv::strong {
namespace {

/// Layout versions from the start of a move until it has settled.
constexpr std::uint64_t kMoveVersions = 3;

/// One node's places among the owners of one bucket.
class Places {
 public:
  Places(const Ring* ring, const NodeId& self, int n, int other_n)
      : ring_(ring),
        self_(ring != nullptr ? ring->index_of(self) : std::nullopt),
        n_(n),
        other_n_(other_n) {}

  bool is_read(Slot slot) const { return self_ && has_self(ring_->owners(slot, n_)); }
  bool is_other(Slot slot) const { return self_ && has_self(ring_->others(slot, other_n_)); }

 private:
  bool has_self(std::span<const std::uint16_t> owners) const {
    return std::ranges::find(owners, self_) != owners.end();
  }

  const Ring* ring_;
  std::optional<std::uint16_t> self_;
  int n_;
  int other_n_;
};

}  // namespace

SlotGains slot_gains(const Placement& before, const Placement& after, const NodeId& self,
                     BytesView bucket, bool is_emptied) {
  const Layout& next = *after.layout;
  const int n = next.properties_of(bucket).n;
  const int other_n = next.other_properties_of(bucket).n;
  const Layout* last = before.layout;
  const bool existed = last != nullptr && !is_emptied;
  const Places now(after.ring, self, n, other_n);
  const Places was(before.ring, self, existed ? last->properties_of(bucket).n : n,
                   existed ? last->other_properties_of(bucket).n : n);

  const std::uint64_t known = last != nullptr ? to_number(last->version) : 0;
  const std::uint64_t begun_from = to_number(next.move.begun_from);
  // Nothing was written yet, or all was written to the present owners.
  const bool has_nothing_to_copy =
      (is_emptied && to_number(next.version) == known + 1) || begun_from == 0;
  const bool begins_move = next.move.stage == MoveStage::moving && begun_from >= known;
  const bool was_moving = last != nullptr && last->move.stage == MoveStage::moving;
  // The places of a dead member are filled without the new owner's knowledge.
  const bool may_have_dead =
      last != nullptr && begun_from >= known && !missing_members(*last, next).empty();

  SlotGains gains;
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    const bool is_read = now.is_read(slot);
    const bool is_other = now.is_other(slot);
    gains.held[i] = is_read || is_other;
    if (has_nothing_to_copy || !gains.held[i]) continue;
    if (!is_read) {
      gains.lacking[i] = begins_move || (!was.is_read(slot) && !was.is_other(slot));
    } else if (!was.is_read(slot)) {
      gains.lacking[i] = !was_moving || !was.is_other(slot) || may_have_dead;
    } else if (may_have_dead) {
      // It may have lost the slot in a move that it missed, and inherited it again.
      const bool was_leaving = was_moving && !was.is_other(slot) && begun_from > known;
      gains.lacking[i] = was_leaving || begun_from >= known + kMoveVersions;
    }
    gains.shrinking[i] =
        begins_move && is_other && other_n < n && !canary(StrongCanary::shrinking_copies_nothing);
  }
  return gains;
}

}  // namespace dynakv::strong
