// Steps of tests about tombstones that are reaped.
#pragma once

#include <string>

#include "dynakv/protocol/storage/store_keys.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {

/// The key's record is on that node's disk.
inline bool has_record(CoreCluster& cluster, int node, BytesView key) {
  const auto record = cluster.node(node).store->get(Space::objects, object_key({"default", key}));
  return !record || record->has_value();
}

/// Lets time pass until no node has anything of the key; false when some still has after a minute.
inline bool is_reaped(CoreCluster& cluster, BytesView key) {
  const auto is_left = [&] {
    for (int i = 0; i < static_cast<int>(cluster.nodes.size()); ++i) {
      if (has_record(cluster, i, key)) return true;
    }
    return false;
  };
  for (int turn = 0; turn < 600 && is_left(); ++turn) cluster.advance(milliseconds(100));
  return !is_left();
}

inline Reply remove(CoreCluster& cluster, int client, Bytes key) {
  WriteOperation write;
  write.kind = WriteKind::remove;
  write.bucket = "default";
  write.key = std::move(key);
  write.precondition = Precondition::overwrite;
  return cluster.write(client, std::move(write));
}

}  // namespace dynakv::testing
