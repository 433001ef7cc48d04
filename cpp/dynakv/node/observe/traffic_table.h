// Counts requests and bytes by name, for a bounded number of names.
//
// Further names count together, under the empty one. Among those, a majority vote finds one that
// dominates, and each second it may take the place of the quietest.
//
// Threads: the node's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "dynakv/base/time.h"
#include "dynakv/protocol/messages/admin/node_activity.h"

namespace dynakv {

inline constexpr std::size_t kTrafficNameCountMax = 64;

class TrafficTable {
 public:
  /// Stands for a name until that loses its row, and then for the empty name.
  struct Place {
    std::uint8_t row = 0;
    std::uint32_t generation = 0;
  };

  Place add_request(Instant now, BytesView name, std::size_t bytes);
  void add_reply(Place place, std::size_t bytes) { rows_[row_of(place)].total.bytes_sent += bytes; }

  BytesView name_at(Place place) const { return rows_[row_of(place)].total.name; }
  /// Since the node's start, or since the name has had its place.
  std::vector<Traffic> totals() const;
  /// For each minute, as in the last five to ten seconds. Idle names are left out.
  std::vector<Traffic> rates(Instant now);

 private:
  struct Row {
    Traffic total;
    /// At the start of the present window, and of the one before.
    Traffic at_start;
    Traffic at_previous_start;
    /// The number of names that had this row before.
    std::uint32_t generation = 0;

    std::uint64_t recent_cost() const;
  };

  std::uint8_t row_of(Place place) const {
    return rows_[place.row].generation == place.generation ? place.row : 0;
  }
  std::uint8_t row_for(BytesView name, std::uint64_t cost);
  void follow(Instant now);
  void promote_candidate();

  std::vector<Row> rows_{Row()};
  std::map<Bytes, std::uint8_t, std::less<>> places_{{Bytes(), 0}};
  std::uint8_t last_ = 0;
  Bytes candidate_;
  std::uint64_t candidate_lead_ = 0;
  Instant followed_at_;
  Instant started_at_;
  Instant previous_started_at_;
};

}  // namespace dynakv
