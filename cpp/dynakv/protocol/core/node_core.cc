#include "dynakv/protocol/core/node_core.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/check.h"
#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/core/node_core_parts.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/replication/write_batch.h"
#include "dynakv/protocol/requests/bucket_statistics.h"
#include "dynakv/protocol/requests/writes/write_delegation.h"
#include "dynakv/protocol/routing/peer_clocks.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/strong/canary.h"
#include "dynakv/protocol/strong/catch_up/database_replicas.h"

namespace dynakv {
namespace {

/// An owner's part in a client's request. Repair and handover ask in the same way: they count too.
bool is_part_of_request(const Body& body) {
  return holds_alternative<ReplicaPut>(body) || holds_alternative<RelayedPut>(body) ||
         holds_alternative<ReplicaGet>(body) || holds_alternative<MultiGet>(body) ||
         holds_alternative<ReplicaMultiGet>(body) || holds_alternative<ReplicaMultiPut>(body) ||
         holds_alternative<ReplicaItemRange>(body) || holds_alternative<StrongRequest>(body);
}

bool ignores_layout(const Body& body) {
  return canary(strong::StrongCanary::other_layouts_count) &&
         holds_alternative<StrongRequest>(body);
}

}  // namespace

void NodeCore::Parts::route_to(Machine& machine) {
  const MachineInputs inputs = machine.inputs();
  for (const TimerKind timer : inputs.timers) {
    DYNAKV_CHECK(by_timer.emplace(timer, &machine).second);
  }
  if (inputs.keeps_requests) with_requests.push_back(&machine);
  if (inputs.waiter) {
    Machine*& waiting = by_waiter[static_cast<std::uint8_t>(*inputs.waiter)];
    DYNAKV_CHECK(waiting == nullptr);
    waiting = &machine;
  }
  for (const BodyKind kind : inputs.requests) {
    DYNAKV_CHECK(by_request[kind] == nullptr);
    by_request[kind] = &machine;
  }
}

Machine* NodeCore::Parts::machine_for(const Message& message) const {
  if (Machine* machine = by_request[message.body.index()]) return machine;
  return by_waiter[static_cast<std::uint8_t>(RequestIds::waiter_of(message.id))];
}

bool NodeCore::Parts::may_send(const NodeId& from, const Body& body) const {
  return row_of(body).may_come_from(view.has_member(from) ? Sender::member : Sender::node);
}

void NodeCore::Parts::follow(Now now, Outbox& out) {
  const bool is_forming = !formation.members().empty();
  if (const auto formed = is_forming ? formation.take_layout() : std::nullopt) {
    // begin() has tried the layout with other ids; only two nodes of one id could still fail.
    if (!*formed || !layouts.adopt(**formed)) formation.note_failed();
  }
  if (const auto heard = gossip.take_layout_heard()) {
    // Else its directory would look like a backup from before rounds that it was no member for.
    if (!view.has_member(identity.id())) fence.follow(heard->reap_epoch);
    const bool is_agreed = heard->layout.empty() && election.agreed() != Hash128{};
    if (layouts.learn(is_agreed ? election.agreed_layout() : heard->layout)) {
      formation.give_up();
      past.review();
    }
  }
  if (const auto chosen = election.take_chosen(); chosen && layouts.learn(*chosen)) past.review();
  if (const auto relayed = forwarder.take_layout_heard()) layouts.learn(*relayed);
  if (const auto news = layouts.take_adopted()) follow_layout(now, *news, out);
  election.follow(now, out);
  gossip.note_agreed(election.agreed());
  for (const Origin& client : election.take_waiting()) layouts.tell(now, client, {}, out);
  if (const auto life = rejoin.take_life_elsewhere()) rollbacks.note_lost_incarnation(*life);
  voter.follow();
  if (rollbacks.take_amnesia()) {
    journals.replace_all();
    recovery.begin(now, out);
  }
  if (rejoin.take_takeover()) {
    // The layout comes from the cluster: what the first members were is long past.
    add_contacts(formation.give_up());
  }
  while (const auto question = reaper.take_question()) {
    reaper.answer(now, *question, keys_in_flight(), out);
  }
  summaries.advance(now);
  const std::pair latest(view.contact_change_count(), view.version());
  if (std::exchange(followed_contacts, latest) != latest) {
    releases.review();
    expiry.note_contact_change(now);
  }
  const bool makes_stubs = reaper.is_blocked() && expiry.allows_stubs();
  objects.set_stub_rule(makes_stubs ? expiry.own_rule(now) : FreeingRule{});
  follow_request(now, out);
}

void NodeCore::Parts::follow_request(Now now, Outbox& out) {
  recovery.follow(now, out);  // it may have met damage
  if (multi_gets.has_left_alone()) begin_left_alone(now, out);
  // Whoever kept a hint, it goes home some time; and a tombstone goes some time.
  handoff.arm(now, out);
  reaper.arm(now, out);
  census_taker.arm(now, out);
}

void NodeCore::Parts::begin_left_alone(Now now, Outbox& out) {
  for (auto& [from, request] : multi_gets.take_left_alone()) {
    handle_request(now, from, std::move(request), out);
  }
}

void NodeCore::Parts::follow_layout(Now now, const LayoutNews& news, Outbox& out) {
  sometimes(Sometimes::layout_changed, to_number(view.version()) > 1);
  sometimes(Sometimes::reads_switched_owners, view.layout().move.stage == MoveStage::switched);
  // Gossip tells the others at once, before Handover has looked.
  leftovers.may_exist = leftovers.may_exist || news.has_new_places;
  // Before anybody compares trees under this layout.
  if (news.has_new_copies) trees.read_all_anew();
  journals.follow_layout();
  connect_journals(now, out);
  eraser.apply(now, news, out);
  voter.follow_layout(news);
  for (const auto& machine : machines) machine->handle_new_layout(now, news, out);
  for (auto& [from, message] : early.take()) {
    sometimes(Sometimes::early_request_waited);
    receive(now, from, std::move(message), out);
  }
}

void NodeCore::Parts::add_contacts(const std::vector<Member>& members) {
  std::vector<std::string>& contacts = options.contact_points;
  for (const Member& member : members) {
    const bool is_known =
        std::find(contacts.begin(), contacts.end(), member.address) != contacts.end();
    if (member.name != options.name && !is_known) contacts.push_back(member.address);
  }
}

void NodeCore::Parts::follow_own_state(const NodeId& from) {
  if (gossip.was_taken_over()) return identity.note_superseded();
  // It may have chosen that layout itself, and must not end before it has told somebody.
  if (gossip.knows_it_left(from)) return identity.note_left();
  if (const auto lost = gossip.take_lost_incarnation()) rollbacks.note_lost_incarnation(*lost);
}

NodeCore::NodeCore(NodeCoreOptions options, DurableStore& store, Random random)
    : parts_(std::make_unique<Parts>(std::move(options), store, random)) {}

NodeCore::~NodeCore() = default;

Status NodeCore::Parts::take_up_past(const StartEvidence& evidence, Now now) {
  Random ids = random.stream("node id");
  const auto loss = identity.start(options, evidence, ids);
  if (!loss) return fail(loss.error());
#ifdef DYNAKV_CANARIES
  if (canary(Canary::incarnation_from_clock)) identity.take_incarnation_from(now.wall);
#endif
  if (const Status loaded = actors.load(); !loaded) return loaded;
  if (const Status loaded = tombstones.load(); !loaded) return loaded;
  if (const Status loaded = fence.load(); !loaded) return loaded;
  Status loaded_summaries = summaries.load(identity.previous_run(), identity.progress().run);
  if (!loaded_summaries) return loaded_summaries;
  if (*loss != PastLoss::none && !canary(Canary::actor_outlives_power_loss)) actors.retire_all();
  // Before the store hides any hint, because the totals include hidden hints until they are erased.
  const Status loaded_hints = hints.load(now, identity.progress().run, *loss == PastLoss::none);
  return loaded_hints ? store.load() : loaded_hints;
}

Status NodeCore::start(Now now, const StartEvidence& evidence, Outbox& out) {
  Parts& p = *parts_;
  if (const Status taken = p.take_up_past(evidence, now); !taken) return taken;
  p.clock.load(evidence);
  p.handoff.arm(now, out);
  for (const auto& machine : p.machines) {
    if (const Status started = machine->start(now, out); !started) return started;
  }
  p.journals.load(p.options.accept_backup);
  p.connect_journals(now, out);
  return {};
}

void NodeCore::begin_stop() {
  parts_->admission.close();
  parts_->proposer.begin_stop();
}

bool NodeCore::is_settled() const {
  return std::all_of(parts_->machines.begin(), parts_->machines.end(),
                     [](const auto& machine) { return machine->is_settled(); });
}

void NodeCore::stop(Now now, Outbox& out) {
  now = parts_->clock.read(now, out);
  for (const auto& machine : parts_->machines) machine->stop(now, out);
  parts_->summaries.stop();
  parts_->identity.stop();
}

Status NodeCore::adopt_layout(Now now, const Layout& layout, Outbox& out) {
  now = parts_->clock.read(now, out);
  const bool had_layout = parts_->view.has_layout();
  if (const Status adopted = parts_->layouts.adopt(layout); !adopted) return adopted;
  if (had_layout) parts_->add_contacts(layout.members);
  parts_->follow(now, out);
  return {};
}

Status NodeCore::form_cluster(Now now, FirstCluster first, Outbox& out) {
  ClusterFormation& formation = parts_->formation;
  const std::vector<Member> members = first.members;
  const Status begun = formation.begin(std::move(first));
  if (!begun) return begun;
  if (formation.members().empty()) parts_->add_contacts(members);
  const auto formed = formation.take_layout();
  if (!formed) return {};
  return *formed ? adopt_layout(now, **formed, out) : fail(formed->error());
}

const Bytes& NodeCore::formation_terms() const { return parts_->formation.terms(); }

void NodeCore::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  now = parts_->clock.read(now, out);
  for (const auto& machine : parts_->machines) {
    machine->handle_peer_up(now, hello, out);
    parts_->follow(now, out);
  }
}

