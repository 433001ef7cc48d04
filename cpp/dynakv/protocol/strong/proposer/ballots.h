// The ballots under which this node proposes, one for each slot.
#pragma once

#include <cstdint>
#include <vector>

#include "dynakv/domain/strong/stamp.h"
#include "dynakv/protocol/strong/replica/promises.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {

class Ballots {
 public:
  struct Held {
    /// The last stamp that was used under the ballot.
    Stamp last_stamp = 0;
    /// Bit N: a majority of the first N owners has promised it. Only then are the records with
    /// stamps of this ballot known to be this process's own.
    std::uint16_t established = 0;
    bool is_lost = true;
    Voters::Subset last_quorum = 0;

    Stamp ballot() const { return ballot_of(last_stamp); }
    bool is_established(int n) const { return (established >> n & 1) != 0; }
  };

  explicit Ballots(const Promises& promises) : promises_(promises) {}

  /// The slot's ballot, with room for `stamp_count` more stamps; a higher one is taken if need be.
  /// Null if the layout has no ballots left.
  Held* take(Slot slot, LayoutVersion layout, std::uint64_t stamp_count);
  void establish(Slot slot, Stamp ballot, int n);
  /// Gives up `ballot` unless a later one was taken since. The next one will exceed `rival`.
  void lose(Slot slot, Stamp ballot, Stamp rival);
  void lose_all();
  /// Those that have last confirmed the slot's ballot. REQUIRES: one was taken.
  Voters::Subset& last_quorum(Slot slot) { return held_[to_number(slot)].last_quorum; }

 private:
  const Promises& promises_;
  /// By slot; empty until the first ballot.
  std::vector<Held> held_;
};

}  // namespace dynakv::strong
