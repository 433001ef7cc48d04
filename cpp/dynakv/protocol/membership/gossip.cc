#include "dynakv/protocol/membership/gossip.h"

#include <algorithm>
#include <set>
#include <utility>

#include "dynakv/protocol/config/canary.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr TimerId kRoundTimer{TimerKind::gossip_round, 0};
constexpr TimerId kSuspicionTimer{TimerKind::suspicion, 0};
/// Quiet peers that are asked at a time. Usually there is none; half a cluster's silence at once is
/// no reason for as many digests.
constexpr std::size_t kQuietAskedMax = 16;

}  // namespace

Gossip::Gossip(const Needs& needs, Random random)
    : options_(needs.options),
      identity_(needs.identity),
      store_(needs.store),
      view_(needs.view),
      membership_(needs.membership),
      leftovers_(needs.leftovers),
      random_(random),
      detector_([&] {
        const GossipOptions& gossip = needs.options.protocol.gossip;
        FailureDetectorOptions detector = gossip.detector;
        detector.interval_expected = gossip.interval;
        return detector;
      }()) {}

Status Gossip::load() {
  auto records =
      store_.scan(Space::node_state, kMemberPrefix, end_of_prefix(kMemberPrefix), kMemberCountMax);
  if (!records) return fail(records.error());
  std::vector<MemberState> states;
  for (const auto& [key, value] : *records) {
    auto state = decode_member_state(value);
    if (!state) return fail(state.error());
    states.push_back(std::move(*state));
  }
  membership_.merge(states);
  return {};
}

MachineInputs Gossip::inputs() const {
  return {.timers = {TimerKind::gossip_round, TimerKind::suspicion},
          .waiter = Waiter::gossip,
          .requests = {kKindOf<GossipDigest>, kKindOf<GossipDelta>}};
}

Status Gossip::start(Now now, Outbox& out) {
  if (view_.has_layout()) follow_layout(now);
  if (const Status loaded = load(); !loaded) return loaded;
  forget_left();
  for (const auto& [id, state] : membership_.states()) watch(id, now.steady);
  const Duration interval = options_.protocol.gossip.interval;
  // Nodes that were started together do not gossip together.
  round_at_ = now.steady + Duration{random_.between(0, interval.nanoseconds)};
  out.set_timer(kRoundTimer, round_at_);
  return {};
}

void Gossip::watch(const NodeId& id, Instant now) {
  const MemberState* state = membership_.find(id);
  if (id == identity_.id()) return;
  view_.set_full(id, state != nullptr && state->disk_full && !state->has_left());
  if (state != nullptr && state->has_left()) {
    detector_.forget(id);
    return view_.set_suspect(id, false);
  }
  detector_.watch(id, now);
}

void Gossip::follow_layout(Now now) {
  membership_.set_layout(view_.layout());
  layout_asked_at_ = kNeverAsked;
  has_asked_distant_ = false;
  for (const Member& member : view_.layout().members) watch(member.id, now.steady);
  ++peers_revision_;
}

void Gossip::handle_new_layout(Now now, const LayoutNews& news, Outbox& out) {
  follow_layout(now);
  remove(now, news.left);
  // All first members compute the first one.
  if (to_number(view_.version()) <= 1) return;
  beat();
  send_digest(now, choose_peers(), out);
}

void Gossip::remove(Now now, const std::vector<NodeId>& ids) {
  MembershipDelta removed;
  const std::uint64_t version = to_number(view_.version());
  for (const NodeId& id : ids) {
    removed.states.push_back({.at = {id, kLeftIncarnation, version, version}});
  }
  merge(now, std::move(removed));
}

void Gossip::forget_left() {
  const auto is_needed = [this](const NodeId& id) {
    return id == identity_.id() || view_.has_member(id) || view_.is_up(id);
  };
  const std::size_t count = options_.protocol.gossip.left_count;
  if (membership_.left_count() == 0) return;
  for (const NodeId& id : membership_.forget_left({count, view_.version(), is_needed})) {
    store_.erase(Space::node_state, member_key(id));
    identity_.peers().forget(id);
  }
}

void Gossip::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  view_.set_up(hello.sender);
  view_.note_release(hello);
  if (!view_.has_member(hello.sender)) disks_[hello.sender] = decode_padding(hello.padding).disk;
  detector_.watch(hello.sender, now.steady);
  note_heard(now, hello.sender);
  ++peers_revision_;
  // Version 0 of this life; what the peer says itself from version 1 on is newer.
  MemberState said;
  said.at = {.id = hello.sender, .incarnation = hello.progress.incarnation};
  said.name = hello.name;
  said.address = hello.address;
  said.zone = hello.zone;
  said.capacity_percent = hello.capacity_percent;
  said.layout = hello.layout;
  said.directory = hello.directory;
  const NodeId namesake = membership_.owner_of(hello.name);
  if (view_.has_layout() && !namesake.is_nil() && namesake != hello.sender &&
      !view_.has_member(namesake)) {
    // Its name was free (NodeGreeter).
    remove(now, {namesake});
  }
  if (hello.progress.incarnation != 0) merge(now, {{std::move(said)}, {}});
  if (!view_.has_layout() && !hello.cluster.is_nil()) {
    ask_for_layout(now, hello.sender, out);
  }
}

