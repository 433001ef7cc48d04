// What a NodeCore is made of: the state that machines share, the machines, and the one list in
// which they are registered. Only its own source includes this.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "dynakv/domain/membership/membership.h"
#include "dynakv/protocol/core/node_core.h"
#include "dynakv/protocol/core/status_reporter.h"
#include "dynakv/protocol/identity/identity.h"
#include "dynakv/protocol/identity/past_check.h"
#include "dynakv/protocol/identity/rollback_detector.h"
#include "dynakv/protocol/machine/early_messages.h"
#include "dynakv/protocol/machine/foreground.h"
#include "dynakv/protocol/machine/leftovers.h"
#include "dynakv/protocol/machine/machine.h"
#include "dynakv/protocol/membership/clock_keeper.h"
#include "dynakv/protocol/membership/cluster_formation.h"
#include "dynakv/protocol/membership/contacts.h"
#include "dynakv/protocol/membership/gossip.h"
#include "dynakv/protocol/membership/health_monitor.h"
#include "dynakv/protocol/membership/layout_election.h"
#include "dynakv/protocol/membership/layout_keeper.h"
#include "dynakv/protocol/membership/node_greeter.h"
#include "dynakv/protocol/membership/rejoin.h"
#include "dynakv/protocol/repair/anti_entropy.h"
#include "dynakv/protocol/repair/bucket_eraser.h"
#include "dynakv/protocol/repair/census_taker.h"
#include "dynakv/protocol/repair/feed_lister.h"
#include "dynakv/protocol/repair/handover.h"
#include "dynakv/protocol/repair/hinted_handoff.h"
#include "dynakv/protocol/repair/index_builder.h"
#include "dynakv/protocol/repair/reaper.h"
#include "dynakv/protocol/repair/recovery.h"
#include "dynakv/protocol/repair/recovery_source.h"
#include "dynakv/protocol/repair/tree_inspector.h"
#include "dynakv/protocol/requests/admission/admission.h"
#include "dynakv/protocol/requests/admission/forwarder.h"
#include "dynakv/protocol/requests/feed_source.h"
#include "dynakv/protocol/requests/reads/get_coordinator.h"
#include "dynakv/protocol/requests/reads/multi_get_coordinator.h"
#include "dynakv/protocol/requests/replica.h"
#include "dynakv/protocol/requests/scans/range_coordinator.h"
#include "dynakv/protocol/requests/scans/scan_coordinator.h"
#include "dynakv/protocol/requests/watch_registry.h"
#include "dynakv/protocol/requests/writes/write_coordinator.h"
#include "dynakv/protocol/routing/cluster_view.h"
#include "dynakv/protocol/storage/actor_table.h"
#include "dynakv/protocol/storage/hint_table.h"
#include "dynakv/protocol/storage/object_table.h"
#include "dynakv/protocol/storage/reap_fence.h"
#include "dynakv/protocol/storage/summary_keeper.h"
#include "dynakv/protocol/storage/tombstone_slots.h"
#include "dynakv/protocol/strong/catch_up/lag_check.h"
#include "dynakv/protocol/strong/catch_up/page_source.h"
#include "dynakv/protocol/strong/catch_up/slot_copier.h"
#include "dynakv/protocol/strong/proposer/proposer.h"

namespace dynakv {

struct NodeCore::Parts {
  Parts(NodeCoreOptions node_options, DurableStore& durable_store, Random node_random)
      : options(std::move(node_options)), disk(durable_store), random(node_random) {
    for (const auto& machine : machines) route_to(*machine);
  }

