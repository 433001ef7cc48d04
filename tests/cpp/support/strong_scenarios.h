// Schedules for strong buckets that random seeds rarely draw. Each returns what a last read finds.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "dynakv/sim/cluster/simulation.h"
#include "tests/cpp/support/strong_owners.h"

namespace dynakv::testing {

inline constexpr PartitionKind kCollection = PartitionKind::collection;
inline constexpr PartitionKind kSingleKey = PartitionKind::single_key;

inline bool asks(const Body& body, AskKind kind) {
  const auto* request = get_if<StrongRequest>(&body);
  return request != nullptr && std::ranges::count(request->asks, kind, &StrongAsk::kind) != 0;
}

/// That owner is not asked to vote.
inline StrongOwners::Rule without(int owner) {
  return [owner](int, int to, const Body& body) {
    return to == owner && holds_alternative<StrongRequest>(body);
  };
}

// The other owners vote in turn, so that each would lack every second write.
inline Bytes votes_of_a_lagging_owner() {
  StrongOwners owners(kCollection);
  int absent = 2;
  owners.holds = [&](int from, int to, const Body& body) {
    return without(absent)(from, to, body) || holds_alternative<StrongPage>(body);
  };
  for (const char* item : {"a", "b", "c", "d", "e", "f"}) {
    owners.write(0, item, "1");
    absent = 3 - absent;
  }
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(1, "a");
}

// Owner 1 learns that the first write was decided only from the head that replaces it.
inline Bytes a_head_that_replaces_effects() {
  StrongOwners owners(kCollection);
  owners.holds = [](int, int to, const Body& body) {
    return without(2)(0, to, body) || asks(body, AskKind::decided) ||
           holds_alternative<StrongPage>(body);
  };
  owners.write(0, "a", "1");
  owners.write(0, "b", "2");
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(1, "a");
}

// An item changes after the page that had it was copied.
inline Bytes a_write_between_pages() {
  StrongOwners owners(kCollection);
  owners.holds = without(2);
  for (const char* item : {"a", "b", "c", "d"}) owners.write(0, item, "old");
  const auto is_later_page = [](int, int, const Body& body) {
    const auto* request = get_if<PartitionPageRequest>(&body);
    return request != nullptr && !request->from.empty();
  };
  owners.holds = is_later_page;
  owners.write(0, "e", "old");
  owners.holds = [&](int from, int to, const Body& body) {
    return is_later_page(from, to, body) || without(2)(from, to, body);
  };
  owners.write(0, "a", "1");
  owners.holds = without(2);
  owners.wait(seconds(1));
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(2, "a");
}

// Owner 2 forgets its promise to owner 1, and is then asked to confirm the ballot of owner 0.
inline Bytes a_forgotten_promise() {
  StrongOwners owners(kSingleKey);
  owners.write(0, {}, "old");
  owners.holds = without(0);
  owners.write(1, {}, "1");
  owners.holds = [](int, int to, const Body& body) {
    return without(1)(0, to, body) || holds_alternative<LayoutProposal>(body);
  };
  owners.wipe(2);
  const Bytes first = owners.read(0, {});
  owners.holds = nullptr;
  return first == "unavailable" ? owners.read(0, {}) : first;
}

inline Bytes a_lost_vote() {
  StrongOwners owners(kSingleKey);
  owners.empties_recovery = true;
  owners.holds = without(1);
  owners.write(0, {}, "1");
  owners.wipe(2);
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(1, {});
}

inline Bytes disks_that_are_lost_in_turn() {
  StrongOwners owners(kCollection);
  owners.write(0, "a", "1");
  owners.wait(seconds(60));
  owners.wipe(2);
  owners.wipe(1);
  owners.crash(0);
  return owners.read(1, "a");
}

inline Bytes n_that_shrinks_twice() {
  StrongOwners owners(kSingleKey, 5);
  owners.empties_recovery = true;
  owners.holds = [](int, int to, const Body& body) {
    return without(1)(0, to, body) || without(2)(0, to, body);
  };
  owners.write(0, {}, "1");
  owners.holds = [](int, int, const Body& body) {
    return holds_alternative<HandoverRequest>(body) || holds_alternative<ReplicaPut>(body);
  };
  owners.set_n(4);
  owners.set_n(3);
  owners.crash(0);
  return owners.read(1, {});
}

// The new owners have copied the slot, and only two of the old ones vote before the switch.
inline Bytes a_write_while_n_grows() {
  StrongOwners owners(kSingleKey, 3, 2);
  owners.empties_recovery = true;
  owners.begin_to_set_n(5);
  owners.wait(milliseconds(50));
  owners.holds = [](int, int to, const Body& body) {
    return holds_alternative<LayoutProposal>(body) ||
           (to >= 2 && holds_alternative<StrongRequest>(body));
  };
  owners.wait(seconds(10));
  owners.write(0, {}, "1");
  const bool was_acknowledged = owners.is_write_acknowledged();
  owners.wait(seconds(3));
  owners.holds = nullptr;
  owners.wait(seconds(60));
  if (!was_acknowledged) owners.write(0, {}, "1");
  owners.crash(0);
  owners.crash(1);
  return owners.read(2, {});
}

// Owner 2 holds a put in its head, and hears of its decision after the item was deleted.
inline Bytes a_put_that_is_applied_late() {
  StrongOwners owners(kCollection);
  owners.write(0, "kept", "1");
  owners.holds = [](int, int to, const Body& body) {
    return to == 2 && asks(body, AskKind::decided);
  };
  owners.write(0, "a", "old");
  owners.holds = [](int, int to, const Body& body) {
    return without(2)(0, to, body) || holds_alternative<StrongPage>(body);
  };
  owners.write(0, "a", {});
  owners.wait(seconds(60));
  owners.deliver_first_held();
  owners.write(0, "b", "1");
  owners.wait(seconds(2));
  return owners.read(2, "a");
}

inline Bytes a_proposal_that_outlives_the_tombstone() {
  StrongOwners owners(kSingleKey);
  owners.holds = [](int, int to, const Body& body) {
    return to == 2 && asks(body, AskKind::accept);
  };
  owners.write(0, {}, "old");
  owners.holds = nullptr;
  owners.write(0, {}, {});
  owners.wait(seconds(60));
  owners.deliver_first_held();
  return owners.read(2, {});
}

// A head with a put is delayed until the item's tombstone has been reaped.
inline Bytes effects_that_outlive_the_tombstone() {
  StrongOwners owners(kCollection);
  owners.keeps_receipts = true;
  owners.write(0, "kept", "1");
  owners.holds = [](int, int to, const Body& body) {
    return to == 2 && asks(body, AskKind::accept);
  };
  owners.write(0, "a", "old");
  owners.holds = nullptr;
  owners.write(0, "a", {});
  owners.wait(seconds(60));
  owners.holds = [](int, int, const Body& body) { return holds_alternative<StrongPage>(body); };
  owners.corrupt(2, "kept");
  owners.deliver_first_held_as_repair();
  owners.wait(seconds(20));
  return owners.read(2, "a");
}

inline Bytes a_clock_that_is_set_back() {
  StrongOwners owners(kSingleKey);
  owners.write(0, {}, "old", seconds(100));
  owners.shift_wall(seconds(200));
  const Bytes first = owners.read(0, {});
  owners.shift_wall(seconds(-200));
  return first == "absent" ? owners.read(0, {}) : first;
}

struct PowerLoss {
  bool is_database = false;
  bool has_group_durability = false;
  /// After the last write, a read follows this much later. Zero: the power fails at once.
  Duration read_after;
};

inline Bytes read_after_power_loss(const PowerLoss& loss, std::uint64_t seed) {
  BucketProperties bucket = apply_properties({}, {{"conflict", "strong"}}).value();
  bucket.is_single_partition = loss.is_database;
  Simulation simulation(
      {.node_count = 3,
       .seed = seed,
       .defaults = bucket,
       .sync_before_effects = loss.has_group_durability,
       .sync_delay_mean = loss.has_group_durability ? microseconds(200) : seconds(5)});
  const int client = simulation.add_client();
  const auto perform = [&](Duration pause, SimOperation operation) {
    simulation.run_for(pause);
    const OperationId id = simulation.start(client, std::move(operation));
    std::optional<Reply> reply;
    simulation.run_until([&] { return reply || (reply = simulation.take_reply(id)); }, seconds(60));
    return std::move(reply).value_or(Reply{}).outcome;
  };
  perform(seconds(20), WriteOperation{.bucket = "s", .key = "earlier", .value = "1"});
  perform({}, WriteOperation{.bucket = "s", .key = "k", .value = "1"});
  if (loss.read_after > Duration{}) perform(loss.read_after, GetOperation{"s", "k"});
  // A proposer that keeps running remembers the others' steps.
  const Ring& ring = simulation.ring();
  const int first = simulation.host_of(ring.node(ring.owners(strong::slot_of_database("s"), 1)[0]));
  for (int node = 0; node < 3; ++node) {
    if (!loss.is_database || node != first) simulation.crash(node, true);
  }
  if (loss.is_database && loss.read_after == Duration{}) simulation.crash(first, true);
  for (int node = 0; node < 3; ++node) {
    EXPECT_TRUE((loss.is_database && node == first) || simulation.restart(node));
  }
  const Body read = perform(seconds(20), GetOperation{"s", "k"});
  const auto* got = get_if<GetReply>(&read);
  return got != nullptr ? strong_value_of(got->object).first : "unavailable";
}

// A power loss spares a random part of what was not synced.
inline Bytes read_after_power_losses(const PowerLoss& loss) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    if (Bytes found = read_after_power_loss(loss, seed); found != "1") return found;
  }
  return "1";
}
inline Bytes a_power_loss_with_os_durability() { return read_after_power_losses({}); }
inline Bytes a_power_loss_after_a_vote() { return read_after_power_losses({true, true}); }
inline Bytes a_power_loss_after_applying() {
  return read_after_power_losses({true, true, milliseconds(100)});
}

