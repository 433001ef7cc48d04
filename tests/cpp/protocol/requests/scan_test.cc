// Scans show every key that reads would find, once, whoever is away and whoever owns it now; or
// they say that they cannot.
#include <gtest/gtest.h>

#include <algorithm>

#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/scan_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/damaged_store.h"
#include "tests/cpp/support/layout_changes.h"

namespace dynakv::testing {
namespace {

std::vector<Bytes> names_of(const ScanReply& reply) {
  std::vector<Bytes> names;
  for (const auto& [name] : reply.names) names.push_back(name);
  return names;
}

/// All pages together.
std::vector<Bytes> scan_all(CoreCluster& cluster, ScanQuestion question) {
  std::vector<Bytes> names;
  for (int page = 0; page < 100'000; ++page) {
    const Reply reply = cluster.scan(0, question);
    const auto* scanned = get_if<ScanReply>(&reply.outcome);
    if (scanned == nullptr) {
      ADD_FAILURE() << get_as<ErrorReply>(reply.outcome).error.message;
      return names;
    }
    EXPECT_LE(scanned->names.size(), question.bucket.empty() ? 1000 : question.count_max);
    for (Bytes& name : names_of(*scanned)) names.push_back(std::move(name));
    if (scanned->next.empty()) return names;
    const auto named = parse_object_key(scanned->next);
    if (named && !question.bucket.empty()) {
      EXPECT_EQ(named->bucket, question.bucket) << "the cursor reveals another bucket's key";
    }
    EXPECT_GT(scanned->next, question.from) << "a scan must get on";
    question.from = scanned->next;
  }
  ADD_FAILURE() << "the scan never ended";
  return names;
}

void put_all(CoreCluster& cluster, const std::vector<Bytes>& keys, const Bytes& bucket) {
  for (const Bytes& key : keys) {
    const Reply reply = cluster.write(0, CoreCluster::put_of(key, "v", {}, bucket));
    ASSERT_EQ(CoreCluster::error_of(reply), std::nullopt);
  }
}

std::vector<Bytes> keys_with(const Bytes& prefix, int count) {
  std::vector<Bytes> keys;
  for (int i = 0; i < count; ++i) keys.push_back(prefix + std::to_string(i));
  return keys;
}

std::vector<Bytes> in_order(std::vector<Bytes> keys, const Bytes& bucket) {
  std::sort(keys.begin(), keys.end(), [&](const Bytes& a, const Bytes& b) {
    return object_key({bucket, a}) < object_key({bucket, b});
  });
  return keys;
}

ErrorCode error_of_scan(CoreCluster& cluster) {
  return CoreCluster::error_of(cluster.scan(0, {"b", "", "", 100})).value_or(ErrorCode::internal);
}

TEST(Scan, ShowsTheKeysOfABucketInOrderAndOnce) {
  CoreCluster cluster(5);
  const std::vector<Bytes> keys = keys_with("k", 60);
  put_all(cluster, keys, "b");
  put_all(cluster, keys_with("other", 5), "b");
  put_all(cluster, keys_with("k", 5), "a");
  put_all(cluster, keys_with("k", 5), "\xff\xfe");
  for (const std::uint32_t count_max : {1u, 7u, 1000u}) {
    EXPECT_EQ(scan_all(cluster, {"b", "k", "", count_max}), in_order(keys, "b"));
  }
  EXPECT_EQ(scan_all(cluster, {"\xff\xfe", "", "", 3}), in_order(keys_with("k", 5), "\xff\xfe"));
  EXPECT_TRUE(scan_all(cluster, {"nobody", "", "", 3}).empty());
}

TEST(Scan, ACursorNamesNoKeyOfAnotherBucket) {
  const KeyRef own("b", "key");
  EXPECT_EQ(place_within("b", place_behind(own)), place_behind(own));
  const std::uint32_t slot = to_number(own.slot());
  const auto in_slot_of = [&](BytesView bucket) {
    return prefix_of_bucket(bucket, own.slot()) + "12345678secret";
  };
  EXPECT_EQ(place_within("b", in_slot_of("a")), object_place("b", range_of(own.slot()).first()));
  EXPECT_EQ(place_within("b", in_slot_of("c")), begin_of_slot(slot + 1));
  EXPECT_EQ(place_within("b", in_slot_of("bb")), begin_of_slot(slot + 1));

  // A large neighbour in the same slot ends the page.
  int number = 0;
  while (KeyRef("c", std::to_string(number)).slot() != own.slot()) ++number;
  CoreCluster cluster(3);
  put_all(cluster, {"key"}, "b");
  const Bytes large(600'000, 'v');
  ASSERT_EQ(CoreCluster::error_of(
                cluster.write(0, CoreCluster::put_of(std::to_string(number), large, {}, "c"))),
            std::nullopt);
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 10}), std::vector<Bytes>{"key"});
}

