// Objects that come back from a backup are joined: what is newer stays, and what is there already
// changes nothing.
#include <gtest/gtest.h>

#include "tests/cpp/support/core_cluster.h"
#include "tests/cpp/support/heap_in_use.h"

#include "dynakv/protocol/messages/client/write_reply.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"

namespace dynakv::testing {
namespace {

using Values = std::multiset<Bytes>;

/// The object that a get shows, as it would be in a backup.
Bytes saved(CoreCluster& cluster, const Bytes& key) {
  return get_as<GetReply>(cluster.get(0, key).outcome).object;
}

std::optional<ErrorCode> merge(CoreCluster& cluster, const Bytes& key, Bytes object) {
  WriteOperation write;
  write.kind = WriteKind::merge;
  write.bucket = "default";
  write.key = key;
  write.value = std::move(object);
  return CoreCluster::error_of(cluster.write(1, std::move(write)));
}

TEST(Merge, DoesNotKeepItsObjectWhileItWaitsForTheLastOwnerI23) {
  constexpr std::size_t kValueBytes = 500'000;
  CoreCluster cluster(3);
  ASSERT_EQ(CoreCluster::error_of(cluster.put(1, "k", Bytes(kValueBytes, 'v'))), std::nullopt);
  const Bytes object = saved(cluster, "k");
  int acknowledgements = 0;
  cluster.filter = [&](const NodeId&, const NodeId&, const Message& message) {
    return !holds_alternative<ReplicaPutReply>(message.body) || ++acknowledgements % 2 == 1;
  };
  const std::size_t before = heap_in_use();
  for (int i = 0; i < 10; ++i) ASSERT_EQ(merge(cluster, "k", object), std::nullopt);
  EXPECT_LT(heap_in_use(), before + 2 * kValueBytes);
}

TEST(Merge, BringsSiblingsToAnotherClusterAndChangesNothingTwice) {
  CoreCluster old(5);
  EXPECT_EQ(CoreCluster::error_of(old.put(0, "k", "one")), std::nullopt);
  EXPECT_EQ(CoreCluster::error_of(old.put(1, "k", "other")), std::nullopt);
  const Bytes object = saved(old, "k");
  CoreCluster fresh(3);
  EXPECT_EQ(merge(fresh, "k", object), std::nullopt);
  EXPECT_EQ(CoreCluster::values_of(fresh.get(0, "k")), (Values{"one", "other"}));
  const auto before = fresh.node(0).store->written(Space::objects);
  EXPECT_EQ(merge(fresh, "k", object), std::nullopt);
  EXPECT_EQ(fresh.node(0).store->written(Space::objects), before);
}

TEST(Merge, KeepsWhatIsNewer) {
  CoreCluster cluster(3);
  EXPECT_EQ(CoreCluster::error_of(cluster.put(0, "k", "old")), std::nullopt);
  EXPECT_EQ(CoreCluster::error_of(cluster.put(0, "gone", "old")), std::nullopt);
  const Bytes object = saved(cluster, "k");
  const Bytes gone = saved(cluster, "gone");
  WriteOperation newer = CoreCluster::put_of("k", "new");
  newer.precondition = Precondition::overwrite;
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, newer)), std::nullopt);
  WriteOperation remove = CoreCluster::put_of("gone", "");
  remove.kind = WriteKind::remove;
  EXPECT_EQ(CoreCluster::error_of(cluster.write(0, remove)), std::nullopt);
  EXPECT_EQ(merge(cluster, "k", object), std::nullopt);
  EXPECT_EQ(merge(cluster, "gone", gone), std::nullopt);
  EXPECT_EQ(CoreCluster::values_of(cluster.get(0, "k")), Values{"new"});
  EXPECT_EQ(CoreCluster::values_of(cluster.get(0, "gone")), Values{});
}

// B3: a node that goes on counting behind its own events would give out a dot twice.
TEST(Merge, B3TakesANewActorWhereTheBackupKnowsMoreOfTheNode) {
  CoreCluster cluster(1, [] {
    BucketProperties alone;
    alone.n = 1;
    alone.r = alone.w = QuorumSize::count(1);
    return alone;
  }());
  EXPECT_EQ(CoreCluster::error_of(cluster.put(0, "k", "a")), std::nullopt);
  const Object now = decode_object(saved(cluster, "k")).value();
  Dot ahead = now.siblings().front().dot;
  ahead.counter += 5;
  Object later(ObjectKind::siblings);
  later.put(now.context(), ahead, Payload{.value = "later"});
  EXPECT_EQ(merge(cluster, "k", encode_object(later)), std::nullopt);
  EXPECT_EQ(CoreCluster::error_of(cluster.put(0, "other", "b")), std::nullopt);
  const Reply wrote = cluster.put(0, "k", "c");
  EXPECT_NE(get_as<WriteReply>(wrote.outcome).dot.actor, ahead.actor);
}

TEST(Merge, RefusesWhatIsNoObjectOfTheBucket) {
  CoreCluster cluster(3);
  EXPECT_EQ(merge(cluster, "k", "?"), ErrorCode::invalid_argument);
  const Object lww(ObjectKind::last_write_wins);
  EXPECT_EQ(merge(cluster, "k", encode_object(lww)), ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace dynakv::testing
