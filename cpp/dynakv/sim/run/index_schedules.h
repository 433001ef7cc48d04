// Schedules in which a query or a node's entries are wrong unless a certain rule of indexes holds.
//
// They run in a StagedCluster. "write=ab:AB" replaces the key's values with one that has the terms
// a and b, and reaches only A and B; "beside" writes a sibling. The term L is longer than an entry.
// O is oversize, and P and Q are so together. "find:XY" runs queries that list while X is down, and
// get while Y is. Every schedule ends with queries of the healed cluster.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace dynakv {

struct IndexSchedule {
  /// The IndexCanary that it exposes.
  std::string_view bug;
  std::string_view events;
};

// clang-format off
inline constexpr std::array kIndexSchedules{
    IndexSchedule{"recovery_skips_entries", "create write=a:ABC wipe:A heal"},
    IndexSchedule{"erasure_skips_entries", "create write=a:ABC move:DEF finish wait"},
    IndexSchedule{"first_sibling_only", "create write=a:ABC beside=e:ABC"},
    IndexSchedule{"pool_replaces_siblings", "create write=P:AB beside=Q:A find:BA"},
    IndexSchedule{"entries_wait_for_build", "slow write=a:ABC create step write=e:ABC"},
    IndexSchedule{"build_skips_unreadable", "write=a:ABC twin corrupt:A create"},
    IndexSchedule{"clear_keeps_id", "create write=a:ABC clear"},
    IndexSchedule{"unbuilt_slot_counts", "slow write=a:ABC create find"},
    IndexSchedule{"incomplete_slot_counts", "create write=a:AB crash:A wipe:B idle idle find"},
    IndexSchedule{"one_owner_is_enough", "create write=a:AB crash:AB find"},
    IndexSchedule{"members_not_slots", "create write=ae:BC crash:BC find"},
    IndexSchedule{"furthest_frontier", "create fill short:ABCDEFG find"},
    IndexSchedule{"oversize_is_not_listed", "create write=O:ABC"},
    IndexSchedule{"cut_stop_is_excluded", "create write=L:ABC"},
    IndexSchedule{"entry_is_trusted", "create write=a:ABC write=e:AB find:D"},
    IndexSchedule{"one_place_for_all_siblings", "create write=c:ABC beside=a:C find:C"},
    IndexSchedule{"siblings_are_forgotten", "create write=b:ABC beside=cd:ABC"},
};
// clang-format on

/// Returns the first thing that is wrong; empty if nothing is.
std::string run_index_schedule(std::string_view events, std::uint64_t seed);

}  // namespace dynakv