inline Bytes a_stop_after_a_decision() {
  StrongOwners owners(kCollection, 3, 0, {.announce_after = seconds(1)});
  owners.write(0, "a", "1");
  EXPECT_EQ(owners.record_of(1, "a"), "");
  owners.begin_stop(0);
  return strong_value_of(owners.record_of(1, "a")).first;
}

inline Bytes a_late_confirmation() {
  StrongOwners owners(kSingleKey);
  owners.write(0, {}, "1");
  owners.read(0, {});
  std::vector<int> asked;
  owners.holds = [&asked](int, int to, const Body& body) {
    if (asks(body, AskKind::confirm)) asked.push_back(to);
    return false;
  };
  owners.read(0, {});
  EXPECT_EQ(asked.size(), 1U);
  owners.holds = without(asked.at(0));
  return owners.read(0, {});
}

/// These owners neither vote, nor propose, nor catch up.
inline StrongOwners::Rule isolating(int one, int other = -1) {
  return [one, other](int from, int to, const Body& body) {
    return (from == one || to == one || from == other || to == other) &&
           (holds_alternative<StrongRequest>(body) ||
            holds_alternative<PartitionPageRequest>(body));
  };
}

inline Bytes a_source_that_has_restarted() {
  StrongOwners owners(kCollection, 3, 0, {.large_item_count = 0});
  owners.write(0, "a", "old");
  owners.holds = isolating(2);
  owners.write(0, "a", "1");
  owners.crash(0);
  owners.start(0);
  owners.write(0, "b", "1");
  owners.holds = nullptr;
  owners.write(0, "c", "1");
  return owners.read(2, "a");
}