void Gossip::handle_peer_down(Now, const NodeId& peer, Outbox&) {
  view_.set_down(peer);
  disks_.erase(peer);
  ++peers_revision_;
}

GossipHead Gossip::head(Now now) const {
  if (!view_.has_layout()) return {};
  return {view_.layout().cluster, view_.version(), view_.digest(), now.own_wall()};
}

void Gossip::beat() {
  MemberState next = self_;
  next.at.id = identity_.id();
  next.at.incarnation = identity_.incarnation();
  ++next.at.version;
  next.name = options_.name;
  next.address = options_.address;
  next.zone = options_.zone;
  next.capacity_percent = options_.capacity_percent;
  const StoreCondition condition = store_.condition();
  next.ready = identity_.may_make_events() && condition != StoreCondition::failed;
  next.disk_full = condition == StoreCondition::disk_full;
  next.layout = view_.version();
  next.recovering = identity_.is_recovering();
  next.has_leftovers = leftovers_.may_exist;
  next.directory = identity_.directory();
  MemberState unchanged = self_;
  unchanged.at.version = next.at.version;
  if (next != unchanged) next.at.changed = next.at.version;
  self_ = std::move(next);
  membership_.merge({self_});
}

void Gossip::excuse_lateness(Instant now, Instant expected) {
  const Duration late = now - expected;
  if (late > options_.protocol.gossip.interval) detector_.excuse(late, now);
}

void Gossip::handle_timer(Now now, TimerId timer, Outbox& out) {
  if (timer == kRoundTimer) return handle_round(now, out);
  excuse_lateness(now.steady, suspicion_at_);
  review(now, out);
}

void Gossip::handle_round(Now now, Outbox& out) {
  excuse_lateness(now.steady, round_at_);
  const Duration interval = options_.protocol.gossip.interval;
  round_at_ = now.steady + interval - Duration{random_.between(0, interval.nanoseconds / 8)};
  out.set_timer(kRoundTimer, round_at_);
  ++counters_.rounds;
  review(now, out);
  if (!view_.has_layout()) {
    if (options_.contact_points.empty() || view_.up().empty()) return;
    const auto at = static_cast<std::size_t>(random_.below(view_.up().size()));
    return ask_for_layout(now, view_.up()[at], out);
  }
  beat();
  send_digest(now, choose_peers(), out);
}

void Gossip::send_digest(Now now, std::vector<NodeId> peers, Outbox& out) {
  if (peers.empty() || !view_.has_layout()) return;
  const RequestId id = ids_.next(identity_.progress());
  for (const NodeId& peer : peers) {
    detector_.asked(peer, now.steady);
    deltas_awaited_.add(peer, id);
  }
  out.send(peers, id, GossipDigest{head(now), membership_.digest()});
}

std::vector<NodeId> Gossip::choose_peers() {
  std::vector<NodeId> peers = view_.up();
  const std::size_t fanout = options_.protocol.gossip.fanout;
  for (std::size_t i = 0; i < std::min(fanout, peers.size()); ++i) {
    std::swap(peers[i], peers[i + static_cast<std::size_t>(random_.below(peers.size() - i))]);
  }
  peers.resize(std::min(fanout, peers.size()));
  // One lost message must not look like a lost peer.
  random_.shuffle(owing_);
  for (const NodeId& id : owing_) {
    if (peers.size() >= 2 * fanout) break;
    if (view_.is_up(id) && std::find(peers.begin(), peers.end(), id) == peers.end()) {
      peers.push_back(id);
    }
  }
  return peers;
}

void Gossip::review(Now now, Outbox& out) {
  FailureDetector::Review review = detector_.review(now.steady, round_at_);
  const std::set<NodeId> suspects(review.suspects.begin(), review.suspects.end());
  const std::set<NodeId> before = view_.suspects();
  for (const NodeId& id : before) {
    if (!suspects.contains(id)) view_.set_suspect(id, false);
  }
  for (const NodeId& id : suspects) {
    if (before.contains(id)) continue;
    ++counters_.suspicions;
    view_.set_suspect(id, true);
  }
  owing_ = std::move(review.owing);
  suspicion_at_ = review.next;
  if (review.next < round_at_) out.set_timer(kSuspicionTimer, review.next);
  std::erase_if(review.quiet, [this](const NodeId& id) { return !view_.is_up(id); });
  if (review.quiet.size() > kQuietAskedMax) review.quiet.resize(kQuietAskedMax);
  send_digest(now, std::move(review.quiet), out);
}