void NodeCore::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  now = parts_->clock.read(now, out);
  for (const auto& machine : parts_->machines) machine->handle_peer_down(now, peer, out);
  parts_->follow(now, out);
}

void NodeCore::handle_client_closed(const NodeId& client, bool is_connected, Outbox& out) {
  parts_->watches.end_all_of(client, is_connected);
  if (is_connected) return;
  parts_->load_limit.shares().forget_user(client);
  parts_->clock.drop_requests_of(client);
  parts_->proposer.cancel_waits_of(client);
  parts_->forwarder.withdraw_waits_of(client, out);
}

void NodeCore::handle_refusal(Now now, const Refusal& refusal, Outbox& out) {
  now = parts_->clock.read(now, out);
  for (const auto& machine : parts_->machines) machine->handle_refusal(now, refusal, out);
  parts_->follow(now, out);
}

std::vector<Message> NodeCore::take_deferred() { return parts_->replica.take_deferred(); }

ReadPrefetcher& NodeCore::prefetcher() { return parts_->prefetcher; }

void NodeCore::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  Parts& p = *parts_;
  if (p.identity.failure()) return;
  p.health.is_active() ? p.note_sender(now, from, message.body) : p.gossip.note_heard(now, from);
  if (!p.clock.is_steady(now) && p.waits_for_time(now, from, message, out)) return;
  p.route(now, from, std::move(message), out);
}