TEST(Scan, ShowsNeitherDeletedNorExpiredKeys) {
  CoreCluster cluster(3);
  put_all(cluster, {"deleted", "stays"}, "b");
  WriteOperation write = CoreCluster::put_of("deleted", "", {}, "b");
  write.kind = WriteKind::remove;
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, write)), std::nullopt);
  WriteOperation expiring = CoreCluster::put_of("expires", "v", {}, "b");
  expiring.ttl = seconds(10);
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, expiring)), std::nullopt);
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 10}), in_order({"stays", "expires"}, "b"));
  cluster.advance(seconds(11));
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 10}), std::vector<Bytes>{"stays"});
}

TEST(Scan, FindsWhatAnyReadQuorumWouldFind) {
  CoreCluster cluster(3);
  const std::vector<Bytes> keys = keys_with("k", 40);
  // Each key is on two of the three owners.
  cluster.filter = [&](const NodeId&, const NodeId& to, const Message& message) {
    return !holds_alternative<ReplicaPut>(message.body) || to != cluster.id(2);
  };
  put_all(cluster, keys, "b");
  cluster.filter = {};
  cluster.crash(0);
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 9}), in_order(keys, "b"));
  cluster.crash(1);
  EXPECT_EQ(error_of_scan(cluster), ErrorCode::quorum_unavailable);
}

// The owners that had answered stopped within a slot, and the last one was not waited for.
TEST(Scan, WaitsForAllWhereAllAreNeeded) {
  BucketProperties all;
  all.r = all.w = QuorumSize::count(3);
  CoreCluster cluster(3, all);
  const std::vector<Bytes> keys = keys_with("k", 40);
  put_all(cluster, keys, "b");
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 9}), in_order(keys, "b"));
}

TEST(Scan, WaitsForNobodyWhenOthersAreEnough) {
  CoreCluster cluster(5);
  const std::vector<Bytes> keys = keys_with("k", 40);
  put_all(cluster, keys, "b");
  cluster.filter = [&](const NodeId& from, const NodeId&, const Message& message) {
    return !holds_alternative<ReplicaScanPage>(message.body) || from != cluster.id(4);
  };
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 9}), in_order(keys, "b"));
}

TEST(Scan, TellsInTimeThatNobodyAnswers) {
  CoreCluster cluster(3);
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<ReplicaScanPage>(message.body);
  };
  EXPECT_EQ(error_of_scan(cluster), ErrorCode::timeout);
}

TEST(Scan, GoesOnBehindWhatOneOwnerCannotRead) {
  CoreCluster cluster(3);
  const std::vector<Bytes> keys = keys_with("k", 40);
  put_all(cluster, keys, "b");
  const Bytes malformed = begin_of_slot(to_number(KeyRef("b", "k7").slot())) + Bytes(1, '\0');
  cluster.node(1).store->put(Space::objects, malformed, "?");
  const Bytes damaged = object_key({"b", "k9"});
  cluster.node(0).store->put(Space::objects, damaged, "?");
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 9}), in_order(keys, "b"));
  std::vector<Bytes> buckets = scan_all(cluster, {"", "", "", 10});
  EXPECT_NE(std::find(buckets.begin(), buckets.end(), "b"), buckets.end());
}

// No other owner has the damaged object, so it stays as it is.
TEST(Scan, DamageConcernsOnlyItsOwnBucket) {
  BucketProperties all;
  all.r = all.w = QuorumSize::count(3);
  CoreCluster cluster(3, all);
  const std::vector<Bytes> keys = keys_with("k", 40);
  put_all(cluster, keys, "b");
  cluster.crash(0);
  cluster.node(0).store = std::make_shared<DamagedStore>(*cluster.node(0).store);
  cluster.node(0).store->put(Space::objects, object_key({"other", "lost"}), "damaged");
  cluster.start(0);
  cluster.connect(0);
  cluster.run();
  // I20: the first scan begins the recovery of the slot.
  cluster.scan(0, {"b", "", "", 100});
  EXPECT_TRUE(cluster.core(0).is_recovering() || cluster.counter(0, "recoveries") > 0);
  for (int i = 0; i < 100 && cluster.core(0).is_recovering(); ++i) {
    cluster.advance(milliseconds(100));
  }
  ASSERT_FALSE(cluster.core(0).is_recovering());
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 100}), in_order(keys, "b"));
  EXPECT_FALSE(cluster.core(0).is_recovering()) << "each scan begins a recovery again";
}

