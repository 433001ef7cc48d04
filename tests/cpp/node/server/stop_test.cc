// A real node that is stopped lets its writes reach everybody first (B45).
#include <gtest/gtest.h>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/domain/layout/ring.h"
#include "dynakv/protocol/messages/client/write_reply.h"
#include "tests/cpp/node/test_cluster.h"

namespace dynakv {
namespace {

constexpr std::size_t kWrites = 20;

/// Keys that the first node owns: it coordinates them itself.
std::vector<Bytes> keys_of_first(const TestCluster& cluster) {
  const Ring ring = Ring::build(decode_layout(cluster.nodes[0]->encoded_layout()).value());
  std::vector<Bytes> keys;
  for (int i = 0; keys.size() < kWrites; ++i) {
    Bytes key = "k" + std::to_string(i);
    if (ring.owns(cluster.nodes[0]->id(), slot_of(token_of_key(key)), 3)) keys.push_back(key);
  }
  return keys;
}

TEST(NodeStop, WhatItCoordinatedReachesEveryOwnerWithoutIt) {
  TestCluster cluster(4);
  for (NodeOptions& node : cluster.options) node.development = true;
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  const auto faults = [&](std::vector<LinkFault> own) {
    ASSERT_TRUE(cluster.nodes[0]->set_link_faults(std::move(own)).has_value());
  };
  ClientOptions by_first;
  by_first.prefer = "n0";
  const auto writer = cluster.client(by_first);
  // What the first node sends to the second is lost, and neither notices at once.
  faults({{cluster.nodes[1]->id(), 1000, 0, {}}});
  const std::vector<Bytes> keys = keys_of_first(cluster);
  for (const Bytes& key : keys) {
    const Reply written = run(*writer, {put_of(key, "v")}).front();
    ASSERT_TRUE(holds_alternative<WriteReply>(written.outcome)) << text_of(written);
  }
  ASSERT_TRUE(cluster.nodes[0]->stop().has_value());

  const auto pending = [&](std::size_t node) {
    return cluster.nodes[node]->status().counters.at("hints_pending");
  };
  EXPECT_TRUE(wait_until([&] { return pending(2) == 0 && pending(3) == 0; }));
  ClientOptions by_second;
  by_second.prefer = "n1";
  const auto reader = cluster.client(by_second);
  for (const Bytes& key : keys) {
    GetOperation get{.bucket = "default", .key = key};
    get.options.quorum = QuorumSize::count(1);
    get.options.read_repair = ReadRepair::off;
    EXPECT_EQ(values_of(run(*reader, {get}).front()), std::vector<Bytes>{"v"});
  }
}

}  // namespace
}  // namespace dynakv