void NodeCore::Parts::note_sender(Now now, const NodeId& from, const Body& body) {
  // Its requests do not show that a node receives anything.
  const bool is_reply =
      by_request[body.index()] == nullptr && !holds_alternative<StatusRequest>(body);
  if (is_reply) health.note_reply(now.steady, from);
  // A node whose disk hangs still sends probes and forwards requests, but must become a suspect.
  const bool is_hung =
      health.is_stalled(from) && health.sick().at(from).symptom == Symptom::hung_disk;
  if (!is_hung) gossip.note_heard(now, from);
}

void NodeCore::Parts::check_health(Now now, TimerId timer, Outbox& out) {
  bool has_requests = false;
  for (const Machine* machine : with_requests) {
    has_requests |= machine->report_waits(now.steady, health);
  }
  monitor.handle_timer(now, timer, out);
  if (has_requests) monitor.watch(now, out);
  forwarder.give_up_stalled(now.steady, out);
}

bool NodeCore::Parts::waits_for_time(Now& now, const NodeId& from, Message& message, Outbox& out) {
  now = clock.read(now, out);
  if (!clock.is_in_doubt()) return false;
  if (clock.has_released()) release_waiting(now, out);
  return clock.holds(now, from, message, out);
}

void NodeCore::Parts::release_waiting(Now now, Outbox& out) {
  for (auto& [from, message] : clock.take_released()) route(now, from, std::move(message), out);
}