/// Notes what its scans ask for, and how much they bring.
class WatchedStore final : public MemoryStore {
 public:
  explicit WatchedStore(const MemoryStore& store) : MemoryStore(store) {}

  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    auto records = MemoryStore::scan(space, first, last, limit);
    for (const auto& [key, value] : *records) bytes += value.size();
    ranges.emplace_back(first, records->has_more() ? records->next() : Bytes(last));
    return records;
  }

  std::vector<std::pair<Bytes, Bytes>> ranges;
  std::size_t bytes = 0;
};

/// A first node whose store a test fills by itself, with many keys in little time.
class ScanOfOneOwner : public ::testing::Test {
 protected:
  ScanOfOneOwner() {
    cluster_.crash(0);
    cluster_.node(0).store = store_ = std::make_shared<WatchedStore>(*cluster_.node(0).store);
    cluster_.start(0);
    cluster_.connect(0);
    cluster_.run();
  }

  void fill(const Bytes& bucket, int count, std::size_t value_bytes = 1) {
    cluster_.write(0, CoreCluster::put_of("k0", Bytes(value_bytes, 'v'), {}, bucket));
    cluster_.run();
    const Bytes object = **store_->get(Space::objects, object_key({bucket, "k0"}));
    for (const Bytes& key : keys_with("k", count)) {
      store_->put(Space::objects, object_key({bucket, key}), object);
    }
    EXPECT_TRUE(store_->write_step());
    // The node must count what was stored behind its back.
    cluster_.crash(0);
    cluster_.start(0);
    cluster_.connect(0);
    cluster_.run();
  }

  /// The answer. The store then tells what it took, which must be just what was rehearsed.
  template <typename Answer>
  Answer ask(Body question) {
    Message message{RequestId{}, std::move(question)};
    store_->ranges.clear();
    cluster_.core(0)
        .prefetcher()
        .reads_of(cluster_.now, cluster_.id(1), message)
        .value()
        .rehearse(*store_);
    const auto rehearsed = std::exchange(store_->ranges, {});
    for (std::size_t i = 1; i < rehearsed.size(); ++i) {
      EXPECT_LE(rehearsed[i - 1].second, rehearsed[i].first) << "a record is handed out once";
    }
    store_->bytes = 0;
    Outbox out;
    cluster_.core(0).handle_message(cluster_.now, cluster_.id(1), std::move(message), out);
    EXPECT_TRUE(store_->ranges == rehearsed) << "the node's loop would wait for the disk";
    return get_as<Answer>(std::get<Send>(out.take().at(0)).message.body);
  }
  ReplicaScanPage page_of(const Bytes& bucket, const Bytes& from = begin_of_slot(0)) {
    return ask<ReplicaScanPage>(
        ReplicaScan{{cluster_.layout.version}, {bucket, "", from, 100}, kSlotCount});
  }
  std::vector<Bytes> list(const Bytes& bucket) {
    std::vector<Bytes> names;
    for (Bytes from = begin_of_slot(0); slot_of_place(from) < kSlotCount;) {
      const ReplicaScanPage page = page_of(bucket, from);
      for (const auto& [name] : page.names) names.push_back(name);
      from = page.next;
    }
    return names;
  }

  CoreCluster cluster_{3};
  std::shared_ptr<WatchedStore> store_;
};

TEST_F(ScanOfOneOwner, ReadsOnlyWhatWasReadAheadHoweverBucketsAreMixed) {
  std::map<Bytes, int> counts;
  for (const auto& [added, count] :
       {std::pair{"c", 20'000}, {"a", 30}, {"e", 700}, {"d", 20'000}}) {
    fill(added, counts[added] = count);
    for (const auto& [bucket, size] : counts) {
      EXPECT_TRUE(list(bucket) == in_order(keys_with("k", size), bucket)) << bucket << added;
    }
  }
  const std::vector<Bytes> buckets = list("");
  EXPECT_EQ(std::set<Bytes>(buckets.begin(), buckets.end()), (std::set<Bytes>{"a", "c", "d", "e"}));
  EXPECT_EQ(ask<StatusReply>(StatusRequest{"b", ""}).holding.copy, CopyState::none);
}

