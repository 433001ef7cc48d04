// A put that replaces a large value does not read it; all other writes do.
#include "dynakv/protocol/storage/version_map.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/requests/reads/read_phase.h"
#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/samples.h"

namespace dynakv::testing {
namespace {

Bytes large_value(char letter) { return Bytes(10'000, letter); }

Object large_object(std::uint64_t event) {
  Object object;
  object.put({}, test::dot(1, event), test::payload(large_value('v')));
  return object;
}

TEST(VersionMap, HasOnlyLargeSimpleObjectsAndNeverAnOlderOne) {
  VersionMap versions(1u << 20, 512);
  const KeyRef key("b", "k");
  const Object large = large_object(1);
  Object small, with_siblings = large;
  small.put({}, test::dot(1, 2), test::payload("v"));
  with_siblings.put({}, test::dot(2, 1), test::payload("v"));
  for (const Bytes& next : {encode_object(small), encode_object(with_siblings), Bytes()}) {
    versions.note(key, encode_object(large), {});
    const auto version = versions.find(key);
    ASSERT_TRUE(version);
    EXPECT_EQ(version->object.context, large.context());
    EXPECT_EQ(version->object.sibling->value, "");
    EXPECT_EQ(version->digest, digest_of_object(encode_object(large)));
    versions.note(key, next, {});
    EXPECT_TRUE(versions.is_empty());
  }
}

TEST(VersionMap, I23HoldsThousandsInAMebibyteAndForgetsASlot) {
  VersionMap versions(1u << 20, 512);
  const Bytes encoded = encode_object(large_object(1));
  for (int i = 0; i < 20'000; ++i) versions.note({"b", std::to_string(i)}, encoded, {});
  int count = 0;
  for (int i = 0; i < 20'000; ++i) count += versions.find({"b", std::to_string(i)}) ? 1 : 0;
  EXPECT_GT(count, 5000);
  EXPECT_LT(count, 10'000);
  const KeyRef last("b", "19999");
  versions.forget(last.slot());
  EXPECT_FALSE(versions.find(last));
  EXPECT_TRUE(versions.find({"b", "19998"}));
}

class LargePuts : public ::testing::Test {
 protected:
  static constexpr OperationOptions kSession{.flow = FlowId{1}};

  LargePuts() { EXPECT_FALSE(CoreCluster::error_of(put('a', kSession))); }

  Reply put(char letter, const OperationOptions& options) {
    return cluster_.put(0, "k", large_value(letter), options);
  }
  /// Whoever reads the object from now on finds it damaged.
  void spoil() {
    for (int i = 0; i < 3; ++i) cluster_.node(i).store->put(Space::objects, object_key(key_), "?");
  }
  Object stored(int node) {
    return decode_object(**cluster_.node(node).store->get(Space::objects, object_key(key_)))
        .value();
  }
  /// Whether a driver must fetch the object first.
  bool needs_object(Body body) {
    Bytes store_key;
    return cluster_.core(0).prefetcher().needs_object({{}, std::move(body)}, store_key);
  }

  CoreCluster cluster_{3};
  const KeyRef key_{"default", "k"};
};

TEST_F(LargePuts, ThatHaveSeenTheValueReadItAtNoOwner) {
  spoil();
  ASSERT_FALSE(CoreCluster::error_of(put('b', kSession)));
  for (int i = 0; i < 3; ++i) {
    ASSERT_EQ(stored(i).siblings().size(), 1u);
    EXPECT_EQ(stored(i).siblings().front().payload.value, large_value('b'));
    EXPECT_EQ(cluster_.counter(i, "recoveries") + cluster_.counter(i, "slots_to_copy"), 0u);
  }
}

TEST_F(LargePuts, I1ThatHaveNotKeepIt) {
  ASSERT_FALSE(CoreCluster::error_of(put('b', {})));
  EXPECT_EQ(CoreCluster::values_of(cluster_.get(0, "k")),
            (std::multiset{large_value('a'), large_value('b')}));
}

// Else the loop would wait for the disk, or a put would wait for it in vain.
TEST_F(LargePuts, WaitForTheDiskOnlyWhereTheyWillRead) {
  WriteRequest write{.head = {"default", "k"}};
  EXPECT_TRUE(needs_object(write)) << "blind";
  write.context = stored(0).context();
  EXPECT_FALSE(needs_object(write));
  write.precondition = Precondition::if_context;
  EXPECT_TRUE(needs_object(write));
  EXPECT_TRUE(needs_object(GetRequest{write.head}));

  const Envelope envelope{"default", "k"};
  Object newer = stored(0);
  newer.put(write.context, test::dot(1, 1), test::payload("v"));
  EXPECT_FALSE(needs_object(ReplicaPut{envelope, encode_object(newer)}));
  EXPECT_FALSE(needs_object(RelayedPut{{envelope, encode_object(newer)}}));
  EXPECT_TRUE(needs_object(ReplicaPut{envelope, encode_object(large_object(1))})) << "concurrent";
}

TEST_F(LargePuts, NeedNoSecondReadAfterAGet) {
  cluster_.crash(0);
  cluster_.start(0, 1);
  cluster_.connect(0);
  cluster_.run();
  const WriteRequest write{.head = {"default", "k"}, .context = stored(0).context()};
  EXPECT_TRUE(needs_object(write));
  ASSERT_FALSE(CoreCluster::error_of(cluster_.get(0, "k", {.quorum = QuorumSize::all()})));
  EXPECT_FALSE(needs_object(write));
}

}  // namespace
}  // namespace dynakv::testing
