// Describes this node's replicas of single-partition buckets, for monitoring. It changes nothing.
#pragma once

#include <cstddef>
#include <vector>

#include "dynakv/protocol/messages/admin/node_activity.h"
#include "dynakv/protocol/strong/catch_up/partition_copier.h"
#include "dynakv/protocol/strong/chores.h"

namespace dynakv::strong {

inline constexpr std::size_t kReportedDatabaseCountMax = 64;

/// The single-partition buckets that monitoring covers: the first by name.
std::vector<Bytes> reported_databases(const Layout& layout);

/// Those of them that this node owns.
std::vector<DatabaseReplica> database_replicas(const Shared& shared, Store& store,
                                               const PartitionCopier& copier, const Chores& chores);

}  // namespace dynakv::strong