inline void NodeCore::Parts::route(const Now& now, const NodeId& from, Message&& message,
                                   Outbox& out) {
  const bool is_request =
      holds_alternative<GetRequest>(message.body) || holds_alternative<WriteRequest>(message.body);
  if (is_request || is_part_of_request(message.body)) foreground.note_request(now.steady);
  if (auto* multi_get = get_if<MultiGet>(&message.body)) {
    handle_multi_get(now, from, std::move(*multi_get), out);
    return follow_request(now, out);
  }
  if (const auto* request = get_if<StatusRequest>(&message.body)) {
    return answer_status(now, {from, message.id}, *request, out);
  }
  if (is_request) {
    if (admission.is_repeated(from, message.id)) return;
    handle_request(now, from, std::move(message), out);
    return follow_request(now, out);
  }
  if (forwarder.relays(from, message.body)) {
    monitor.watch(now, out);
    return forwarder.relay(now, {from, message.id}, std::move(message.body), out);
  }
  if (auto* range = get_if<ItemRangeRequest>(&message.body)) {
    return handle_range(now, {from, message.id}, std::move(*range), out);
  }
  receive(now, from, std::move(message), out);
}

void NodeCore::Parts::handle_range(Now now, const Origin& from, ItemRangeRequest request,
                                   Outbox& out) {
  foreground.note_request(now.steady);
  InFlight so_far = in_flight();
  so_far.at = now.steady;
  if (const Status admitted = admission.admit(from, request, so_far); !admitted) {
    return out.answer(from, refused(admitted.error()));
  }
  ranges.start_read(now, from, std::move(request), out);
  follow_request(now, out);
}

StatusReporter NodeCore::Parts::reporter() {
  return {options,
          identity,
          view,
          store,
          objects,
          hints,
          windows,
          health,
          monitor,
          gossip,
          anti_entropy,
          recovery,
          reaper,
          eraser,
          voter,
          lag_check,
          [this] { return keys_in_flight(); }};
}

void NodeCore::Parts::answer_status(Now now, const Origin& from, const StatusRequest& request,
                                    Outbox& out) {
  if (request.is_probe) {
    if (request.probe.suspect == from.node) monitor.sample_disk(now.steady);
    HealthReport report = monitor.answer(now, request.probe, in_flight().requests, out);
    report.arrival_rate = load_limit.arrival_rate(now.steady) + 1;
    out.answer(from, std::move(report));
    return out.allow_early();
  }
  out.answer(from, reporter().answer(now, request, counters()));
}

void NodeCore::Parts::turn_away(Now now, const NodeId& from, Message& message, Outbox& out) {
  const bool is_request = by_request[message.body.index()] != nullptr;
  if (!is_request) return;
  if (!may_send(from, message.body)) {
    return out.send(from, message.id,
                    ReplicaError{{ErrorCode::auth, "only members may send replica requests"}});
  }
  if (const auto* batch = get_if<ReplicaMultiPut>(&message.body)) {
    for (Message& single : split_batch(*batch)) turn_away(now, from, single, out);
    return;
  }
  const LayoutStamp& stamp = *stamp_of(message.body);
  const bool is_early = view.has_layout() && stamp.version > view.version();
  if (is_early && early.keep(from, message)) return gossip.ask_for_layout(now, from, out);
  // A relay asks for another node, which has given this id out.
  const auto* relayed = get_if<RelayedPut>(&message.body);
  const NodeId& asker = relayed != nullptr ? relayed->coordinator : from;
  out.send(asker, message.id, ReplicaError{view.check(stamp).error()});
}

void NodeCore::Parts::receive(Now now, const NodeId& from, Message&& message, Outbox& out) {
  const LayoutStamp* stamp = stamp_of(message.body);
  if (!may_send(from, message.body) ||
      (stamp != nullptr && !view.check(*stamp) && !ignores_layout(message.body))) {
    return turn_away(now, from, message, out);
  }
  if (const auto* error = get_if<ReplicaError>(&message.body)) {
    if (error->error.code == ErrorCode::stale_layout) gossip.note_other_layout(now, from, out);
  }
  Machine* machine = machine_for(message);
  if (machine == nullptr) return;
  if (machine == &gossip) clock.note_gossip(now, from, message, out);
  if (holds_alternative<TransferNotice>(message.body) && view.has_member(from)) {
    load_limit.note_transfer();
  }
  const bool may_tell_of_this_node = holds_alternative<GossipDelta>(message.body);
  machine->handle_message(now, from, std::move(message), out);
  if (may_tell_of_this_node) follow_own_state(from);
  const bool serves_requests = machine == &replica || machine == &writes || machine == &gets ||
                               machine == &multi_gets || machine == &acceptor ||
                               machine == &proposer || machine == &watches || machine == &monitor ||
                               machine == &feed_source;
  serves_requests ? follow_request(now, out) : follow(now, out);
}

