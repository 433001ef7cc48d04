// Turns a node's BucketCensus into what clients and metrics show.
#pragma once

#include <cstddef>
#include <vector>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/messages/admin/bucket_report.h"
#include "dynakv/protocol/messages/message_table.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/bucket_census.h"

namespace dynakv {

/// The slots `partial` are reported as missing. REQUIRES: the view has a layout.
BucketReport report_buckets(const BucketCensus& census, const ClusterView& view,
                            const Identity& identity, const SlotSet& partial,
                            const StatusRequest& request);

/// The `count` buckets with the most bytes and the `count` with the most keys with siblings, in the
/// order of their names. The counts cover all of this node's replicas.
std::vector<CountedBucket> top_buckets(const BucketCensus& census, std::size_t count);

}  // namespace dynakv