  template <typename M, typename... Arguments>
  M& add(Arguments&&... arguments) {
    auto machine = std::make_unique<M>(std::forward<Arguments>(arguments)...);
    M& added = *machine;
    machines.push_back(std::move(machine));
    return added;
  }
  /// Notes which inputs go to the machine. REQUIRES: they go to no other.
  void route_to(Machine& machine);
  /// The machine that a message is for; null when nobody waits for it.
  Machine* machine_for(const Message& message) const;
  /// Gives any message to the machine that it concerns.
  [[gnu::always_inline]] inline void route(const Now& now, const NodeId& from, Message&& message,
                                           Outbox& out);
  /// What any message says of its sender, while some node is doubted or sick.
  [[gnu::cold]] void note_sender(Now now, const NodeId& from, const Body& body);
  void check_health(Now now, TimerId timer, Outbox& out);
  /// Corrects `now`. Returns whether the message waits for a poll of the members' clocks; it has
  /// then been taken.
  [[gnu::cold]] bool waits_for_time(Now& now, const NodeId& from, Message& message, Outbox& out);
  /// Routes the messages that have waited for a poll. REQUIRES: it has ended.
  [[gnu::cold]] void release_waiting(Now now, Outbox& out);
  /// Gives another node's message to the machine that it concerns.
  void receive(Now now, const NodeId& from, Message&& message, Outbox& out);
  /// Goes on under a layout that was adopted.
  void follow_layout(Now now, const LayoutNews& news, Outbox& out);
  /// A client's request: admits it, and gives it to the machine that coordinates or forwards it.
  void handle_request(Now now, const NodeId& from, Message&& message, Outbox& out);
  /// Gets that came together: those that are not so usual are read one by one.
  void handle_multi_get(Now now, const NodeId& from, MultiGet request, Outbox& out);
  /// Admits a client's range read and coordinates it.
  [[gnu::noinline]] void handle_range(Now now, const Origin& from, ItemRangeRequest request,
                                      Outbox& out);
  /// The table of messages says who may send what; only the layout knows members (B49).
  bool may_send(const NodeId& from, const Body& body) const;
  /// No machine sees a message that its sender may not send, or sent under other layouts. A request
  /// is refused (auth, stale_layout), or waits for the newer layout.
  [[gnu::cold]] void turn_away(Now now, const NodeId& from, Message& message, Outbox& out);
  [[gnu::cold]] void answer_status(Now now, const Origin& from, const StatusRequest& request,
                                   Outbox& out);
  /// Brings what one machine has decided to those whom it concerns. Called after each of them.
  void follow(Now now, Outbox& out);
  /// The part of it that a get or a write can lead to: they decide nothing about the cluster.
  void follow_request(Now now, Outbox& out);
  /// Gets that came together, and cannot be answered so, begin one by one.
  [[gnu::noinline]] void begin_left_alone(Now now, Outbox& out);
  /// Lets the machines of strong buckets act on all input of the step together.
  void flush_strong(Now now, Outbox& out);
  /// Follows a change of the set of journals.
  void connect_journals(Now now, Outbox& out);
  /// Tells the readers of feeds about the step's entries.
  void flush_feeds(Now now, Outbox& out);
  /// What gossip heard of this very node, from a peer.
  void follow_own_state(const NodeId& from);
  /// Where the members are said to be now, tried while nobody is connected: all may have moved
  /// since the layout was made.
  void add_contacts(const std::vector<Member>& members);
  Status take_up_past(const StartEvidence& evidence, Now now);
  KnownPeers known() const { return {options, identity, view, membership, formation, fence}; }
  NodeGreeter greeter() const { return NodeGreeter(known()); }
  InFlight in_flight() const;
  KeySet keys_in_flight() const;
  Counters counters() const;
  StatusReporter reporter();

  /// See NodeCore::note_waiting_bytes().
  std::size_t waiting_bytes = 0;

  // What machines share.
  NodeCoreOptions options;
  DurableStore& disk;
  ClearingStore store{disk, BucketEraser::callbacks(&disk, &hints)};
  Random random;
  Identity identity{store};
  ActorTable actors{store, random.stream("actors")};
  ClusterView view{options.zone};
  MerkleTrees trees{store, view, options.protocol.summaries};
  TombstoneSlots tombstones{store, options.protocol.reaping};
  ReapFence fence{store, view};
  ObjectTable objects{{
      .store = store,
      .actors = actors,
      .incomplete = identity.incomplete(),
      .trees = trees,
      .tombstones = tombstones,
      .options = options.protocol.objects,
      .summaries = options.protocol.summaries,
      .parse_json = options.parse_json,
  }};
  FeedJournals journals{store, identity, view, random.stream("feeds")};
  SummaryKeeper summaries{trees, objects.census(), options.protocol};
  HintTable hints{store, random.stream("hint actors"), options.protocol.hints};
  IndexReplica index_replica{{identity, view, store, objects.indexes(), options.protocol.scans,
                              [this](BytesView bucket) { return voter.lacking_slots(bucket); }}};
  ScanReplica scan_replica{identity, store, objects, index_replica, options.protocol.scans};
  RangeReplica range_replica{{identity, view, store, objects, options.protocol.scans}};
  Membership membership;
  Leftovers leftovers;
  Foreground foreground;
  CopyPacer copy_pacer{foreground, options.protocol.recovery.rate_max};
  SendWindows windows{view, options.protocol.hints.window_bytes};
  LongLinks links{view, windows};
  EarlyMessages early;
  OperationRunner operations{options.interpreter, options.protocol.admission.value_bytes_max};
  strong::Promises promises{store};
  strong::AppliedTable applied{store};
  strong::Chores chores;
  NodeHealth health{view, options.protocol.coordinators.hint_timeout};
  MemberReleases releases{identity, view, store};
  SyncTimes syncs;
  LoadLimit load_limit{options.protocol.admission, syncs};

