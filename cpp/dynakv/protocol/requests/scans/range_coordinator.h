// Reads one page of a collection from R of its owners (docs/internals/collections.md).
//
// The coordinator reads its own page and sends its digest to the other owners. One that has the
// same page confirms it; any other returns its own. So a page takes one round trip, whether or not
// the owners agree. After the reply, owners with stale items are repaired.
//
// One owner may list a value before its delete arrives, and another nothing after the tombstone was
// reaped. Every member seals a reap round between those moments, so a coordinator that has sealed
// one reads differing pages again. Repairs carry the oldest reap epoch of their pages. Unlike a
// get, a range read never blocks reaping, or a busy queue would keep its tombstones.
//
// Invariant 1: a page covers only keys that R owners have listed (item_pages.h). Fallbacks never
// count. Invariant 2: consecutive pages leave no gap, and each one makes progress. Invariant 3: the
// work and memory for a page are bounded (ScanOptions), whatever the collection holds.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "dynakv/protocol/config/options.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/long_links.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/requests/request_table.h"
#include "dynakv/protocol/requests/scans/range_replica.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"

namespace dynakv {

class RangeCoordinator final : public Machine {
 public:
  struct Dependencies {
    const Identity& identity;
    const ClusterView& view;
    RangeReplica& replica;
    ObjectTable& objects;
    const ReapFence& fence;
    const ScanOptions& options;
    LongLinks& links;
  };
  explicit RangeCoordinator(const Dependencies& with)
      : identity_(with.identity),
        view_(with.view),
        replica_(with.replica),
        objects_(with.objects),
        fence_(with.fence),
        options_(with.options),
        links_(with.links) {}

  /// REQUIRES: Admission has admitted the request.
  void start_read(Now now, const Origin& client, ItemRangeRequest request, Outbox& out);

  MachineInputs inputs() const override;
  void handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) override;
  void handle_peer_down(Now now, const NodeId& peer, Outbox& out) override;
  void handle_new_layout(Now now, const LayoutNews& news, Outbox& out) override;
  void handle_timer(Now now, TimerId timer, Outbox& out) override;
  MachineLoad in_flight() const override { return reads_.load(); }
  void add_to(Counters& counters) const override;

  void handle_message(Now now, const Origin& from, ReplicaItemPage page, Outbox& out);
  void handle_message(Now now, const Origin& from, const ReplicaError& error, Outbox& out);
  /// Answers another coordinator with this node's page.
  void handle_message(Now now, const Origin& from, const ReplicaItemRange& request, Outbox& out);

 private:
  enum class Answer : std::uint8_t { pending, listed, failed };
  struct Owner {
    NodeId node;
    GroupSet groups = 0;
    Answer answer = Answer::pending;
    ErrorCode error = ErrorCode::timeout;
    ReplicaItemPage page;

    bool counts() const { return answer == Answer::listed && !page.is_incomplete; }
  };
  struct Read : TrackedRequest {
    Read(const Origin& client, Instant until, ItemRangeRequest asked)
        : TrackedRequest(client, until), request(std::move(asked)) {}

    ItemRangeRequest request;
    Route route;
    QuorumGroups groups;
    /// This node comes first if it is one of them.
    std::vector<Owner> owners;
    /// ReapFence::sealed() when the owners were asked.
    std::uint64_t sealed = 0;
    Explainer explain;

    /// The owner's items: those of this node if it confirmed them.
    const ReplicaItemPage& page_of(const Owner& owner) const {
      return owner.page.is_known ? owners.front().page : owner.page;
    }
    /// The pages that came with their items.
    std::vector<const ReplicaItemPage*> distinct_pages() const;
    JointCount count() const;
  };
  using Reads = RequestTable<Read>;

  void begin(Now now, const Origin& client, Instant deadline, ItemRangeRequest asked, Outbox& out);
  void begin_again(Now now, Reads::iterator at, Outbox& out);
  void ask_owners(Now now, Reads::iterator at, Outbox& out);
  /// The owner whose answer to this read is still awaited, or null.
  Owner* awaited(Reads::iterator at, const NodeId& node);
  void note_answer(Now now, Read& read, Owner& owner, Result<ReplicaItemPage> page);
  void advance(Now now, Reads::iterator at, Outbox& out);
  Result<ItemRangeReply> make_reply(Now now, const Read& read) const;
  void fail_read(Now now, Reads::iterator at, ErrorReply error, Outbox& out);
  ErrorReply quorum_error(const Read& read, bool timed_out) const;
  /// Sends each owner that answered the items that it lacks.
  void repair(Now now, const Read& read, Outbox& out);
  void repair_and_erase(Now now, Reads::iterator at, Outbox& out);

  const Identity& identity_;
  const ClusterView& view_;
  RangeReplica& replica_;
  ObjectTable& objects_;
  const ReapFence& fence_;
  const ScanOptions& options_;
  LongLinks& links_;
  RequestIds ids_{Waiter::range_coordinator};
  Reads reads_{TimerKind::range_deadline};
  std::uint64_t page_count_ = 0;
  std::uint64_t repaired_count_ = 0;
};

}  // namespace dynakv
