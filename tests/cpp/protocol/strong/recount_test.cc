// Keys that lack elements fail clearly, and a recount mends them page by page beside writes.
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "dynakv/domain/strong/partition_name.h"
#include "dynakv/protocol/containers/list.h"
#include "dynakv/protocol/containers/sorted_set.h"
#include "tests/cpp/support/seeds.h"
#include "tests/cpp/support/strong_table.h"

namespace dynakv::strong {
namespace {

List list_in(KeyTable& keys) { return List(keys.container("list", DataType::list)); }

/// Erases records behind the back of the container's type.
void lose_records(Container& container, const NameRange& names, std::size_t first,
                  std::size_t count) {
  std::vector<Bytes> all;
  container.scan(names,
                 [&all](BytesView name, BytesView) { return !all.emplace_back(name).empty(); });
  for (std::size_t i = first; i < first + count; ++i) container.erase(all.at(i));
}

class Miscounted {
 public:
  explicit Miscounted(const StrongOptions& options = {}) : table(options) {
    table.run([](KeyTable& keys) {
      for (int i = 0; i < 60; ++i) {
        const Bytes name = std::to_string(i);
        list_in(keys).push(ListEnd::tail, name);
        for (const char* key : {"whole", "set", "lost"})
          EXPECT_TRUE(keys.apply(key, {StepKind::add_member, name}));
        EXPECT_TRUE(SortedSet(keys.container("zset", DataType::sorted_set)).set(name, i));
      }
    });
    table.run([](KeyTable& keys) {
      lose_records(keys.container("list", DataType::list), {}, 50, 10);
      lose_records(keys.container("list", DataType::list), {}, 5, 20);
      lose_records(keys.container("set", DataType::set), {}, 0, 7);
      lose_records(keys.container("zset", DataType::sorted_set), {field_names().last}, 20, 40);
      keys.records().disown("klost");
    });
  }

  RecountResult step(const RecountStep& asked) {
    const Reply reply = table.transact({.snapshot = snapshot, .recount = asked});
    EXPECT_EQ(testing::CoreCluster::error_of(reply), std::nullopt);
    const auto* wrote = get_if<WriteReply>(&reply.outcome);
    return wrote != nullptr ? decode_recount_result(wrote->result).value() : RecountResult{};
  }

  /// All pages of a new snapshot as one. `stored_ids` keeps only the unused ones.
  RecountResult count(const std::function<void()>& between_pages = [] {}) {
    snapshot = kNewSnapshot;
    RecountResult all = step({});
    snapshot = all.snapshot;
    while (!all.next.empty()) {
      between_pages();
      RecountResult page = step({.cursor = all.next});
      all.next = page.next;
      all.found_keys += page.found_keys;
      std::ranges::move(page.miscounts, std::back_inserter(all.miscounts));
      std::ranges::move(page.stored_ids, std::back_inserter(all.stored_ids));
      std::ranges::move(page.used_ids, std::back_inserter(all.used_ids));
    }
    std::erase_if(all.stored_ids,
                  [&](const Bytes& id) { return std::ranges::count(all.used_ids, id) > 0; });
    return all;
  }

