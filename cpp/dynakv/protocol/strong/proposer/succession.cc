#include "dynakv/protocol/strong/proposer/succession.h"

#include <utility>

#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/strong/catch_up/database_replicas.h"

namespace dynakv::strong {
namespace {

constexpr Duration kSuccessionTimeout = seconds(5);

}  // namespace

void Succession::begin(const Chores& chores) {
  if (std::exchange(has_begun_, true) || !shared_.view.has_strong_buckets()) return;
  for (Bytes& bucket : reported_databases(shared_.view.layout())) {
    if (chores.is_last_proposer(slot_of_database(bucket))) buckets_.push_back(std::move(bucket));
  }
}

void Succession::hand_over(Instant now, std::vector<Delegated>& reads) {
  for (const Bytes& bucket : std::exchange(buckets_, {})) {
    const BucketProperties* properties = shared_.view.strong_properties_of(bucket);
    if (properties == nullptr || !properties->is_single_partition) continue;
    const PartitionName name = locate(*properties, bucket, {}, false).partition;
    const KeyRef head = name.head();
    const Voters voters(shared_.view, name.keyspace, head.slot());
    const NodeId successor = delegation_.other_proposer(now, {name, head, voters}, false);
    if (successor.is_nil()) continue;
    GetRequest read{{.bucket = bucket,
                     .key = Bytes(1, '\0'),
                     .layout = shared_.view.version(),
                     .time_left = kSuccessionTimeout,
                     .is_delegated = true}};
    reads.push_back({{}, std::move(read), {successor, head.slot()}});
  }
}

}  // namespace dynakv::strong