TEST_F(ScanOfOneOwner, APageOfALoneBucketTakesFewScans) {
  fill("b", 1000);
  EXPECT_EQ(page_of("b").names.size(), 100u);
  EXPECT_LE(store_->ranges.size(), 5u);
}

TEST_F(ScanOfOneOwner, LargeObjectsOfOtherBucketsEndAPage) {
  constexpr std::size_t kValueBytes = 100'000;
  fill("large", 100, kValueBytes);
  for (const Bytes bucket : {"b", ""}) {
    page_of(bucket);
    EXPECT_LE(store_->bytes, ScanOptions{}.page_bytes + kValueBytes);
  }
}

TEST(Scan, BeginsItsPageAgainUnderANewLayout) {
  CoreCluster cluster(3);
  const std::vector<Bytes> keys = keys_with("k", 40);
  put_all(cluster, keys, "b");
  int lost = 0;
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<ReplicaScanPage>(message.body) || ++lost > 2;
  };
  const OperationId scan = cluster.begin_scan(0, {"b", "", "", 100});
  cluster.run();
  EXPECT_EQ(lost, 2);
  begin_change(cluster, 0, with_own_properties(cluster.layout, "other"));
  cluster.run();
  const Reply reply = cluster.finish(scan);
  EXPECT_EQ(names_of(get_as<ScanReply>(reply.outcome)), in_order(keys, "b"));
  EXPECT_LT(cluster.now.steady, Instant{} + seconds(2)) << "it waited for a timeout";
}

// After a move, a former owner keeps its replicas until it has erased them, and misses deletes.
TEST(Scan, IgnoresWhatAFormerOwnerStillHolds) {
  CoreCluster cluster(4);
  put_all(cluster, {"deleted", "kept"}, "b");
  const KeyRef deleted("b", "deleted");
  const auto owners = Ring::build(cluster.layout).preference_list(deleted.slot(), 3);
  int other = 0;
  while (std::ranges::count(owners, cluster.id(other)) != 0) ++other;
  const Bytes record = object_key(deleted);
  MemoryStore& store = *cluster.node(other).store;
  const MemoryStore& of_owner = *cluster.node(cluster.index_of(owners[0])).store;
  store.put(Space::objects, record, of_owner.written(Space::objects).at(record));
  ASSERT_TRUE(store.write_step().has_value());
  cluster.crash(other);
  cluster.start(other, 1);
  cluster.connect(other);
  WriteOperation write = CoreCluster::put_of("deleted", "", {}, "b");
  write.kind = WriteKind::remove;
  ASSERT_EQ(CoreCluster::error_of(cluster.write(0, write)), std::nullopt);
  EXPECT_EQ(scan_all(cluster, {"b", "", "", 100}), std::vector<Bytes>{"kept"});
}

TEST(Scan, ListsBucketsThatHaveValues) {
  CoreCluster cluster(5);
  for (const Bytes bucket : {"a", "longer name", "\xfe"})
    put_all(cluster, keys_with("k", 9), bucket);
  put_all(cluster, {"k"}, "emptied");
  WriteOperation write = CoreCluster::put_of("k", "", {}, "emptied");
  write.kind = WriteKind::remove;
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, write)), std::nullopt);
  std::vector<Bytes> buckets = scan_all(cluster, {"", "", "", 10});
  EXPECT_EQ(std::set<Bytes>(buckets.begin(), buckets.end()),
            (std::set<Bytes>{"a", "longer name", "\xfe"}));
}

TEST(Scan, RefusesQuestionsWithoutSense) {
  CoreCluster cluster(3);
  const Bytes behind_all = begin_of_slot(kSlotCount);
  for (const ScanQuestion& question :
       {ScanQuestion{"b", "", "", 0}, ScanQuestion{"b", "", behind_all, 9}}) {
    EXPECT_EQ(CoreCluster::error_of(cluster.scan(0, question)), ErrorCode::invalid_argument);
  }
}

}  // namespace
}  // namespace dynakv::testing