// Owners 0 and 4 miss a write. Owner 0 copies it, and is then the source of owner 4.
inline Bytes read_from_a_source_that_has_copied(bool has_later_effects) {
  StrongOwners owners(kCollection, 5, 0, {.large_item_count = 0});
  owners.write(0, "kept", "1");
  owners.holds = isolating(0, 4);
  owners.write(1, "a", "1");
  owners.wait(seconds(10));
  owners.holds = isolating(4);
  EXPECT_EQ(owners.read(0, "a"), "1");
  if (has_later_effects) owners.write(0, "b", "1");
  owners.holds = nullptr;
  return owners.read(4, "a");
}
inline Bytes a_source_that_has_just_copied() { return read_from_a_source_that_has_copied(false); }
inline Bytes a_source_that_has_filled_a_gap() { return read_from_a_source_that_has_copied(true); }

inline Bytes effects_in_slices() {
  StrongOwners owners(kCollection, 3, 0, {.applied_work = 1});
  owners.write_all(0, {"a", "b", "c"}, "1");
  return owners.read(0, "c");
}

// Owner 1 has applied one slice when repair brings it the next head.
inline Bytes a_head_between_slices() {
  StrongOwners owners(kCollection, 3, 0, {.applied_work = 1});
  owners.holds = [](int from, int to, const Body& body) {
    return isolating(2)(from, to, body) || asks(body, AskKind::decided);
  };
  owners.write_all(0, {"a", "b", "c"}, "1");
  owners.holds = isolating(1, 2);
  owners.write(0, "d", "1");
  owners.holds = [](int, int, const Body& body) { return holds_alternative<StrongPage>(body); };
  owners.deliver_held([](int, int to, const Body&) { return to == 1; });
  owners.crash(0);
  owners.holds = nullptr;
  return owners.read(1, "c");
}

