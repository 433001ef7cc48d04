// SlotExchange: brings all members to their number of slots with the fewest moves.
//
// At first each slot has those of its old owners that it may keep, and gaps. While a member has too
// many slots and another too few, a slot passes from the one to the other, or along a chain: a
// gives a slot to b, and b another one to c. Always the chain that moves least is taken, and of
// these the shortest. So the result moves as little as any assignment with these numbers can.
//
// Invariants: 1. no slot ever has a member twice, or breaks the rule for zones; 2. after each chain
// no assignment in which all members have as many slots as now moves less; 3. a pure function.
//
// Source: successive shortest paths for flows of least cost (Ahuja, Magnanti and Orlin, "Network
// Flows", 1993, §9.7). A slot's places, zones and members are the network, folded into one arc for
// each two members that can pass a slot on. Whole numbers in, whole numbers out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/base/types.h"
#include "dynakv/domain/layout/claims.h"

namespace dynakv {

/// Stands in a table of owners where a slot has a gap.
inline constexpr std::uint16_t kNobody = 0xffff;

/// What the exchange has to reach. All tables have `copies` members for each slot.
struct ExchangeTask {
  std::size_t copies = 0;
  /// Who had the slot before; kNobody for members that left.
  std::vector<std::uint16_t> before;
  /// For each position among a slot's owners, and each member, in how many slots it is to stand
  /// there. Only a member's sum binds; the rest says which of its slots it should rather give away.
  std::vector<std::vector<std::int32_t>> targets;
  /// Copies of one slot that may share a zone with another one, and the most for each zone.
  std::size_t zone_repeats_max = 0;
  std::vector<std::size_t> zone_copies_max;
  /// Who may own each slot, equally many for each; when empty, every member may.
  std::vector<std::uint16_t> choices;
};

class SlotExchange {
 public:
  /// Both must outlive this.
  SlotExchange(const std::vector<Place>& places, const ExchangeTask& task);

  /// The new owners of all slots. Without `choices` every target is met, if targets are the fair
  /// shares rounded up or down; with them, as nearly as the choices allow.
  std::vector<std::uint16_t> run();

 private:
  /// Distances count moves, and among equal ones the steps of the chain.
  static constexpr std::int32_t kStep = 1;
  static constexpr std::int32_t kMove = 1 << 16;
  static constexpr std::int32_t kFar = 1 << 30;

  /// A slot that one of its owners, or a gap, would leave.
  struct Vacancy {
    std::uint16_t slot = 0;
    std::uint16_t leaver = kNobody;
    /// The leaver did not own the slot before, so that a copy less moves without it.
    bool has_moved = false;
    std::size_t zone_repeats = 0;
  };

  /// A part of a chain: the giver, or a gap, passes the slot to the taker.
  struct Step {
    std::uint16_t giver = kNobody;
    std::uint16_t taker = kNobody;
    std::uint16_t slot = 0;
  };

  std::span<std::uint16_t> owners(std::size_t slot);
  std::span<const std::uint16_t> owners(std::size_t slot) const;
  std::span<const std::uint16_t> owners_before(std::size_t slot) const;
  std::span<const std::uint16_t> choices(std::size_t slot) const;
  std::size_t open_slot_count(std::uint16_t member) const;
  std::uint16_t open_slot(std::uint16_t member, std::size_t index) const;

  /// Slots that the member has too many; for kNobody, the gaps.
  std::int32_t& excess(std::uint16_t member) { return member == kNobody ? gaps_ : excess_[member]; }
  std::int32_t& position_excess(std::uint16_t member, std::size_t position) {
    return position_excess_[member * task_.copies + position];
  }
  bool has_too_many(std::uint16_t member) { return excess(member) > 0; }
  bool has_too_few(std::uint16_t member) { return excess(member) < 0; }
  std::int32_t distance_of(std::uint16_t owner) const {
    return owner == kNobody ? 0 : distances_[owner];
  }

  Vacancy vacancy(std::size_t slot, std::uint16_t leaver) const;
  bool fits_zone(const Vacancy& vacancy, std::uint16_t zone) const;
  bool fits(const Vacancy& vacancy, std::uint16_t member) const;
  int moves(const Vacancy& vacancy, std::uint16_t member) const;
  bool is_within_rules(std::size_t slot) const;
  void replace(std::size_t slot, std::uint16_t leaver, std::uint16_t member);
  void put(std::size_t slot, std::size_t position, std::uint16_t member);

  void keep_old_owners();
  std::int32_t measure_distances();
  bool offer(const Vacancy& vacancy);
  bool offer_to_zones(const Vacancy& vacancy);
  bool offer_to(const Vacancy& vacancy, std::uint16_t member);
  bool pass_on(std::int32_t cost);
  std::vector<Step> find_chain(std::uint16_t last);
  std::optional<Step> find_step(std::uint16_t taker);
  bool can_give(std::uint16_t member, std::size_t position);
  bool take_steps(const std::vector<Step>& steps);
  void fill_gaps();

  const std::vector<Place>& places_;
  const ExchangeTask& task_;
  std::vector<std::vector<std::uint16_t>> zones_;
  /// In which order members look for slots, and with which claim they begin: another one after each
  /// change, or two members would meet in the same slots again and again.
  ClaimOrder order_;
  std::size_t first_claim_ = 0;
  std::vector<std::uint16_t> members_;
  /// For each member the slots whose choices name it.
  std::vector<std::vector<std::uint16_t>> open_slots_;
  std::vector<std::uint16_t> owners_;
  std::vector<std::int32_t> excess_;
  std::vector<std::int32_t> position_excess_;
  std::int32_t gaps_ = 0;
  /// While true, members give slots only from positions at which they stand too often.
  bool is_careful_ = false;
  /// For each member the length of the shortest chain by which it can get one more slot.
  std::vector<std::int32_t> distances_;
  /// For each member how many of its open slots it has looked at in search of a giver.
  std::vector<std::size_t> searches_;
  /// For each zone the greatest distance of its members when last looked at, and the greatest of
  /// all zones: who offers more need not ask.
  std::vector<std::int32_t> zone_distance_max_;
  std::int32_t distance_max_ = kFar;
};

}  // namespace dynakv