void NodeCore::Parts::handle_multi_get(Now now, const NodeId& from, MultiGet request, Outbox& out) {
  std::erase_if(request.gets,
                [&](const SingleGet& get) { return admission.is_repeated(from, get.id); });
  InFlight so_far = in_flight();
  so_far.at = now.steady;
  // A node whose disk is sick forwards them, one by one.
  if (!view.is_sick(identity.id()) && admission.admit(from, request, so_far)) {
    return admission.note_admitted(multi_gets.take_on(now, from, std::move(request), out));
  }
  for (SingleGet& get : request.gets) {
    handle_request(now, from, alone(request, std::move(get)), out);
  }
}

void NodeCore::Parts::handle_request(Now now, const NodeId& from, Message&& message, Outbox& out) {
  const auto* write = get_if<WriteRequest>(&message.body);
  if (write != nullptr && is_expired(*write, now)) {
    out.answer({from, message.id}, ClockReading::of(now));
    return out.allow_early();
  }
  monitor.watch(now, out);
  InFlight so_far = in_flight();
  so_far.at = now.steady;
  auto admitted = admission.admit(from, message, so_far, out);
  if (!admitted) return;
  if (admitted->verdict == Verdict::propose) {
    return proposer.handle_request(now, {from, message, admitted->route}, out);
  }
  const bool is_ours = admitted->verdict == Verdict::coordinate;
  RoutedRequest routed{from, message, admitted->route};
  if (is_ours && admitted->order == WriteOrder::first_owner) {
    const WriteDelegation delegation{identity.id(), view, writes, forwarder};
    if (delegation.is_in_use() && delegation.delegate(now, routed, out)) return;
  }
  Machine& machine = is_ours ? *by_request[message.body.index()] : forwarder;
  machine.handle_request(now, std::move(routed), out);
}

void NodeCore::handle_timer(Now now, TimerId timer, Outbox& out) {
  now = parts_->clock.read(now, out);
  if (timer.kind == TimerKind::health_check) return parts_->check_health(now, timer, out);
  const auto machine = parts_->by_timer.find(timer.kind);
  DYNAKV_CHECK(machine != parts_->by_timer.end());
  machine->second->handle_timer(now, timer, out);
  parts_->follow(now, out);
}

void NodeCore::end_input(Now now, Outbox& out) {
  now = parts_->clock.read(now, out);
  if (parts_->clock.has_released()) parts_->release_waiting(now, out);
  if (parts_->view.has_strong_buckets()) parts_->flush_strong(now, out);
  if (!parts_->journals.empty()) parts_->flush_feeds(now, out);
  parts_->watches.flush(out);
  parts_->monitor.end_input(now, out);
  parts_->load_limit.note_replies(out);
}

void NodeCore::Parts::connect_journals(Now now, Outbox& out) {
  objects.set_journals(journals.empty() ? nullptr : &journals);
  feed_source.arm(now, out);
}

void NodeCore::Parts::flush_feeds(Now now, Outbox& out) {
  journals.note_time(now.wall);
  for (const auto& [bucket, feed] : journals.feeds()) {
    if (feed.journal.has_new_entries()) watches.note_appended(bucket);
  }
  feed_source.arm(now, out);
  feed_lister.arm(now, out);
}

void NodeCore::Parts::flush_strong(Now now, Outbox& out) {
  // Chores, and requests from before a reconnection, expire values too.
  if (!clock.awaits_first_time()) proposer.flush(now, out);
  for (auto& [origin, request, to] : proposer.take_delegated()) {
    forwarder.forward(now, origin, std::move(request), to, true, out);
    monitor.watch(now, out);
  }
  acceptor.flush(now, out);
  partition_copier.flush(now, out);
  lag_check.flush(now, out);
  slot_copier.flush(now, out);
  follow_request(now, out);
}