// N grows from 1 to 3, and the new owners vote in turn while `delayed` holds up the move.
inline Bytes read_after_votes_of_new_owners(const StrongOwners::Rule& delayed) {
  const auto is_catching_up = [](int, int, const Body& body) {
    return holds_alternative<PartitionPageRequest>(body);
  };
  StrongOwners owners(kCollection, 1, 2);
  owners.write(0, "a", "1");
  owners.begin_to_set_n(3);
  owners.wait(milliseconds(50));
  int absent = -1;
  owners.holds = [&](int from, int to, const Body& body) {
    return delayed(from, to, body) || without(absent)(from, to, body) ||
           is_catching_up(from, to, body);
  };
  owners.wait(seconds(10));
  for (const char* item : {"b", "c", "d", "e", "f", "g"}) {
    absent = absent == 1 ? 2 : 1;
    owners.write(0, item, "1");
  }
  owners.holds = is_catching_up;
  owners.deliver_held(delayed);
  owners.wait(seconds(20));
  owners.holds = nullptr;
  if (owners.core(0).layout()->move.stage == MoveStage::moving) owners.wait(seconds(30));
  owners.crash(0);
  // The requests that were held back must time out.
  owners.wait(seconds(20));
  return owners.read(1, "a");
}

inline bool is_page_with_marks(int, int, const Body& body) {
  const auto* page = get_if<StrongPage>(&body);
  return page != nullptr && !page->marks.empty();
}
inline Bytes votes_during_the_copy_of_a_slot() {
  return read_after_votes_of_new_owners(is_page_with_marks);
}
inline Bytes votes_after_the_copy_of_a_slot() {
  return read_after_votes_of_new_owners(
      [](int, int, const Body& body) { return holds_alternative<LayoutProposal>(body); });
}

inline bool is_any(int, int, const Body&) { return true; }
inline bool is_decision(int, int, const Body& body) { return asks(body, AskKind::decided); }

// Repair brings owner 0 an item before it applies the effects. It is then the source of owner 2.
inline Bytes a_repair_before_the_effects() {
  StrongOwners owners(kCollection, 3, 0, {.large_item_count = 0});
  owners.write(1, "kept", "1");
  owners.holds = [](int from, int to, const Body& body) {
    return isolating(2)(from, to, body) || asks(body, AskKind::decided);
  };
  owners.write(1, "a", "1");
  owners.begin_repair(0, "a", owners.record_of(1, "a"));
  owners.holds = isolating(2);
  owners.write(1, "b", "1");
  owners.holds = nullptr;
  return owners.read(2, "a");
}

// Owners 0 and 4 miss a write. Owner 0 applies the next one, and is the first source of owner 4.
inline Bytes a_source_with_a_gap() {
  StrongOwners owners(kCollection, 5, 0, {.large_item_count = 0});
  owners.write(1, "a", "old");
  owners.holds = isolating(0, 4);
  owners.write(1, "a", "1");
  owners.holds = [](int from, int to, const Body& body) {
    return isolating(4)(from, to, body) || (to == 0 && holds_alternative<StrongPage>(body));
  };
  owners.write(1, "b", "1");
  owners.holds = [](int, int to, const Body& body) {
    return to == 0 && holds_alternative<StrongPage>(body);
  };
  return owners.read(4, "a");
}

// Owner 2 becomes whole by a late proposal, while a page with a put is on its way.
inline Bytes a_page_that_outlives_the_tombstone() {
  StrongOwners owners(kCollection);
  owners.keeps_receipts = true;
  owners.write(0, "kept", "1");
  owners.holds = without(2);
  owners.write(0, "a", "old");
  owners.holds = is_page_with_marks;
  owners.write(0, "b", "1");
  // Until the copier waits longest.
  owners.wait(seconds(8));
  owners.release(without(2));
  owners.write(0, "a", {});
  // A connection ends the reaper's pause.
  owners.crash(1);
  owners.start(1);
  owners.wait(seconds(5));
  owners.holds = nullptr;
  owners.release(is_any);
  return owners.read(2, "a");
}

inline Bytes a_missed_last_delete() {
  StrongOwners owners(kCollection);
  owners.write(0, "a", "old");
  owners.holds = [](int from, int to, const Body& body) {
    return isolating(2)(from, to, body) || holds_alternative<ReplicaPut>(body);
  };
  owners.write(0, "a", {});
  owners.wait(seconds(60));
  owners.holds = nullptr;
  return owners.read(2, "a");
}

