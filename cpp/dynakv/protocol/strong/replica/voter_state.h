// Whether this node may vote in strong buckets, and for which slots it can vouch.
//
// A node that may have lost promises does not vote until a layout names its new generation, which
// ends all earlier ballots. A node that may lack decided data of a slot votes, but does not count
// when a partition is opened, until SlotCopier has copied the slot.
//
// Without strong buckets, this machine stores nothing.
//
// A node that finds its directory moved or copied does not vote until every member has checked it
// for a rollback. After other restarts the check has its usual timeout, because a node would
// otherwise need all members in order to start. With `durability = "os"`, a rollback within the
// last run cannot be told from a power loss, which loses no votes. Steps that a failed sync has
// lost count as a rollback.
//
//   "voter"    := votes_since:u64 generation_min:u64 awaits_members:u8
//   "backlog/" := since:u64 to_copy:string lacking:string          bits_of() each set
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/strong/replica/accepted_losses.h"
#include "dynakv/protocol/strong/replica/applied_table.h"
#include "dynakv/protocol/strong/replica/promises.h"

namespace dynakv::strong {

/// The slots of one bucket that this node must copy.
struct Backlog {
  SlotSet to_copy;
  /// A subset: the node does not count there.
  SlotSet lacking;
  /// The layout under which slots were last added. Only a later acceptance of loss applies.
  LayoutVersion since{};
};

class VoterState final : public Machine {
 public:
  struct Dependencies {
    Identity& identity;
    const ClusterView& view;
    Store& store;
    Promises& promises;
    AppliedTable& applied;
  };
  explicit VoterState(const Dependencies& dependencies) : uses_(dependencies) {}

  bool may_vote() const;
  bool is_complete(BytesView keyspace, Slot slot) const;
  /// The slots that are not complete; all of them while the node may not vote.
  SlotSet lacking_slots(BytesView keyspace) const;
  /// By listed name (Layout::listed_name_of()); no entry is empty.
  const std::map<Bytes, Backlog, std::less<>>& backlogs() const { return backlogs_; }
  /// Changes whenever the node loses data or adopts a layout. Whatever it has opened or copied in
  /// part is void then.
  std::uint64_t revision() const { return revision_; }

  /// The layout version of the last accepted loss; zero if there was none.
  std::uint32_t loss_accepted_at(BytesView keyspace) const {
    return accepted_.of(uses_.view.layout(), keyspace);
  }

  /// A record was lost.
  void lose(BytesView keyspace, Slot slot);
  void note_copied(BytesView bucket, Slot slot);

  /// Reacts if the node has found that it was wiped or rolled back.
  void follow() {
    if (uses_.identity.votes_since() != votes_since_) follow_identity();
  }
  /// Before any other machine hears of the layout.
  void follow_layout(const LayoutNews& news);
  /// Adds changed backlogs to the pending batch.
  void end_step() {
    if (!unsaved_.empty()) save_backlogs();
  }

  Status start(Now now, Outbox& out) override;
  void handle_peer_up(Now now, const Hello& hello, Outbox& out) override;
  void add_to(Counters& counters) const override;

 private:
  Status load_backlogs();
  void follow_identity();
  void add(const Bytes& bucket, const SlotSet& lacking, const SlotSet& shrinking);
  void lose_everything();
  void drop_finished();
  void review_members();
  bool is_renewed_in(const Layout& layout) const;
  void remember_layout();
  void save();
  void save_backlogs();

  Dependencies uses_;
  AcceptedLosses accepted_{uses_.store};
  /// The last Identity::votes_since() that was acted on.
  std::uint64_t votes_since_ = 0;
  /// The node votes only under layouts that name at least this generation.
  std::uint64_t generation_min_ = 0;
  /// The directory may be a restored copy, and some member has not yet checked it. Any member can
  /// be the only witness, so there is no timeout.
  bool awaits_members_ = false;
  bool is_stored_ = false;
  std::set<NodeId> members_heard_;
  std::map<Bytes, Backlog, std::less<>> backlogs_;
  std::set<Bytes> unsaved_;
  /// The previous layout, without its assignments, which the ring has.
  std::optional<Layout> last_layout_;
  std::shared_ptr<const Ring> last_ring_;
  std::uint64_t revision_ = 0;
};

}  // namespace dynakv::strong