bool NodeCore::end_step() {
  Parts& p = *parts_;
  p.voter.end_step();
  p.actors.end_step();
  p.operations.end_step();
  if (p.objects.needs_new_format() || p.hints.needs_new_format()) p.identity.raise_format();
  p.store.end_step();
  // Summaries describe the objects of their own batch, so they may be lost with them.
  const bool is_redoable =
      p.partitions.is_step_redoable() &&
      (!p.identity.must_count_step() || canary(strong::StrongCanary::applying_hides_vote));
  p.summaries.end_step();
  p.journals.end_step();
  // A peer that knew its number would take the loss of such a step for a rollback.
  if (!is_redoable || canary(strong::StrongCanary::unsynced_step_is_counted)) {
    p.identity.end_step(p.disk.has_pending());
  }
  p.partitions.end_step();
  return !is_redoable;
}

std::vector<Member> NodeCore::peers() const { return contacts_of(parts_->known()); }

std::uint64_t NodeCore::peers_revision() const { return parts_->gossip.peers_revision(); }

std::vector<PeerStatus> NodeCore::peer_statuses(Now now) const {
  return parts_->reporter().peer_statuses(now);
}

std::map<NodeId, PeerState> NodeCore::states_of_doubted(Now now,
                                                        const std::set<NodeId>& also) const {
  return parts_->gossip.states_of_doubted(now.steady, also);
}

const Membership& NodeCore::membership() const { return parts_->membership; }

bool NodeCore::is_suspect(const NodeId& node) const { return parts_->view.is_suspect(node); }

std::map<NodeId, Symptom> NodeCore::symptoms(Now now) const {
  return parts_->monitor.symptoms(now.steady);
}

bool NodeCore::is_healthy(Now now, const NodeId& node) const {
  if (node == id()) return parts_->monitor.own_symptom(now.steady) == Symptom::none;
  return parts_->view.is_usable(node) && !parts_->health.is_sick(node);
}

SyncTimes& NodeCore::sync_times() { return parts_->syncs; }

Status NodeCore::check_hello(const Hello& hello) const { return parts_->greeter().check(hello); }

Hello NodeCore::hello_for(const NodeId& peer) const { return parts_->greeter().hello_for(peer); }

bool NodeCore::may_stay(const Hello& hello) const { return parts_->greeter().may_stay(hello); }

bool NodeCore::believes(const NodeId& peer) const { return parts_->greeter().believes(peer); }

Refusal NodeCore::refusal_for(const Hello& hello, Error error) const {
  return parts_->greeter().refusal_for(hello, std::move(error));
}

Now NodeCore::cluster_time(Now now) const { return parts_->clock.clock().correct(now); }

ClockStatus NodeCore::clock_status() const {
  const ClockKeeper& clock = parts_->clock;
  return {clock.error_ms(), clock.is_disputed(), clock.is_holding(),
          clock.clock().agreed_offset().has_value()};
}

bool NodeCore::has_clock_jumped(Now now) const { return parts_->clock.has_jumped(now); }

void NodeCore::check_clock(Now now, Outbox& out) { parts_->clock.read(now, out); }

const NodeId& NodeCore::id() const { return parts_->identity.id(); }

const std::string& NodeCore::name() const { return parts_->options.name; }

std::uint64_t NodeCore::incarnation() const { return parts_->identity.incarnation(); }

Progress NodeCore::progress() const { return parts_->identity.progress(); }

LayoutStamp NodeCore::stamp() const { return parts_->view.stamp(); }

const Layout* NodeCore::layout() const {
  return parts_->view.has_layout() ? &parts_->view.layout() : nullptr;
}

std::map<NodeId, std::uint32_t> NodeCore::slots_owned() const {
  std::map<NodeId, std::uint32_t> owned;
  if (!parts_->view.has_layout()) return owned;
  const Ring& ring = parts_->view.ring();
  const auto counts = ring.slots_owned(parts_->view.layout().defaults().n);
  for (std::size_t i = 0; i < counts.size(); ++i) {
    owned[ring.node(static_cast<std::uint16_t>(i))] = counts[i];
  }
  return owned;
}

std::vector<NodeId> NodeCore::owners_of(const KeyRef& key) const {
  const ClusterView& view = parts_->view;
  if (!view.has_layout()) return {};
  const BucketProperties& bucket = view.layout().properties_of(key.bucket);
  return view.owners(bucket.is_single_partition ? strong::slot_of_database(key.bucket) : key.slot(),
                     bucket.n);
}