// Owner 1 loses the record of its first slice, and copies from one that has not applied it.
inline Bytes a_loss_between_slices() {
  StrongOwners owners(kCollection, 3, 0, {.applied_work = 1});
  owners.keeps_receipts = owners.empties_recovery = true;
  owners.write(0, "a", "old");
  owners.holds = is_decision;
  owners.write_all(0, {"a", "b", "c"}, "1");
  owners.holds = [](int from, int to, const Body& body) {
    return without(2)(from, to, body) || (from == 0 && holds_alternative<StrongPage>(body));
  };
  owners.release(without(1));
  owners.begin_to_corrupt(1, "a", owners.record_of(2, "a"));
  owners.wait(seconds(1));
  owners.holds = nullptr;
  return owners.read(1, "a");
}

inline Bytes a_proposer_without_space() {
  StrongOwners owners(kSingleKey, 3, 0, {.small_head_bytes = 0, .removal_bytes_max = 0});
  owners.write(0, {}, "old");
  owners.fill_disk(0, {0, 0});
  owners.write(0, {}, "");
  const Bytes expected = owners.is_write_acknowledged() ? "absent" : "old";
  owners.free_disk(0);
  return owners.read(0, {}) == expected ? "as replied" : "forgotten";
}

// Owner 4 votes, forgets that, and copies from three owners before one of them votes too.
inline Bytes a_copy_between_votes() {
  StrongOwners owners(kSingleKey, 5);
  owners.empties_recovery = true;
  owners.write(0, {}, "old");
  int voter = 4;
  owners.holds = [&](int from, int to, const Body& body) {
    return (to != voter && to != 4 && holds_alternative<StrongRequest>(body)) ||
           (from == 0 && holds_alternative<StrongPage>(body));
  };
  owners.write(0, {}, "1");
  owners.begin_to_corrupt(4, {}, owners.record_of(1, {}));
  owners.wait(seconds(1));
  voter = 1;
  owners.release(without(1));
  owners.wait(milliseconds(500));
  EXPECT_TRUE(owners.is_write_acknowledged());
  owners.crash(0);
  owners.crash(1);
  owners.holds = nullptr;
  return owners.read(2, {});
}

inline Bytes lost_disks_with_a_large_partition() {
  StrongOwners owners(kCollection);
  owners.empties_recovery = true;
  owners.write_all(0, {"a", "b", "c", "d", "e", "f", "g"}, "1");
  owners.wait(seconds(60));
  owners.wipe(2);
  owners.wipe(1);
  owners.crash(0);
  return owners.read(1, "g");
}

// While a program is suspended, an old version replaces a corrupt record of its proposer.
inline Bytes a_loss_during_a_program() {
  StrongOwners owners(PartitionKind::database);
  owners.empties_recovery = true;
  owners.write(0, "a", "old");
  const Bytes old = owners.record_of(0, "a");
  owners.write(0, "a", "1");
  owners.begin_slow_read(0, "a");
  owners.holds = [](int from, int, const Body& body) {
    return from == 0 && !holds_alternative<StrongRequest>(body) &&
           !holds_alternative<WriteReply>(body);
  };
  owners.begin_to_corrupt(0, "a", old);
  owners.wait(milliseconds(200));
  owners.holds = nullptr;
  owners.release(is_any);
  owners.wait(seconds(1));
  return owners.result();
}

// Between two pages of its copy, owner 3 loses the slot, erases it, and gains it again.
inline Bytes a_slot_that_is_regained_during_a_copy() {
  StrongOwners owners(kCollection, 4);
  owners.keeps_receipts = owners.empties_recovery = true;
  owners.holds = without(3);
  owners.write_all(0, {"a", "b", "c", "d", "e", "f", "g"}, "1");
  owners.holds = [pages = 0](int from, int, const Body& body) mutable {
    return from == 3 && holds_alternative<PartitionPageRequest>(body) && ++pages > 3;
  };
  owners.write(0, "h", "1");
  EXPECT_NE(owners.record_of(3, "e"), "");
  owners.begin_to_set_n(3);
  owners.wait(seconds(6));
  EXPECT_EQ(owners.record_of(3, "e"), "");
  owners.begin_to_set_n(4);
  owners.wait(milliseconds(500));
  owners.holds = nullptr;
  owners.wait(seconds(30));
  return owners.read(3, "e");
}