void Gossip::ask_for_layout(Now now, const NodeId& from, Outbox& out) {
  // Local requests wait for the layout, so a nearby node is asked even if a distant one just was.
  const bool is_nearer = has_asked_distant_ && !view_.is_distant(from);
  if (!is_nearer && now.steady - layout_asked_at_ < options_.protocol.gossip.interval / 2) return;
  has_asked_distant_ = view_.is_distant(from);
  layout_asked_at_ = now.steady;
  const RequestId id = ids_.next(identity_.progress());
  layouts_awaited_.add(from, id);
  out.send(from, id, LayoutRequest{view_.version(), agreed_});
}

void Gossip::note_other_layout(Now now, const NodeId& from, Outbox& out) {
  if (has_asked_distant_ && view_.has_member(from) && !view_.is_distant(from)) {
    ask_for_layout(now, from, out);
  }
}

bool Gossip::speaks_for_others(const NodeId& node) const {
  return view_.has_member(node) || canary(Canary::strangers_are_believed);
}

bool Gossip::follow_head(Now now, const NodeId& from, const GossipHead& head, Outbox& out) {
  // Who has none takes it from whom it dialled, and so chose. Who was told of nobody waits for
  // those whose layout names it.
  const bool may_give_layout =
      view_.has_layout() ? head.cluster == view_.layout().cluster && view_.has_member(from)
                         : view_.is_up(from) || options_.contact_points.empty();
  if (head.layout > view_.version() && may_give_layout) {
    ask_for_layout(now, from, out);
  }
  if (!view_.has_layout() || head.cluster != view_.layout().cluster) return false;
  if (head.layout == view_.version() && head.layout_digest != view_.digest()) {
    ++counters_.layout_conflicts;
  }
  return true;
}

void Gossip::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void Gossip::handle_message(Now, const Origin& from, LayoutReply reply, Outbox&) {
  if (!layouts_awaited_.take(from)) return;
  if (reply.is_agreed || !reply.layout.empty()) layout_heard_ = std::move(reply);
}

void Gossip::handle_message(Now now, const Origin& from, const GossipDigest& digest, Outbox& out) {
  GossipDelta answer{head(now), {}, {}};
  const bool fits = digest.members.size() <= kMemberCountMax;
  if (!fits) ++counters_.messages_refused;
  if (follow_head(now, from.node, digest.head, out) && fits) {
    answer.delta = membership_.delta_for(digest.members);
    answer.wanted = membership_.wanted_from(digest.members);
    if (!speaks_for_others(from.node)) {
      std::erase_if(answer.wanted, [&](const MemberVersion& at) { return at.id != from.node; });
    }
  }
  if (!answer.wanted.empty()) deltas_awaited_.add(from.node, from.request);
  // Also with nothing to say: that it answers is what the sender needs to know.
  out.answer(from, std::move(answer));
}

void Gossip::handle_message(Now now, const Origin& from, GossipDelta delta, Outbox& out) {
  if (!deltas_awaited_.take(from) || !follow_head(now, from.node, delta.head, out)) return;
  if (delta.wanted.size() > kMemberCountMax) {
    ++counters_.messages_refused;
    return;
  }
  if (!speaks_for_others(from.node)) {
    std::erase_if(delta.delta.states,
                  [&](const MemberState& state) { return state.at.id != from.node; });
    std::erase_if(delta.delta.heartbeats,
                  [&](const MemberVersion& at) { return at.id != from.node; });
  }
  merge(now, std::move(delta.delta));
  if (delta.wanted.empty()) return;
  out.answer(from, GossipDelta{head(now), membership_.answer_to(delta.wanted), {}});
}

void Gossip::merge(Now now, MembershipDelta delta) {
  // What others say of this node itself is not merged: it is either old, or of a lost life.
  const auto is_own = [this](const NodeId& id) { return id == identity_.id(); };
  std::erase_if(delta.heartbeats, [&](const MemberVersion& at) { return is_own(at.id); });
  std::erase_if(delta.states, [&](const MemberState& state) {
    if (!is_own(state.at.id) || state.has_left()) return false;
    if (state.at.is_newer_than(own_version()) && state.at.incarnation <= kIncarnationMax) {
      const bool is_of_another =
          !state.directory.is_nil() && state.directory != identity_.directory();
      const bool ends_this =
          is_of_another && identity_.is_ended_by(state.at.incarnation, state.directory);
      const std::uint64_t leap = is_of_another && !ends_this ? kTakeoverLeap : 0;
      std::optional<std::uint64_t>& news = ends_this ? taken_over_ : lost_incarnation_;
      news = std::max(news.value_or(0), state.at.incarnation + leap);
    }
    return true;
  });
  // A removed node keeps its name, for status and logs.
  for (MemberState& state : delta.states) {
    const MemberState* known = state.has_left() ? membership_.find(state.at.id) : nullptr;
    if (known != nullptr && state.name.empty()) state.name = known->name;
  }
  const Membership::News news = membership_.merge(delta);
  for (const NodeId& id : news.changed) {
    store_.put(Space::node_state, member_key(id), encode_member_state(*membership_.find(id)));
    watch(id, now.steady);
    ++peers_revision_;
  }
  detector_.heartbeats(news.beating, now.steady);
  if (!news.changed.empty()) forget_left();
  if (view_.suspects().empty()) return;
  for (const NodeId& id : news.beating) {
    if (view_.is_suspect(id) && !detector_.is_suspect(id, now.steady)) {
      view_.set_suspect(id, false);
    }
  }
}

