// What owners lack comes to them without hints and without reads (I7), at a cost that follows the
// difference, and between equal owners nothing is sent (I19).
#include <gtest/gtest.h>

#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/messages/membership/gossip_messages.h"
#include "dynakv/protocol/messages/repair/tree_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {
namespace {

/// What a node answers to an admin.
Body shown(CoreCluster& cluster, int node, const RangeRequest& request) {
  constexpr NodeId kAdmin{9, 9};
  Outbox out;
  cluster.core(node).handle_message(cluster.now, kAdmin, {RequestId{1}, request}, out);
  return std::get<Send>(out.effects().front()).message.body;
}

ErrorCode refusal_of(const Body& body) { return get_as<ErrorReply>(body).error.code; }

class Comparisons : public ::testing::Test {
 protected:
  void start(BucketMap buckets = {}) {
    BucketProperties properties;
    properties.w = QuorumSize::count(1);
    properties.read_repair = ReadRepair::off;
    protocol_.hints.bytes_max = 0;
    cluster_.emplace(3, properties, std::move(buckets), protocol_);
    cluster().filter = [this](const NodeId&, const NodeId&, const Message& message) {
      return passes(message);
    };
    run_for(seconds(1));
  }
  CoreCluster& cluster() { return *cluster_; }

  bool passes(const Message& message) {
    if (holds_alternative<ReplicaPut>(message.body) && loses_copies_) return false;
    if (holds_alternative<TreeRequest>(message.body) && loses_copies_) return false;
    Bytes frame;
    EXPECT_TRUE(encode_message(message, frame));
    if (!holds_alternative<GossipDigest>(message.body) &&
        !holds_alternative<GossipDelta>(message.body)) {
      bytes_ += frame.size();
    }
    return true;
  }

  void run_for(Duration span) {
    for (Duration done; done < span; done = done + milliseconds(10)) {
      cluster().advance(milliseconds(10));
    }
  }
  /// Written at one owner, and nowhere else.
  void write_at_one(const Bytes& key, const Bytes& value, const Bytes& bucket = "default") {
    loses_copies_ = true;
    WriteOperation write = CoreCluster::put_of(key, value, {}, bucket);
    if (value.empty()) write.kind = WriteKind::remove;
    EXPECT_EQ(CoreCluster::error_of(cluster().write(0, std::move(write))), std::nullopt);
  }
  /// The writes' coordinators give up, and everything is heard again.
  void stop_losing() {
    run_for(seconds(6));
    loses_copies_ = false;
    bytes_ = 0;
  }
  bool all_equal() {
    return cluster().node(0).store->written(Space::objects) ==
               cluster().node(1).store->written(Space::objects) &&
           cluster().node(1).store->written(Space::objects) ==
               cluster().node(2).store->written(Space::objects);
  }
  std::uint64_t sum_of(const std::string& counter) {
    std::uint64_t sum = 0;
    for (int i = 0; i < 3; ++i) sum += cluster().counter(i, counter);
    return sum;
  }

