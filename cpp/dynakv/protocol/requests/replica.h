// Serves the coordinators: reads, and joins of objects into this node's copy.
//
// Invariant 1: every apply is read, join, write, never an overwrite (I5, I6). Invariant 2: the
// reply to a put is an effect of the step that stored it, so it is sent after it is durable (I9,
// B24). Invariant 3: a damaged copy answers with an error, never with "not found", and the slot's
// actor is never used again (I20, B1, B43).
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/long_links.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/replication/multi_put_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class Replica final : public Machine {
 public:
  struct Needs {
    Identity& identity;
    const ClusterView& view;
    ObjectTable& objects;
    HintTable& hints;
    const ReapFence& fence;
    LongLinks& links;
  };
  explicit Replica(const Needs& needs)
      : identity_(needs.identity),
        view_(needs.view),
        objects_(needs.objects),
        hints_(needs.hints),
        fence_(needs.fence),
        links_(needs.links) {}

  MachineInputs inputs() const override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void add_to(Counters& counters) const override;
  std::uint64_t put_count() const { return put_count_; }

  void handle_message(Now now, const Origin& from, const ReplicaGet& get, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaMultiGet& get, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaPut& put, Outbox& out);
  void handle_message(Now now, const Origin& from, ReplicaMultiPut&& batch, Outbox& out);
  void handle_message(Now now, const Origin& from, RelayedPut put, Outbox& out);
  void handle_message(Now now, const Origin& from, const HintPut& put, Outbox& out);
  void handle_message(Now now, const Origin& from, const HintGet& get, Outbox& out);

  /// The writes of the last batch that would have blocked on the disk. They have not been handled.
  std::vector<Message> take_deferred() { return std::exchange(deferred_, {}); }

 private:
  /// One write, alone or of a batch.
  struct Write {
    const KeyRef& key;
    const LayoutStamp& layout;
    BytesView object;
    ActorId actor{};
    BytesView premise;
  };
  /// Nothing if it has answered with an error.
  std::optional<BatchedAck> store(const Origin& from, const Write& write, Outbox& out);
  /// REQUIRES: the write has a premise, and is not merged yet.
  Rivalry find_rival(const Write& write);
  /// What this node's copy answers. Errors: corruption, storage.
  Status read(const ReplicaGet& get, ReplicaGetReply& reply);
  ObjectKind kind_of(const KeyRef& key) const;
  /// Refuses a copy of what others own: nobody would read it here. True when it did.
  bool refuse_not_owned(const Origin& from, const KeyRef& key, Outbox& out) const;
  /// Refuses an object that was read before its key was reaped. True when it did.
  bool refuse_reaped(const Origin& from, const KeyRef& key, BytesView object,
                     const LayoutStamp& sender, Outbox& out) const;

  Identity& identity_;
  const ClusterView& view_;
  ObjectTable& objects_;
  HintTable& hints_;
  const ReapFence& fence_;
  std::vector<Message> deferred_;
  LongLinks& links_;
  std::uint64_t get_count_ = 0;
  std::uint64_t put_count_ = 0;
  std::uint64_t hint_count_ = 0;
};

}  // namespace dynakv