std::vector<NodeId> NodeCore::near_members(Slot slot) const {
  const ClusterView& view = parts_->view;
  if (!view.has_layout()) return {};
  const std::vector<NodeId> preferred = view.walk(slot);
  std::vector<NodeId> members = preferred;
  for (const Member& member : view.layout().members) {
    if (std::ranges::count(preferred, member.id) == 0) members.push_back(member.id);
  }
  std::erase_if(members, [&](const NodeId& member) { return view.is_distant(member); });
  return members;
}

bool NodeCore::is_ready() const {
  return parts_->view.has_layout() && parts_->identity.may_make_events();
}

std::optional<TimerId> NodeCore::early_timer() const { return parts_->proposer.slice_timer(); }

bool NodeCore::has_caught_up() const { return parts_->lag_check.has_caught_up(); }

Availability NodeCore::availability() const {
  return {parts_->view, id(), parts_->monitor.is_disk_hung()};
}

std::vector<DatabaseReplica> NodeCore::database_replicas() const {
  return strong::database_replicas(parts_->consensus, parts_->store, parts_->partition_copier,
                                   parts_->chores);
}

std::vector<JournalState> NodeCore::journals() const {
  std::vector<JournalState> states;
  for (const auto& [bucket, feed] : parts_->journals.feeds()) {
    states.push_back({bucket, feed.journal.floor(), feed.journal.end(), feed.journal.oldest_ms()});
  }
  return states;
}

std::vector<IndexState> NodeCore::indexes() const {
  std::vector<IndexState> states;
  for (const auto& [id, index] : parts_->objects.indexes().indexes()) {
    states.push_back({index.bucket, index.definition.name,
                      static_cast<std::uint16_t>(index.unbuilt.count()), index.is_corrupt});
  }
  return states;
}

std::size_t NodeCore::partitions_behind() const { return parts_->partition_copier.behind_count(); }

bool NodeCore::is_recovering() const { return parts_->identity.is_recovering(); }

bool NodeCore::is_busy(Now now) const { return parts_->foreground.is_busy(now.steady); }

bool NodeCore::lacks_what_is_read() const { return parts_->recovery.unreadable_slots().any(); }

const std::optional<Error>& NodeCore::failure() const { return parts_->identity.failure(); }

bool NodeCore::is_outdated() const { return parts_->identity.is_outdated(); }

void NodeCore::note_idle(Duration time) { parts_->load_limit.note_idle(time); }

void NodeCore::note_user(const NodeId& client, BytesView user) {
  parts_->load_limit.shares().note_user(client, user);
}

bool NodeCore::is_first_owner(const KeyRef& key) const {
  return parts_->view.has_layout() && parts_->view.ring().owns(id(), key.slot(), 1);
}

void NodeCore::note_waiting_bytes(std::size_t bytes) { parts_->waiting_bytes = bytes; }

std::size_t NodeCore::in_flight_bytes() const { return parts_->in_flight().bytes; }

InFlight NodeCore::Parts::in_flight() const {
  InFlight sum{0, waiting_bytes};
  for (const Machine* machine : with_requests) {
    const MachineLoad load = machine->in_flight();
    sum.requests += load.requests;
    sum.bytes += load.bytes;
  }
  return sum;
}

KeySet NodeCore::Parts::keys_in_flight() const {
  KeySet keys;
  for (const auto& machine : machines) machine->add_keys_in_flight(keys);
  return keys;
}

Counters NodeCore::Parts::counters() const {
  const InFlight all = in_flight();
  Counters counters{{"in_flight", all.requests},
                    {"in_flight_bytes", all.bytes},
                    {"cache_hits", objects.hit_count()},
                    {"cache_misses", objects.miss_count()},
                    {"object_bytes", disk.object_bytes()}};
  for (const auto& machine : machines) machine->add_to(counters);
  return counters;
}

std::map<std::string, std::uint64_t> NodeCore::counters() const { return parts_->counters(); }

bool NodeCore::has_admitted_write() const { return parts_->admission.write_count() != 0; }

bool NodeCore::has_replicated_write() const { return parts_->replica.put_count() != 0; }

std::optional<LiveBytes> NodeCore::live_bytes() const {
  const auto objects = parts_->objects.census().live_records();
  if (!objects || parts_->store.has_scheduled()) return std::nullopt;
  return LiveBytes{*objects, {parts_->hints.total_count(), parts_->hints.total_bytes()}};
}

std::vector<CountedBucket> NodeCore::top_buckets(std::size_t count) const {
  return dynakv::top_buckets(parts_->objects.census(), count);
}

}  // namespace dynakv