  ProtocolOptions protocol_;
  std::optional<CoreCluster> cluster_;
  bool loses_copies_ = false;
  std::size_t bytes_ = 0;
};

TEST_F(Comparisons, I7BringWhatNoHintHoldsToEveryOwner) {
  start();
  for (int i = 0; i < 50; ++i) write_at_one("k" + std::to_string(i), "v");
  stop_losing();
  ASSERT_FALSE(all_equal());
  run_for(seconds(15));
  EXPECT_TRUE(all_equal());
  EXPECT_EQ(cluster().node(0).store->written(Space::objects).size(), 50u);
}

TEST_F(Comparisons, I7JoinWhatEachSideHasAlone) {
  start();
  EXPECT_EQ(CoreCluster::error_of(cluster().put(0, "k", "old")), std::nullopt);
  run_for(seconds(1));
  // Blind writers at several owners: siblings that no node has all of.
  for (int i = 0; i < 12; ++i) write_at_one("k", std::to_string(i));
  write_at_one("gone", "v");
  write_at_one("gone", "");
  stop_losing();
  run_for(seconds(15));
  EXPECT_TRUE(all_equal());
}

TEST_F(Comparisons, I7GoOnWhileTreesGrow) {
  // It takes as long here as with millions of keys.
  protocol_.anti_entropy.scan_count = 1;
  protocol_.anti_entropy.scan_pause = milliseconds(500);
  start();
  for (int i = 0, made = 0; made < 150; ++i) {
    if (slot_of(token_of_key(std::to_string(i))) != Slot{7}) continue;
    ++made;
    ASSERT_EQ(CoreCluster::error_of(cluster().put(0, std::to_string(i), "v")), std::nullopt);
  }
  const auto leaf_count = [&] {
    RangeRequest request;
    request.other = cluster().id(1);
    request.range = range_of(Slot{7});
    request.bits = 8;
    return get_as<RangeReply>(shown(cluster(), 0, request)).digests.size();
  };
  write_at_one("k", "v");
  stop_losing();
  run_for(seconds(15));
  ASSERT_TRUE(all_equal());
  EXPECT_EQ(leaf_count(), 1u);
  run_for(seconds(70));
  EXPECT_EQ(leaf_count(), 4u);
}

// B47: a slot that cannot be read whole holds up no other.
TEST_F(Comparisons, B47GoOnBehindDamageOnEitherSide) {
  start();
  cluster().crash(2);
  std::set<Slot> damaged;
  for (int i = 0; i < 40; ++i) {
    const Bytes key = "k" + std::to_string(i);
    write_at_one(key, "v");
    if (i % 10 != 0) continue;
    const Slot slot = KeyRef("default", key).slot();
    damaged.insert(slot);
    const Bytes malformed = begin_of_slot(to_number(slot)) + Bytes(1, '\0');
    cluster().node(i / 10 % 2).store->put(Space::objects, malformed, "?");
  }
  stop_losing();
  run_for(seconds(30));
  for (int i = 0; i < 40; ++i) {
    const Bytes name = "k" + std::to_string(i);
    const KeyRef key("default", name);
    if (damaged.contains(key.slot())) continue;
    for (int node = 0; node < 2; ++node) {
      EXPECT_TRUE(cluster().node(node).store->written(Space::objects).contains(object_key(key)))
          << name << " at n" << node;
    }
  }
}

/// Scans fail over one key, also after it has been written again.
class CorruptBlock final : public MemoryStore {
 public:
  CorruptBlock(const MemoryStore& store, Bytes key) : MemoryStore(store), key_(std::move(key)) {}

  Result<ScanResult> scan(Space space, BytesView first, BytesView last, ScanLimit limit) override {
    if (space == Space::objects && first <= key_ && (last.empty() || key_ < last)) {
      return fail(ErrorCode::corruption, "a checksum is wrong");
    }
    return MemoryStore::scan(space, first, last, limit);
  }

