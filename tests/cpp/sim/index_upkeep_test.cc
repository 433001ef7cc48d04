// Builds and erasures of indexes beside corruption and restarts.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "dynakv/adapters/json/json_parser.h"
#include "dynakv/domain/layout/bucket_indexes.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/storage/index_audit.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/sim/oracle/index_drift.h"
#include "dynakv/sim/run/scenario.h"

namespace dynakv {
namespace {

class IndexUpkeep : public ::testing::Test {
 protected:
  static constexpr std::size_t kKeyCount = 60;

  IndexUpkeep() {
    for (std::size_t i = 0; i < kKeyCount; ++i) {
      scenario.perform(0, WriteOperation{.bucket = Scenario::kLww,
                                         .key = std::to_string(i),
                                         .value = R"({"a":)" + std::to_string(i) + "}",
                                         .options = {.quorum = QuorumSize::all()}});
    }
    simulation.run_for(seconds(2));
  }

  void set_index(bool exists, Duration wait) {
    const auto next =
        (exists ? with_index : without_index)(*simulation.newest_layout(), Scenario::kLww, "a");
    scenario.perform(0, StatusOperation{.next_layout = encode_layout(next.value())});
    simulation.run_for(wait);
  }
  Body query(QuorumSize r) {
    return scenario.perform(
        0,
        ScanOperation{{.bucket = Scenario::kLww, .count_max = 99, .entries = {"a", "\x01", "\xff"}},
                      {.quorum = r}});
  }
  std::vector<Bytes> entries() {
    std::vector<Bytes> keys;
    for (const auto& [key, value] : node.disk().written().written(Space::objects)) {
      if (key.starts_with(kEntryPrefix)) keys.push_back(key);
    }
    return keys;
  }
  std::uint64_t gauge(const char* name) { return node.core().counters().at(name); }

  Scenario scenario{1, "index upkeep", 3, 1, [](Random&, SimulationOptions& options) {
                      options.protocol.indexes = {1, milliseconds(100)};
                    }};
  Simulation& simulation = scenario.simulation();
  SimNode& node = simulation.node(0);
};

TEST_F(IndexUpkeep, ABuildResumesAfterACrashAndQueriesFailUntilItEnds) {
  set_index(true, seconds(6));
  const std::uint64_t unbuilt = gauge("index_slots_unbuilt");
  ASSERT_GT(unbuilt, 0U);
  ASSERT_LT(unbuilt, kKeyCount - 10);
  simulation.crash(0);
  ASSERT_TRUE(simulation.restart(0));
  EXPECT_LE(gauge("index_slots_unbuilt"), unbuilt + 1);
  const Body refused = query(QuorumSize::majority());
  EXPECT_NE(get_as<ErrorReply>(refused).error.message.find("building"), std::string::npos);
  simulation.run_for(seconds(10));
  EXPECT_EQ(gauge("index_slots_unbuilt"), 0U);
  EXPECT_EQ(index_drift(node.disk(), parse_json, false), "");
  EXPECT_EQ(get_as<ScanReply>(query(QuorumSize::all())).names.size(), kKeyCount);
}

TEST_F(IndexUpkeep, AnAuditNoticesAMissingEntryAndAStrayOne) {
  set_index(true, seconds(20));
  const MemoryStore& disk = node.disk().written();
  const BucketIndex index = *find_index(*simulation.newest_layout(), Scenario::kLww, "a");
  const auto findings_without = [&](BytesView omitted) {
    IndexAudit audit;
    const Bytes& record =
        disk.written(Space::node_state).at(index_key(kIndexRecordPrefix, index.id));
    EXPECT_TRUE(audit.add_index(parse_json, Scenario::kLww, index, record));
    for (const auto& [key, value] : disk.written(Space::objects)) {
      EXPECT_TRUE(key == omitted || audit.add_record(key, value));
    }
    return audit.findings();
  };
  EXPECT_TRUE(findings_without({}).empty());
  EXPECT_EQ(findings_without(entries().front()).at(0).stored, kKeyCount - 1);
  EXPECT_EQ(findings_without(object_key({Scenario::kLww, "7"})).at(0).expected, kKeyCount - 1);
}

TEST_F(IndexUpkeep, ACorruptEntryTakesItsNodeOutOfQueriesAndIsSkippedByTheErasure) {
  set_index(true, seconds(20));
  const Bytes corrupt = entries().at(kKeyCount / 2);
  node.disk().damage(corrupt);
  EXPECT_EQ(get_as<ScanReply>(query(QuorumSize::majority())).names.size(), kKeyCount);
  EXPECT_EQ(get_as<ErrorReply>(query(QuorumSize::all())).error.code, ErrorCode::quorum_unavailable);
  EXPECT_EQ(gauge("indexes_corrupt"), 1U);

  set_index(false, seconds(5));
  EXPECT_EQ(gauge("indexes_to_erase"), 0U);
  // A page that meets the entry is lost as a whole.
  EXPECT_LT(entries().size(), 16U);
  set_index(true, seconds(20));
  EXPECT_EQ(get_as<ScanReply>(query(QuorumSize::all())).names.size(), kKeyCount);
  EXPECT_EQ(gauge("indexes_corrupt"), 0U);
}

}  // namespace
}  // namespace dynakv
