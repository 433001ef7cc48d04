// Schedules in which a consumer misses a change unless a certain rule of feeds holds.
//
// They run in a StagedCluster. The consumer has caught up before the first event, and runs only if
// an event says so.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace dynakv {

struct FeedSchedule {
  /// The FeedCanary that it exposes.
  std::string_view bug;
  std::string_view events;
  /// The cursor expires if all rules hold.
  bool expires = false;
};

// clang-format off
inline constexpr std::array kFeedSchedules{
    FeedSchedule{"repairs_have_no_entries",
                 "lone:ABC follow beside:A miss:A copy:B damage:C heal trim:B"},
    FeedSchedule{"expiry_has_no_entry", "put_expiring follow wait"},
    FeedSchedule{"heads_name_no_items", "put_item cut:ABC hide:A"},
    FeedSchedule{"copies_are_not_listed", "lone:A miss:A crash:B move:DEF heal restart:B finish"},
    FeedSchedule{"marks_are_volatile",
                 "lone:A miss:A crash:B move:DEF heal crash:DEF restart:BDEF finish"},
    FeedSchedule{"coming_owner_lists_early",
                 "lone:A miss:A crash:BG move:DEF heal restart:B crash:A follow restart:AG finish"},
    FeedSchedule{"any_recovery_is_silent",
                 "lone:ABC follow beside:A miss:A copy:B damage:C heal trim:B"},
    FeedSchedule{"majority_vouches", "lone:A miss:A copy:B move:ABD finish wipe:B heal"},
    FeedSchedule{"settling_lists_nothing",
                 "lone:A miss:A copy:B move:ABD switch settle finish wipe:B heal"},
    FeedSchedule{"unlisted_owner_vouches",
                 "lone:A miss:A copy:B move:ABX switch crash:X settle move:ABY switch restart:X "
                 "finish wipe:B heal"},
    FeedSchedule{"first_batch_has_no_reset", "put follow clear", true},
    FeedSchedule{"cursor_outlives_clear", "put follow clear", true},
    FeedSchedule{"scan_precedes_positions", "put_many rescan put_many"},
    FeedSchedule{"new_member_begins_at_end", "move:XYZ finish put"},
    FeedSchedule{"feed_reads_one_owner", "lone:A copy:B miss:AB"},
    FeedSchedule{"feed_reads_do_not_repair",
                 "put follow lone:A crash:B follow crash:A restart:B beside:B follow"},
    FeedSchedule{"lost_journal_is_no_loss", "put wipe:A heal wipe:B heal wipe:C heal", true},
    FeedSchedule{"unknown_journal_is_no_loss",
                 "move:XYZ finish put wipe:X heal wipe:Y heal wipe:Z heal", true},
    FeedSchedule{"departure_is_no_loss",
                 "move:XYZ finish put dead:X heal dead:Y heal dead:Z heal", true},
    FeedSchedule{"any_idle_member_is_exempt",
                 "move:XYZ finish move:ABC finish follow move:XYZ finish put move:ABC finish wait",
                 true},
    FeedSchedule{"gap_is_no_loss", "put trim:ABC", true},
    FeedSchedule{"gap_is_forgiven", "lone:A miss:A copy:B trim:B follow wipe:C heal", true},
    FeedSchedule{"recovery_is_not_awaited",
                 "lone:A miss:A cut:CAB wipe:C follow copy:B mend heal wipe:B heal", true},
    FeedSchedule{"one_pass_forgives",
                 "lone:A miss:A cut:CAB wipe:C run hide:B copy:B mend heal idle kill wipe:B heal",
                 true},
};
// clang-format on

enum class FeedVerdict : std::uint8_t { equal, equal_after_reset, differs, went_back, stuck };

/// Runs the events, heals the cluster, and compares the consumer's copy with the bucket.
FeedVerdict run_feed_schedule(std::string_view events, std::uint64_t seed);

}  // namespace dynakv
