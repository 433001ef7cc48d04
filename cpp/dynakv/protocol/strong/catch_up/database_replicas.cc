#include "dynakv/protocol/strong/catch_up/database_replicas.h"

#include <utility>

#include "dynakv/protocol/storage/store_keys.h"
#include "dynakv/protocol/strong/voters.h"

namespace dynakv::strong {

std::vector<Bytes> reported_databases(const Layout& layout) {
  std::vector<Bytes> names;
  for (const auto& [name, bucket] : layout.buckets) {
    if (names.size() == kReportedDatabaseCountMax) break;
    if (bucket.is_single_partition && name != kOtherBuckets) names.push_back(name);
  }
  return names;
}

std::vector<DatabaseReplica> database_replicas(const Shared& shared, Store& store,
                                               const PartitionCopier& copier,
                                               const Chores& chores) {
  const ClusterView& view = shared.view;
  const NodeId& self = shared.identity.id();
  std::vector<DatabaseReplica> replicas;
  if (!view.has_strong_buckets()) return replicas;
  for (Bytes& name : reported_databases(view.layout())) {
    const BucketProperties& bucket = view.layout().properties_of(name);
    const PartitionName partition = locate(bucket, name, {}, false).partition;
    const KeyRef key = partition.head();
    if (!view.ring().owns(self, key.slot(), bucket.n)) continue;
    const Bytes stored =
        store.get(Space::objects, object_key(key)).value_or(std::nullopt).value_or(Bytes());
    const Record record = decode_record(stored).value_or(Record{});
    const Head head = decode_head(record.head).value_or(Head{});
    const bool has_quorum = Voters(view, name, key.slot()).can_reach_quorum(view, self);
    const bool is_whole = shared.voter.is_complete(name, key.slot()) &&
                          !copier.is_behind(partition) &&
                          shared.partitions.is_whole(key, head.base);
    replicas.push_back({std::move(name), record.stamp, head.keys.count,
                        has_quorum && chores.is_last_proposer(key.slot()),
                        !has_quorum || !is_whole});
  }
  return replicas;
}

}  // namespace dynakv::strong
