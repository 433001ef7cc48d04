// Gets that the client coordinates itself (Dynamo §6.4), in one round trip instead of two.
//
// Direct reads are used while concurrency is low and values are small. A busy client uses a
// coordinator, which batches gets and sends each value once. So does any unusual case: owners that
// differ or fail, a changing layout, or R counted per datacenter.
//
// Each owner answers for its own replica, with R = 1, under the same layout. R identical objects
// are what a coordinator would have waited for. All N owners are asked, so a slow one delays
// nothing. If a late answer differs, a coordinator reads the key again and repairs it. A read that
// repairs nothing asks R owners, and the others only when it is overdue. With R = 1, the first
// answer is not taken, because a client usually finds its own writes at their coordinator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "dynakv/protocol/client/client_pacer.h"
#include "dynakv/protocol/client/pending_operation.h"
#include "dynakv/protocol/client/replica_selector.h"
#include "dynakv/protocol/messages/client/get_reply.h"

namespace dynakv {

/// Numbers the requests of one client.
class ClientRequestIds {
 public:
  RequestId next() { return static_cast<RequestId>(++count_); }

 private:
  std::uint64_t count_ = 0;
};

class DirectReads {
 public:
  struct Needs {
    const ClusterView& view;
    const ReplicaSelector& selector;
    ClientPacer& pacer;
    ClientRequestIds& ids;
  };
  struct Read {
    OperationId operation{};
    Instant asked_at;
    std::size_t required = 0;
    /// With R = 1, the owner that would have coordinated. Its answer is enough.
    NodeId sufficient;
    /// Whether an owner that differs is repaired.
    bool repairs = false;
    /// The request as a coordinator would receive it.
    GetRequest question;
    std::vector<NodeId> awaited;
    std::vector<NodeId> unasked;
    /// The owners that returned the object in `reply`.
    ShortList<NodeId> agreed;
    GetReply reply;
    /// The operation has its result. Later answers are only compared.
    bool is_answered = false;
  };
  struct Outcome {
    OperationId operation{};
    /// Empty if the get must be repeated through a coordinator.
    std::optional<GetReply> reply;
  };

  explicit DirectReads(const Needs& needs)
      : view_(needs.view), selector_(needs.selector), pacer_(needs.pacer), ids_(needs.ids) {}

  /// Sends a get to all its owners. False, with nothing sent, if it needs a coordinator.
  bool try_start(Now now, PendingOperation& pending, Outbox& out);
  /// Asks the remaining owners, if the read is overdue. REQUIRES: it is open.
  void hedge(Instant now, const PendingOperation& pending, Outbox& out);
  bool contains(RequestId request) const { return reads_.contains(request); }
  /// Returns the outcome if this answer decides the read. REQUIRES: contains(message.id).
  std::optional<Outcome> handle_answer(const NodeId& from, Message&& message, Outbox& out);

  /// The read, if its operation still waits for it; otherwise null.
  const Read* find_open(RequestId request) const {
    const auto at = reads_.find(request);
    return at == reads_.end() || at->second.is_answered ? nullptr : &at->second;
  }
  void abandon(RequestId request) { reads_.erase(request); }
  /// Stops waiting for late answers to reads that have their result and are at least `age` old.
  void expire_answered(Instant now, Duration age);

  std::vector<RequestId> requests() const;
  /// Appends the operations that wait for a direct read.
  void add_open_operations(std::vector<OperationId>& operations) const;

 private:
  void ask(Instant now, const PendingOperation& pending, std::span<const NodeId> owners,
           Outbox& out);

  const ClusterView& view_;
  const ReplicaSelector& selector_;
  ClientPacer& pacer_;
  ClientRequestIds& ids_;
  std::map<RequestId, Read> reads_;
};

}  // namespace dynakv
