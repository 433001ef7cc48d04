// NodeCores on memory that pass messages in the process: what the core itself costs, without
// sockets, threads or disks.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "dynakv/adapters/memory/memory_store.h"
#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/messages/client/request_head.h"

namespace dynakv::bench {

inline constexpr std::uint64_t kCoreKeys = 10'000;

struct CoreEnvelope {
  template <typename Content>
  CoreEnvelope(const NodeId& sender, RequestId id, Content&& content)
      : from(sender), message{id, Body(std::forward<Content>(content))} {}

  NodeId from;
  Message message;
};

struct CoreNode {
  MemoryStore store;
  std::unique_ptr<NodeCore> core;
  NodeId id;
  Outbox out;
  std::vector<CoreEnvelope> inbox;
  std::vector<CoreEnvelope> handled;
};

/// Nodes that pass messages as values; a node's step takes all that wait for it.
class CorePump {
 public:
  explicit CorePump(int node_count, const ProtocolOptions& protocol = {});

  /// Puts or gets keys in turn, with kWindow in flight for each node; checks every reply.
  void run_puts(std::uint64_t count) { run(count, true); }
  void run_gets(std::uint64_t count) { run(count, false); }
  /// The same gets, those for one node in one message.
  void run_multi_gets(std::uint64_t count) {
    gathers_ = true;
    run(count, false);
  }

 private:
  void run(std::uint64_t count, bool puts);
  /// Makes the next request in its place, as the decoder of a real node does.
  void begin(bool put);
  void describe(std::uint64_t number, RequestHead& head) const;
  bool step(CoreNode& node);
  void deliver(const NodeId& from, std::vector<Effect> effects);
  /// Adds the get to those that wait for the node, or begins a new message.
  void gather(CoreNode& node, std::uint64_t number);
  void handle_reply(Message& message);
  void check_found(const GetReply& reply);
  /// REQUIRES: it is a node, and no client.
  CoreNode& find(const NodeId& id);

  Now now_{Instant{1'000'000'000}, WallTime{1'700'000'000'000}};
  std::vector<std::unique_ptr<CoreNode>> nodes_;
  LayoutVersion layout_{};
  struct Key {
    Bytes name;
    std::uint64_t scope = 0;
    /// What its last write saw.
    Context context;
  };
  std::vector<Key> keys_;
  Bytes value_;
  /// Operations begun are named by their number, which no peer may see twice.
  std::uint64_t begun_ = 0;
  std::uint64_t answered_ = 0;
  bool gathers_ = false;
};

}  // namespace dynakv::bench