 private:
  Bytes key_;
};

TEST_F(Comparisons, I20FetchACorruptSlotAgainSoonAndThenLessOften) {
  protocol_.anti_entropy.fetch_pause = seconds(240);
  start();
  const KeyRef key("default", "k");
  const int last =
      cluster().index_of(Ring::build(cluster().layout).preference_list(key.slot(), 3).back());
  const auto record_at = [&](int node) {
    return cluster().node(node).store->get(Space::objects, object_key(key)).value();
  };
  cluster().crash(last);
  cluster().node(last).store =
      std::make_shared<CorruptBlock>(*cluster().node(last).store, object_key(key));
  cluster().start(last);
  cluster().connect(last);
  run_for(seconds(5));
  const auto arrives_within = [&](const Bytes& value, Duration time) {
    write_at_one("k", value);
    stop_losing();
    run_for(time);
    return record_at(last) == record_at((last + 1) % 3);
  };
  EXPECT_TRUE(arrives_within("1", seconds(15)));
  EXPECT_TRUE(arrives_within("2", seconds(30)));
  EXPECT_FALSE(arrives_within("3", seconds(30)));
  EXPECT_TRUE(arrives_within("4", seconds(30)));
}

TEST_F(Comparisons, I19BetweenEqualOwnersSendNoObjects) {
  start();
  for (int i = 0; i < 200; ++i) {
    EXPECT_EQ(CoreCluster::error_of(cluster().put(i % 3, "k" + std::to_string(i), "v")),
              std::nullopt);
  }
  run_for(seconds(3));
  bytes_ = 0;
  const std::uint64_t before = sum_of("anti_entropy_comparisons");
  run_for(seconds(60));
  EXPECT_EQ(sum_of("anti_entropy_sent"), 0u);
  const std::uint64_t comparisons = sum_of("anti_entropy_comparisons") - before;
  EXPECT_GE(comparisons, 60u);
  EXPECT_LE(bytes_, comparisons * 1200);
}

TEST_F(Comparisons, CostWhatTheDifferenceCosts) {
  start();
  const Bytes value(1000, 'v');
  for (int i = 0; i < 5000; ++i) {
    EXPECT_EQ(CoreCluster::error_of(cluster().put(0, "k" + std::to_string(i), value)),
              std::nullopt);
  }
  run_for(seconds(3));
  for (int i = 0; i < 20; ++i) write_at_one("new" + std::to_string(i), value);
  stop_losing();
  run_for(seconds(20));
  EXPECT_TRUE(all_equal());
  // Of 5 MB, two owners lack 20 KB each. The rest is digests, and what both others send one.
  EXPECT_GT(bytes_, 2 * 20 * value.size());
  EXPECT_LT(bytes_, 2 * 20 * value.size() + 150'000);
}

// A page holds only so much; an owner that lacks everything gets it page by page.
TEST_F(Comparisons, I7FillAnOwnerThatLacksALot) {
  start();
  for (int i = 0; i < 60; ++i) write_at_one("k" + std::to_string(i), Bytes(100'000, 'v'));
  stop_losing();
  run_for(seconds(20));
  EXPECT_TRUE(all_equal());
}

// B40: a bucket with one copy lies at one owner, and is no difference to the others.
TEST_F(Comparisons, SendNothingThatTheOtherNodeDoesNotOwn) {
  BucketProperties single;
  single.n = 1;
  single.r = single.w = QuorumSize::count(1);
  start({{"single", single}});
  for (int i = 0; i < 30; ++i) write_at_one("k" + std::to_string(i), "v", "single");
  stop_losing();
  run_for(seconds(15));
  EXPECT_EQ(sum_of("anti_entropy_sent"), 0u);
  std::size_t records = 0;
  for (int i = 0; i < 3; ++i) records += cluster().node(i).store->written(Space::objects).size();
  EXPECT_EQ(records, 30u);
}

TEST_F(Comparisons, AreOffWhereTheOptionSaysSo) {
  start();
  CoreCluster off(3, {}, {}, [] {
    ProtocolOptions protocol;
    protocol.anti_entropy.is_on = false;
    return protocol;
  }());
  for (int i = 0; i < 100; ++i) off.advance(milliseconds(100));
  EXPECT_EQ(off.core(0).counters().at("anti_entropy_comparisons"), 0u);
  EXPECT_EQ(refusal_of(shown(off, 0, {{}, off.id(1), 7})), ErrorCode::invalid_argument);
}

/// The range of a tree's parts, 128 at a time, whose digest is not zero.
std::vector<TokenRange> filled_parts(const Body& body, TokenRange range) {
  const auto& digests = get_as<RangeReply>(body).digests;
  EXPECT_EQ(digests.size(), 128u);
  std::vector<TokenRange> parts;
  for (std::uint32_t i = 0; i < digests.size(); ++i) {
    if (digests[i] != 0) parts.push_back(range.part(7, i));
  }
  return parts;
}

TEST_F(Comparisons, AreOpenToAnAdminDownToTheObjects) {
  BucketProperties single;
  single.n = 1;
  single.r = single.w = QuorumSize::count(1);
  start({{"single", single}});
  EXPECT_EQ(CoreCluster::error_of(cluster().put(0, "k", "v")), std::nullopt);
  // Other nodes own nothing of this one, so it is not shown.
  EXPECT_EQ(CoreCluster::error_of(cluster().write(0, CoreCluster::put_of("k", "v", {}, "single"))),
            std::nullopt);
  run_for(seconds(1));
  for (int i = 0; i < 3; ++i) {
    const NodeId other = cluster().id((i + 1) % 3);
    const auto groups = filled_parts(shown(cluster(), i, {{}, other, 7}), {});
    ASSERT_EQ(groups.size(), 1u);
    const auto slots = filled_parts(shown(cluster(), i, {groups[0], other, 7}), groups[0]);
    ASSERT_EQ(slots, std::vector{range_of(slot_of(token_of_key("k")))});
    // The slot is one leaf.
    EXPECT_EQ(get_as<RangeReply>(shown(cluster(), i, {slots[0], other, 7})).digests.size(), 1u);
    const Body held = shown(cluster(), i, {slots[0], other, 0, true});
    const auto& objects = get_as<RangeReply>(held).objects;
    ASSERT_EQ(objects.size(), 1u);
    EXPECT_EQ(objects[0].bucket, "default");
    EXPECT_EQ(objects[0].key, "k");
  }
}

TEST_F(Comparisons, ShowAnAdminSoMuchAtATime) {
  ProtocolOptions protocol;
  protocol.anti_entropy.page_bytes = 1;
  CoreCluster cluster(3, {}, {}, protocol);
  const Slot slot = slot_of(token_of_key("0"));
  std::set<Bytes> keys;
  for (int i = 0; keys.size() < 3; ++i) {
    if (slot_of(token_of_key(std::to_string(i))) == slot) keys.insert(std::to_string(i));
  }
  for (const Bytes& key : keys) {
    EXPECT_EQ(CoreCluster::error_of(cluster.put(0, key, "v")), std::nullopt);
  }
  for (int i = 0; i < 100; ++i) cluster.advance(milliseconds(10));
  const NodeId other = cluster.id(1);
  std::multiset<Bytes> found;
  std::vector<TokenRange> left{range_of(slot)};
  while (!left.empty()) {
    const TokenRange range = left.back();
    left.pop_back();
    const Body held = shown(cluster, 0, {range, other, 0, true});
    const auto& reply = get_as<RangeReply>(held);
    EXPECT_LE(reply.objects.size(), 1u);
    if (reply.is_cut) {
      left.push_back(range.part(1, 0));
      left.push_back(range.part(1, 1));
    } else {
      for (const HeldObject& each : reply.objects) found.insert(each.key);
    }
  }
  EXPECT_EQ(found, std::multiset<Bytes>(keys.begin(), keys.end()));

  EXPECT_EQ(get_as<RangeReply>(shown(cluster, 0, {{}, other, 255})).digests.size(), 1024u);
  EXPECT_EQ(refusal_of(shown(cluster, 0, {{0}, other, 7})), ErrorCode::protocol);
  EXPECT_EQ(refusal_of(shown(cluster, 0, {{}, other, 0, true})), ErrorCode::protocol);
  EXPECT_EQ(refusal_of(shown(cluster, 0, {range_of(slot).part(1, 0), other})), ErrorCode::protocol);
}

TEST_F(Comparisons, ShowNothingBeforeTheTreesAreRead) {
  start();
  cluster().crash(0);
  cluster().start(0);
  EXPECT_EQ(refusal_of(shown(cluster(), 0, {{}, cluster().id(1), 7})), ErrorCode::not_ready);
  run_for(seconds(1));
  EXPECT_TRUE(holds_alternative<RangeReply>(shown(cluster(), 0, {{}, cluster().id(1), 7})));
}

}  // namespace
}  // namespace dynakv::testing
