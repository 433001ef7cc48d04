// Steps of tests about layouts that follow each other.
#pragma once

#include <vector>

#include "dynakv/domain/layout/next_layout.h"
#include "tests/cpp/support/core_cluster.h"

namespace dynakv::testing {

/// The layout in which that bucket has properties of its own.
inline Layout with_own_properties(const Layout& parent, const Bytes& bucket) {
  BucketProperties properties = parent.defaults();
  properties.read_repair = ReadRepair::off;
  return with_bucket(parent, bucket, properties).value();
}

/// Client `i` asks node `i` for the change.
inline OperationId begin_change(CoreCluster& cluster, int i, const Layout& next) {
  static std::uint64_t count = 1'000'000;
  const auto operation = static_cast<OperationId>(++count);
  ClientSession& session = cluster.client(i);
  Outbox out;
  StatusOperation change{.node = cluster.id(i)};
  change.next_layout = encode_layout(next);
  session.start(cluster.now, operation, std::move(change), out);
  cluster.take_effects(session.id(), out);
  return operation;
}

/// The node comes back with an empty disk, and takes its old id over by the word of these.
inline void wipe(CoreCluster& cluster, int i, const std::vector<int>& by) {
  if (cluster.node(i).core) cluster.crash(i);
  // So long that its name is free.
  for (int turn = 0; turn < 20; ++turn) cluster.advance(seconds(1));
  *cluster.node(i).store = MemoryStore();
  cluster.node(i).contact_points = {"n0:1"};
  cluster.start(i, 9);
  for (const int other : by) {
    const Hello hello = cluster.core(i).hello_for(cluster.id(other));
    const Status checked = cluster.core(other).check_hello(hello);
    ASSERT_FALSE(checked.has_value());
    Outbox out;
    cluster.core(i).handle_refusal(cluster.now,
                                   cluster.core(other).refusal_for(hello, checked.error()), out);
    cluster.end_step(i, out);
  }
  cluster.connect(i);
  cluster.run();
}

}  // namespace dynakv::testing