  // Every machine, one line each, in the order in which they hear what concerns all: first what
  // this node is, then who is there, then what is done with that.
  std::vector<std::unique_ptr<Machine>> machines;
  ClusterFormation& formation = add<ClusterFormation>(options, identity, view);
  RollbackDetector& rollbacks = add<RollbackDetector>(identity, EventSources{actors, hints}, view);
  LayoutKeeper& layouts = add<LayoutKeeper>(LayoutKeeper::Needs{
      .options = options,
      .identity = identity,
      .store = store,
      .view = view,
      .membership = membership,
  });
  IndexBuilder& index_builder = add<IndexBuilder>(
      IndexBuilder::Needs{view, store, objects, foreground, options.protocol.indexes});
  strong::VoterState& voter = add<strong::VoterState>(
      strong::VoterState::Dependencies{identity, view, store, promises, applied});
  strong::PartitionStore partitions{{store, objects, applied, voter, options.protocol.strong}};
  strong::OwedEffects owed_effects{{identity, view, voter, partitions}};
  const strong::Shared consensus{identity, view,       fence,        promises,
                                 voter,    partitions, owed_effects, options.protocol.strong};
  LayoutElection& election = add<LayoutElection>(LayoutElection::Needs{
      .identity = identity,
      .view = view,
      .membership = membership,
      .store = store,
      .options = options.protocol.elections,
      .releases = releases,
  });
  Gossip& gossip = add<Gossip>(
      Gossip::Needs{
          .options = options,
          .identity = identity,
          .store = store,
          .view = view,
          .membership = membership,
          .leftovers = leftovers,
      },
      random.stream("gossip"));
  HealthMonitor& monitor =
      add<HealthMonitor>(HealthMonitor::Dependencies{identity, view, health, store, syncs, links});
  ClockKeeper& clock = add<ClockKeeper>(identity, view, store);
  ExpiryRule expiry{{view, clock, releases, store, options.protocol.reaping}};
  /// ClusterView's count of changes and its layout, as the two above last saw them.
  std::optional<std::pair<std::uint64_t, LayoutVersion>> followed_contacts;
  PastCheck& past =
      add<PastCheck>(identity, EventSources{actors, hints}, view, options.protocol.past_check);
  Rejoin& rejoin = add<Rejoin>(options, identity, view, formation);
  Admission& admission = add<Admission>(Admission::Needs{identity, view, store, health, releases,
                                                         load_limit, options.protocol.admission});
  GetCoordinator& gets = add<GetCoordinator>(GetCoordinator::Needs{
      .identity = identity,
      .peers = view,
      .objects = objects,
      .hints = hints,
      .fence = fence,
      .options = options.protocol.coordinators,
      .operations = operations,
      .links = links,
  });
  MultiGetCoordinator& multi_gets = add<MultiGetCoordinator>(MultiGetCoordinator::Needs{
      .identity = identity,
      .view = view,
      .objects = objects,
      .fence = fence,
      .options = options.protocol.coordinators,
      .operations = operations,
  });
  WriteCoordinator& writes = add<WriteCoordinator>(WriteCoordinator::Needs{
      .identity = identity,
      .peers = view,
      .health = health,
      .objects = objects,
      .actors = actors,
      .hints = hints,
      .fence = fence,
      .options = options.protocol.coordinators,
      .operations = operations,
      .windows = windows,
  });
  Forwarder& forwarder = add<Forwarder>(identity, view, membership, health);
  ScanCoordinator& scans = add<ScanCoordinator>(ScanCoordinator::Needs{
      .identity = identity,
      .view = view,
      .admission = admission,
      .replica = scan_replica,
      .options = options.protocol.scans,
  });
  RangeCoordinator& ranges = add<RangeCoordinator>(RangeCoordinator::Dependencies{
      .identity = identity,
      .view = view,
      .replica = range_replica,
      .objects = objects,
      .fence = fence,
      .options = options.protocol.scans,
      .links = links,
  });
  Replica& replica = add<Replica>(Replica::Needs{
      .identity = identity,
      .view = view,
      .objects = objects,
      .hints = hints,
      .fence = fence,
      .links = links,
  });
  strong::Acceptor& acceptor = add<strong::Acceptor>(consensus, chores);
  strong::PageSource& page_source = add<strong::PageSource>(
      strong::PageSource::Dependencies{consensus, store, objects, trees, applied});
  strong::PartitionCopier& partition_copier = add<strong::PartitionCopier>(consensus, copy_pacer);
  strong::LagCheck& lag_check = add<strong::LagCheck>(consensus, partition_copier);
  strong::SlotCopier& slot_copier = add<strong::SlotCopier>(consensus, trees);
  strong::Proposer& proposer = add<strong::Proposer>(
      strong::Proposer::Dependencies{consensus, partition_copier, chores, operations, health},
      random.stream("proposer"));
  HintedHandoff& handoff = add<HintedHandoff>(HintedHandoff::Needs{
      .identity = identity,
      .view = view,
      .hints = hints,
      .objects = objects,
      .fence = fence,
      .options = options.protocol.hints,
      .windows = windows,
      .expiry = expiry,
  });
  RecoverySource& recovery_source = add<RecoverySource>(RecoverySource::Needs{
      .identity = identity,
      .view = view,
      .store = store,
      .objects = objects,
      .trees = trees,
      .fence = fence,
      .foreground = foreground,
      .options = options.protocol.recovery,
  });
  Recovery& recovery = add<Recovery>(Recovery::Needs{
      .identity = identity,
      .view = view,
      .objects = objects,
      .trees = trees,
      .fence = fence,
      .foreground = foreground,
      .options = options.protocol.recovery,
      .voter = voter,
      .pacer = copy_pacer,
  });
  AntiEntropy& anti_entropy = add<AntiEntropy>(AntiEntropy::Needs{
      .identity = identity,
      .view = view,
      .trees = trees,
      .objects = objects,
      .fence = fence,
      .foreground = foreground,
      .options = options.protocol.anti_entropy,
      .links = links,
  });
  TreeInspector& tree_inspector =
      add<TreeInspector>(identity, view, trees, options.protocol.anti_entropy);
  Handover& handover = add<Handover>(Handover::Needs{
      .identity = identity,
      .view = view,
      .store = store,
      .trees = trees,
      .objects = objects,
      .hints = hints,
      .actors = actors,
      .fence = fence,
      .leftovers = leftovers,
      .foreground = foreground,
      .options = options.protocol.handover,
      .voter = voter,
  });
  Reaper& reaper = add<Reaper>(Reaper::Needs{
      .identity = identity,
      .view = view,
      .store = store,
      .objects = objects,
      .hints = hints,
      .slots = tombstones,
      .fence = fence,
      .leftovers = leftovers,
      .clocks = clock,
      .expiry = expiry,
      .accepts_backup = options.accept_backup,
      .options = options.protocol.reaping,
      .partitions = partitions,
      .chores = chores,
  });
  BucketEraser& eraser = add<BucketEraser>(BucketEraser::Dependencies{
      .store = store,
      .objects = objects,
      .hints = hints,
      .trees = trees,
      .options = options.protocol.erasure,
  });
  CensusTaker& census_taker = add<CensusTaker>(objects);
  WatchRegistry& watches = add<WatchRegistry>(view, objects);
  FeedSource& feed_source = add<FeedSource>(
      FeedSource::Needs{identity, view, admission, store, journals, options.effects_wait_for_sync});
  FeedLister& feed_lister =
      add<FeedLister>(FeedLister::Needs{identity, view, trees, store, objects, journals});

  ReadPrefetcher prefetcher{{
      .view = view,
      .objects = objects,
      .recovery = recovery_source,
      .scans = scan_replica,
      .ranges = range_replica,
      .pages = page_source,
  }};

  std::vector<const Machine*> with_requests;
  std::map<TimerKind, Machine*> by_timer;
  std::array<Machine*, 256> by_waiter{};
  std::array<Machine*, kMessageRows.size()> by_request{};
};

}  // namespace dynakv