struct StrongScenario {
  const char* name;
  Bytes (*run)();
  const char* right;
  /// The injected bug with which it goes wrong.
  std::string_view bug;
};

inline constexpr auto kStrongScenarios = std::to_array<StrongScenario>({
    {"votes_of_a_lagging_owner", votes_of_a_lagging_owner, "1", "lagging_acceptor_votes"},
    {"a_head_that_replaces_effects", a_head_that_replaces_effects, "1", "replaced_head_is_dropped"},
    {"a_write_between_pages", a_write_between_pages, "1", "copy_proves_last_page"},
    {"a_forgotten_promise", a_forgotten_promise, "1", "lost_votes_need_no_layout"},
    {"a_lost_vote", a_lost_vote, "1", "copy_skips_heads"},
    {"disks_that_are_lost_in_turn", disks_that_are_lost_in_turn, "1", "copy_skips_marks"},
    {"n_that_shrinks_twice", n_that_shrinks_twice, "1", "shrinking_copies_nothing"},
    {"a_write_while_n_grows", a_write_while_n_grows, "1", "move_needs_one_majority"},
    {"a_put_that_is_applied_late", a_put_that_is_applied_late, "absent", "reaping_ignores_lag"},
    {"a_proposal_that_outlives_the_tombstone", a_proposal_that_outlives_the_tombstone, "absent",
     "old_accepts_are_not_fenced"},
    {"a_power_loss_with_os_durability", a_power_loss_with_os_durability, "1",
     "votes_are_not_synced"},
    {"a_clock_that_is_set_back", a_clock_that_is_set_back, "absent", "expiry_is_not_decided"},
    {"effects_that_outlive_the_tombstone", effects_that_outlive_the_tombstone, "absent",
     "reaped_effects_not_fenced"},
    {"a_source_that_has_restarted", a_source_that_has_restarted, "1",
     "recent_changes_have_no_floor"},
    {"a_source_that_has_just_copied", a_source_that_has_just_copied, "1",
     "recent_changes_have_no_end"},
    {"a_source_that_has_filled_a_gap", a_source_that_has_filled_a_gap, "1",
     "recent_changes_hide_gap"},
    {"effects_in_slices", effects_in_slices, "1", "first_slice_counts_as_all"},
    {"a_head_between_slices", a_head_between_slices, "1", "next_head_drops_slices"},
    {"votes_during_the_copy_of_a_slot", votes_during_the_copy_of_a_slot, "1",
     "joining_owner_owes_nothing"},
    {"votes_after_the_copy_of_a_slot", votes_after_the_copy_of_a_slot, "1",
     "complete_owner_votes_early"},
    {"a_repair_before_the_effects", a_repair_before_the_effects, "1",
     "recent_changes_skip_repairs"},
    {"a_source_with_a_gap", a_source_with_a_gap, "1", "mark_is_end_of_changes"},
    {"a_page_that_outlives_the_tombstone", a_page_that_outlives_the_tombstone, "absent",
     "old_pages_are_not_fenced"},
    {"a_missed_last_delete", a_missed_last_delete, "absent", "tidying_skips_tombstones"},
    {"a_loss_between_slices", a_loss_between_slices, "1", "slices_outlive_loss"},
    {"a_proposer_without_space", a_proposer_without_space, "as replied", "own_vote_is_deferred"},
    {"a_copy_between_votes", a_copy_between_votes, "1", "copy_ends_no_ballots"},
    {"lost_disks_with_a_large_partition", lost_disks_with_a_large_partition, "1",
     "skipped_items_are_not_owed"},
    {"a_power_loss_after_a_vote", a_power_loss_after_a_vote, "1", "applying_hides_vote"},
    {"a_power_loss_after_applying", a_power_loss_after_applying, "1", "unsynced_step_is_counted"},
    {"a_stop_after_a_decision", a_stop_after_a_decision, "1", "stop_announces_nothing"},
    {"a_late_confirmation", a_late_confirmation, "1", "late_owner_is_awaited"},
    {"a_loss_during_a_program", a_loss_during_a_program, "1", "draft_outlives_ballot"},
    {"a_slot_that_is_regained_during_a_copy", a_slot_that_is_regained_during_a_copy, "1",
     "copy_outlives_any_layout"},
});

inline std::string name_of_scenario(const ::testing::TestParamInfo<StrongScenario>& each) {
  return each.param.name;
}

}  // namespace dynakv::testing