  testing::StrongTable table;
  Stamp snapshot = 0;
};

TEST(AListWithAGap, FailsWhereItNeedsAMissingElementAndChangesNothing) {
  Miscounted data;
  const auto visit = [](std::size_t, BytesView) { return true; };
  const std::vector<testing::StrongTable::Command> commands{
      [](KeyTable& keys) { list_in(keys).at(5); },
      [](KeyTable& keys) { list_in(keys).set(5, "x"); },
      [](KeyTable& keys) { list_in(keys).pop(ListEnd::tail); },
      [](KeyTable& keys) { list_in(keys).trim(0, 10); },
      [](KeyTable& keys) { list_in(keys).trim(10, 60); },
      [&](KeyTable& keys) { list_in(keys).walk(0, 30, ListEnd::head, visit); },
      [&](KeyTable& keys) { list_in(keys).walk(40, 60, ListEnd::head, visit); }};
  for (const auto& command : commands)
    EXPECT_EQ(data.table.try_run(command), ErrorCode::corruption);
  data.table.run([](KeyTable& keys) {
    EXPECT_EQ(list_in(keys).pop(ListEnd::head), "0");
    EXPECT_EQ(keys.size("list"), 59U);
  });
}

void check_recount(std::uint64_t seed) {
  SCOPED_TRACE(test::replay_command(seed));
  Random random(seed);
  Miscounted data(testing::drawn_strong_options(random));
  std::size_t added = 0;
  const auto write = [&] {
    if (!random.chance(1, 3)) return;
    data.table.run([&](KeyTable& keys) {
      const Bytes name = "new" + std::to_string(added++);
      list_in(keys).push(ListEnd::tail, name);
      EXPECT_TRUE(keys.apply("set", {StepKind::add_member, name}));
      EXPECT_TRUE(keys.apply(name, {StepKind::put, {}, "v"}));
    });
  };
  RecountResult found = data.count(write);
  std::vector<std::string> summary;
  summary.reserve(found.miscounts.size());
  for (const Miscount& each : found.miscounts) {
    summary.push_back(each.key + " " + std::to_string(each.found) + "/" +
                      std::to_string(each.recorded) + " " + std::to_string(each.unindexed));
  }
  EXPECT_EQ(summary, (std::vector<std::string>{"list 30/60 0", "set 53/60 0", "zset 60/60 40"}));
  EXPECT_EQ(found.found_keys, found.recorded_keys);
  ASSERT_EQ(found.stored_ids.size(), 1U);
  data.step({RecountAction::discard, {}, found.stored_ids.front()});
  // A compaction gives a container another ID, and the next pass finds it under that.
  for (int pass = 0; pass < 3; ++pass, found = data.count()) {
    for (const Miscount& each : found.miscounts) {
      RecountStep step{RecountAction::mend_container,
                       each.key,
                       each.id,
                       {},
                       -static_cast<std::int64_t>(each.recorded - each.found)};
      while (!(step.cursor = data.step(step).next).empty()) write();
    }
  }
  EXPECT_TRUE(found.miscounts.empty() && found.stored_ids.empty());
  data.table.run([&](KeyTable& keys) {
    ASSERT_EQ(keys.size("list"), 30 + added);
    for (std::size_t i = 0; i < 30 + added; ++i) {
      EXPECT_EQ(list_in(keys).at(i),
                i < 30 ? std::to_string(i < 5 ? i : i + 20) : "new" + std::to_string(i - 30));
    }
    EXPECT_EQ(keys.size("set"), 53 + added);
    EXPECT_EQ(SortedSet(keys.container("zset", DataType::sorted_set)).rank("59", false), 59U);
  });
}

TEST(Recount, FindsAndMendsEachKeyBesideWrites) {
  if (const auto seed = test::seed_from_environment()) return check_recount(*seed);
  for (std::uint64_t seed = 1; seed <= 12; ++seed) check_recount(seed);
}

TEST(Recount, OnlyOneOfTwoAppliesADifference) {
  Miscounted data;
  const Stamp first = data.count().snapshot;
  const std::uint64_t count = data.count().recorded_keys;
  const RecountStep step{.action = RecountAction::mend_key_count, .change = -1};
  data.step(step);
  const Reply late = data.table.transact({.snapshot = first, .recount = step});
  EXPECT_EQ(testing::CoreCluster::error_of(late), ErrorCode::stale);
  EXPECT_EQ(data.count().recorded_keys, count - 1);
}

TEST(Recount, RefusesMalformedSteps) {
  Miscounted data;
  const Bytes id = data.count().stored_ids.at(0);
  for (const RecountStep& step :
       {RecountStep{.cursor = "\xff"}, RecountStep{.action = RecountAction::discard},
        RecountStep{.action = RecountAction::discard, .id = id.substr(0, 8)},
        RecountStep{.action = static_cast<RecountAction>(9)}}) {
    const Reply reply = data.table.transact({.snapshot = data.snapshot, .recount = step});
    EXPECT_EQ(testing::CoreCluster::error_of(reply), ErrorCode::invalid_argument);
  }
}

}  // namespace
}  // namespace dynakv::strong
