// Delivers messages to a NodeCore without blocking its thread on the disk.
//
// A message whose data is in memory is delivered at once. Any other waits while the driver reads on
// another thread, and later messages overtake it; to the core it simply arrives later. A multi-get
// is split, so that its cached keys do not wait for the others. Messages that are still waiting
// when their sender disconnects are dropped.
//
// Threads: one strand. The store's finish_reads() may run elsewhere between begin_reads() and
// end_reads(), and its fetch() at any time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "dynakv/protocol/core/node_core.h"

namespace dynakv {

/// Maximum objects that messages wait for. Further messages read synchronously, which applies
/// backpressure to their senders.
inline constexpr std::size_t kFetchCountMax = 4096;
/// Maximum gets per fetch; each of them waits for the slowest.
inline constexpr std::size_t kFetchTogetherMax = 16;

class ReadScheduler {
 public:
  /// The step that receives delivered messages.
  struct Step {
    Now now;
    Outbox& out;
    /// Bytes in flight outside the core, `out` and this scheduler.
    std::size_t other_bytes;
    /// Set when a message is delivered.
    bool& is_open;
  };
  /// The store keys of the objects that one message waits for; never empty.
  struct Fetch {
    std::uint64_t id = 0;
    std::vector<Bytes> keys;
  };

  ReadScheduler(NodeCore& core, DurableStore& store)
      : core_(core), prefetcher_(core.prefetcher()), store_(store) {}

  /// Announces the messages that will be submitted next.
  void prefetch(std::span<const Message> messages) { prefetcher_.prefetch(messages); }
  /// Delivers the message now, or queues it until its data has been read.
  void submit(const Step& step, const NodeId& from, Message&& message);
  void drop_messages_from(const NodeId& peer);

  /// True if the store should read ahead now. REQUIRES: the driver then runs the store's
  /// finish_reads() and calls end_reads().
  bool begin_reads();
  /// Delivers the messages that waited for those reads.
  void end_reads(const Step& step);

  /// The next objects that the driver must fetch() from the store.
  std::optional<Fetch> take_fetch();
  /// Delivers the message that waited for the fetch.
  void end_fetch(const Step& step, std::uint64_t id);

  bool has_fetches() const { return !fetching_.empty(); }
  /// The size of the messages that wait for fetches.
  std::size_t bytes() const { return fetching_bytes_; }

 private:
  struct WaitingMessage {
    NodeId from;
    Message message;
    std::size_t bytes = 0;
    std::size_t object_count = 0;
  };
  /// Whether the uncached gets of a multi-get share fetches.
  enum class ColdGets : std::uint8_t { together, alone };

  /// The store keys that the message must wait for.
  std::vector<Bytes> slow_objects_of(const Message& message);
  std::vector<Bytes> slow_objects_of(const ReplicaMultiGet& request);
  /// Delivers the gets whose objects are cached and queues the others.
  void split_gets(const Step& step, const NodeId& from, MultiGet&& request, ColdGets cold_gets);
  void wait_for(std::vector<Bytes> keys, const NodeId& from, Message&& message);
  void end_wait(const WaitingMessage& waiting);
  void deliver(const Step& step, const NodeId& from, Message&& message);

  NodeCore& core_;
  ReadPrefetcher& prefetcher_;
  DurableStore& store_;
  /// Messages that wait for range reads, and how many of them the reads in progress cover.
  std::deque<std::pair<NodeId, Message>> unread_;
  std::optional<std::size_t> reading_count_;
  /// Messages that wait for objects, by Fetch::id.
  std::map<std::uint64_t, WaitingMessage> fetching_;
  /// Fetches that take_fetch() has not returned yet.
  std::deque<Fetch> unfetched_;
  std::uint64_t fetch_count_ = 0;
  std::size_t fetching_bytes_ = 0;
  std::size_t fetching_object_count_ = 0;
  /// Reused, to avoid an allocation per message.
  Bytes object_key_;
};

}  // namespace dynakv