MemberVersion Gossip::own_version() const {
  if (self_.at.incarnation == identity_.incarnation()) return self_.at;
  return {.id = identity_.id(), .incarnation = identity_.incarnation()};
}

std::optional<std::uint64_t> Gossip::take_lost_incarnation() {
  return std::exchange(lost_incarnation_, std::nullopt);
}

bool Gossip::was_taken_over() const {
  return taken_over_ && *taken_over_ > identity_.incarnation();
}

bool Gossip::knows_it_left(const NodeId& peer) const {
  const MemberState* self = membership_.find(identity_.id());
  if (self == nullptr || !self->has_left() || view_.has_member(identity_.id())) return false;
  const MemberState* other = membership_.find(peer);
  return view_.has_member(peer) && other != nullptr && other->layout >= view_.version();
}

void Gossip::add_to(Counters& counters) const {
  counters["gossip_rounds"] += counters_.rounds;
  counters["layout_conflicts"] += counters_.layout_conflicts;
  counters["names_refused"] += membership_.refused_count();
  counters["suspicions"] += counters_.suspicions;
}

PeerStatus Gossip::status_of(const NodeId& id, Instant now) const {
  PeerStatus status;
  status.node = id;
  status.connected = view_.is_up(id);
  status.disk_full = view_.is_full(id);
  const auto disk = disks_.find(id);
  if (disk != disks_.end() && !view_.has_member(id)) status.disk = disk->second;
  const MemberState* state = membership_.find(id);
  if (const Member* member = view_.has_layout() ? view_.layout().find(id) : nullptr) {
    status.in_layout = true;
    status.name = member->name;
    status.address = member->address;
    status.zone = member->zone;
    status.capacity_percent = member->capacity_percent;
  } else if (state != nullptr) {
    status.zone = state->zone;
    status.capacity_percent = state->capacity_percent;
  }
  if (state != nullptr) {
    if (!state->name.empty()) status.name = state->name;
    if (!state->address.empty()) status.address = state->address;
    status.incarnation = state->has_left() ? 0 : state->at.incarnation;
    status.recovering = state->recovering && !state->has_left();
    if (state->has_left()) {
      status.state = PeerState::left;
      return status;
    }
  }
  if (!view_.is_suspect(id)) return status;
  const auto last = detector_.last_sign(id);
  if (last) status.silent_for = now - *last;
  const bool is_long = status.silent_for >= options_.protocol.gossip.dead_after;
  status.state = is_long && !status.connected ? PeerState::dead : PeerState::suspect;
  return status;
}

std::vector<PeerStatus> Gossip::statuses(Instant now) const {
  std::set<NodeId> ids;
  if (view_.has_layout()) {
    for (const Member& member : view_.layout().members) ids.insert(member.id);
  }
  for (const auto& [id, state] : membership_.states()) {
    if (!membership_.is_refused(id)) ids.insert(id);
  }
  ids.erase(identity_.id());
  std::vector<PeerStatus> statuses;
  for (const NodeId& id : ids) statuses.push_back(status_of(id, now));
  return statuses;
}

std::map<NodeId, PeerState> Gossip::states_of_doubted(Instant now,
                                                      const std::set<NodeId>& also) const {
  std::set<NodeId> ids = also;
  ids.insert(view_.suspects().begin(), view_.suspects().end());
  for (const auto& [id, state] : membership_.states()) {
    if (state.has_left()) ids.insert(id);
  }
  ids.erase(identity_.id());
  std::map<NodeId, PeerState> states;
  for (const NodeId& id : ids) {
    const bool is_member = view_.has_layout() && view_.layout().find(id) != nullptr;
    const bool is_heard_of = membership_.find(id) != nullptr && !membership_.is_refused(id);
    if (is_member || is_heard_of) states[id] = status_of(id, now).state;
  }
  return states;
}

}  // namespace dynakv
