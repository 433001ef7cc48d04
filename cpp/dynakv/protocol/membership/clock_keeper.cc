#include "dynakv/protocol/membership/clock_keeper.h"

#include <algorithm>
#include <utility>

#include "dynakv/base/byte_io.h"
#include "dynakv/domain/layout/hosts.h"
#include "dynakv/protocol/messages/membership/clock_reading.h"
#include "dynakv/protocol/messages/membership/hello_messages.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

constexpr TimerId kPollTimer{TimerKind::clock_poll, 0};
/// A member cannot answer before its own connection to this node is up.
constexpr Duration kAskAgainAfter = milliseconds(100);
/// A slow network makes the other clocks seem to be behind. A difference of up to this size
/// therefore begins at most one poll in this time.
constexpr Duration kQuietTime = seconds(5);
constexpr std::size_t kQuestionCountMax = 1024;

bool depends_on_time(const Body& body) {
  return holds_alternative<GetRequest>(body) || holds_alternative<WriteRequest>(body) ||
         holds_alternative<MultiGet>(body) || holds_alternative<ScanRequest>(body) ||
         holds_alternative<ReplicaScan>(body) || holds_alternative<ItemRangeRequest>(body) ||
         holds_alternative<ReplicaItemRange>(body);
}

bool are_apart(std::int64_t a, std::int64_t b) { return std::abs(a - b) > ClockKeeper::kJumpMs; }

}  // namespace

MachineInputs ClockKeeper::inputs() const {
  return {.timers = {TimerKind::clock_poll}, .waiter = Waiter::clock_keeper};
}

// record := boot:string offset:u64
void ClockKeeper::load(const StartEvidence& evidence) {
  if (evidence.boot_id.empty()) return;
  boot_ = evidence.boot_id + " " + evidence.place;
  // A poll replaces a record that cannot be read.
  const Bytes record =
      store_.get(Space::node_state, kClusterTimeKey).value_or(std::nullopt).value_or(Bytes());
  ByteReader in(record);
  const BytesView boot = in.string();
  const auto offset = static_cast<std::int64_t>(in.fixed<std::uint64_t>());
  if (!in.finished() || boot != boot_) return;
  stored_offset_ = offset;
  clock_.adopt(offset);
}

void ClockKeeper::save() {
  const auto offset = clock_.agreed_offset();
  const bool is_new = offset && (!stored_offset_ || are_apart(*offset, *stored_offset_));
  if (!is_new || boot_.empty() || store_.condition() != StoreCondition::healthy) return;
  // A single machine follows its own clock.
  if (is_member() && machine_count_ == 1) return;
  Bytes record;
  ByteWriter out(record);
  out.string(boot_);
  out.fixed(static_cast<std::uint64_t>(*offset));
  store_.put(Space::node_state, kClusterTimeKey, record);
  stored_offset_ = offset;
}

void ClockKeeper::find_machines() {
  if (!view_.has_layout()) return;
  const std::vector<Member>& members = view_.layout().members;
  const std::vector<std::uint16_t> hosts = hosts_of(members);
  std::map<std::uint16_t, NodeId> firsts;
  first_shards_.clear();
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto [first, is_new] = firsts.emplace(hosts[i], members[i].id);
    if (!is_new) first_shards_.emplace(members[i].id, first->second);
  }
  machine_count_ = firsts.size();
}

NodeId ClockKeeper::machine_of(const NodeId& node) const {
  const auto first = first_shards_.find(node);
  return first != first_shards_.end() ? first->second : node;
}

bool ClockKeeper::has_voted(const NodeId& member) const {
  return machine_of(member) == machine_of(identity_.id()) ||
         clock_.has_answered(machine_of(member));
}

Status ClockKeeper::start(Now now, Outbox& out) {
  find_machines();
  polled_offset_ = own_clock_offset(now);
  is_confirmed_ = stored_offset_ && !are_apart(*stored_offset_, polled_offset_);
  follow_agreed_time(now);
  if (!is_confirmed_) begin_poll(now, Requests::wait, out);
  return {};
}

void ClockKeeper::handle_jump(Now now, Outbox& out) {
  is_own_clock_right_ = false;
  // A clock that keeps jumping must not extend the wait. The next poll follows this one.
  if (is_holding_ || !held_.empty()) return;
  is_confirmed_ = false;
  awaited_.clear();
  // If the host was suspended, the steady clock understates the age of these.
  questions_.clear();
  polled_offset_ = own_clock_offset(now);
  begin_poll(now, Requests::wait, out);
}

void ClockKeeper::handle_new_layout(Now now, const LayoutNews& /*news*/, Outbox& out) {
  find_machines();
  if (!is_confirmed_ || !is_own_clock_right_) {
    begin_poll(now, clock_.agreed_offset() ? Requests::proceed : Requests::wait, out);
  }
  save();
}

void ClockKeeper::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  if (!view_.has_member(hello.sender)) return;
  if (poll_ends_at_) return ask(now, {hello.sender}, out);
  if (!is_confirmed_) begin_poll(now, Requests::wait, out);
}

void ClockKeeper::handle_peer_down(Now /*now*/, const NodeId& peer, Outbox& /*out*/) {
  members_.forget(peer);
  awaited_.erase(peer);
  held_.drop_from(peer);
}

bool ClockKeeper::holds(Now now, const NodeId& from, Message& message, Outbox& out) {
  // A member that was unreachable is back, and may complete a majority.
  if (!is_confirmed_ && !is_holding_ && !has_voted(from) && view_.has_member(from) &&
      view_.is_up(from) && awaited_.insert(from).second) {
    begin_poll(now, Requests::wait, out);
  }
  if (!is_holding_ || !poll_ends_at_ || !depends_on_time(message.body)) return false;
  const RequestHead* head = data_head_of(message.body);
  if (head != nullptr && !awaits_first_time() &&
      head->time_left / 2 < *poll_ends_at_ - now.steady) {
    // Continuing the agreed time is better than a timeout.
    poll_ends_at_ = now.steady + std::max(head->time_left / 2, Duration{});
    out.set_timer(kPollTimer, std::min(*poll_ends_at_, now.steady + kAskAgainAfter));
  }
  if (held_.keep(from, message)) return true;
  if (!awaits_first_time() || !holds_alternative<WriteRequest>(message.body)) return false;
  out.answer({from, message.id},
             refused(ErrorCode::not_ready,
                     "this node is comparing its clock with the other members'; try another node"));
  return true;
}

void ClockKeeper::begin_poll(Now now, Requests requests, Outbox& out) {
  if (!view_.has_layout()) return;
  if (!is_holding_) {
    poll_ends_at_ = now.steady + (clock_.agreed_offset() ? kPollTime : kFirstPollTime);
    is_holding_ = requests == Requests::wait;
  }
  takes_answers_ = true;
  clock_.begin_poll();
  review(now, out);
  if (poll_ends_at_) ask_missing(now, out);
}

void ClockKeeper::ask_missing(Now now, Outbox& out) {
  std::vector<NodeId> missing;
  for (const Member& member : view_.layout().members) {
    if (view_.is_up(member.id) && !has_voted(member.id)) missing.push_back(member.id);
  }
  if (!missing.empty()) ask(now, missing, out);
  out.set_timer(kPollTimer,
                std::min(poll_ends_at_.value_or(now.steady), now.steady + kAskAgainAfter));
}

void ClockKeeper::ask(Now now, const std::vector<NodeId>& members, Outbox& out) {
  const RequestId id = ids_.next(identity_.progress());
  if (questions_.size() == kQuestionCountMax) questions_.erase(questions_.begin());
  questions_.emplace(id, now.steady);
  out.send(members, id, GossipDigest{{.wall = now.own_wall()}, {}});
}

std::optional<ClockAnswer> ClockKeeper::answer_to(RequestId question, Now now,
                                                  WallTime wall) const {
  const auto asked = questions_.find(question);
  if (!takes_answers_ || asked == questions_.end()) return std::nullopt;
  return ClockAnswer{asked->second, now.steady, wall};
}

void ClockKeeper::note_gossip(Now now, const NodeId& from, const Message& message, Outbox& out) {
  const auto* digest = get_if<GossipDigest>(&message.body);
  const auto* delta = get_if<GossipDelta>(&message.body);
  if (!view_.has_layout() || (digest == nullptr && delta == nullptr)) return;
  const GossipHead& head = digest != nullptr ? digest->head : delta->head;
  const bool says_time = head.wall.milliseconds != 0;  // a node without a layout does not
  const bool is_question = digest != nullptr && head.cluster.is_nil() && says_time;
  const bool is_far_off = head.wall.milliseconds < now.wall.milliseconds - kClockToleranceMs ||
                          head.wall.milliseconds > now.wall.milliseconds + kClockToleranceMs;
  // Either clock would put the time of a member that has no agreed one in dispute.
  if (is_question && (is_far_off || now.correction_ms != 0) && clock_.agreed_offset()) {
    out.answer({from, message.id}, ClockReading{now.steady - Instant{}, now.wall});
  }
  if (!view_.has_member(from) || (!is_question && head.cluster != view_.layout().cluster)) return;
  if (says_time && view_.is_up(from)) members_.note(now, from, head.wall);
  const auto answer = delta != nullptr ? answer_to(message.id, now, head.wall) : std::nullopt;
  if (answer) {
    if (machine_of(from) != machine_of(identity_.id()))
      clock_.note_answer(machine_of(from), *answer);
    if (!clock_.agreed_offset()) follow_agreed_time(now);
    return review(now, out);
  }
  // The remaining answers to a poll must not begin the next one.
  if (delta != nullptr && RequestIds::waiter_of(message.id) == Waiter::clock_keeper) return;
  if (says_time && !poll_ends_at_ && should_poll(now, head.wall)) {
    quiet_until_ = now.steady + kQuietTime;
    begin_poll(now, Requests::proceed, out);
  }
}

bool ClockKeeper::should_poll(Now now, WallTime heard) const {
  const std::int64_t present = clock_.agreed_offset().value_or(own_clock_offset(now));
  const WallTime shown{std::clamp<std::int64_t>(heard.milliseconds, 0, INT64_MAX / 2)};
  if (is_confirmed_ && !are_apart(clock_offset(now.steady, shown), present)) return false;
  std::set<NodeId> machines{machine_of(identity_.id())};
  std::vector<std::int64_t> offsets;
  if (is_member()) offsets.push_back(own_clock_offset(now));
  for (const auto& [member, offset] : members_.offsets()) {
    if (machines.insert(machine_of(member)).second) offsets.push_back(offset);
  }
  const auto majority = majority_offset(std::move(offsets), machine_count_);
  if (!majority || (is_confirmed_ && !are_apart(*majority, present))) return false;
  return now.steady >= quiet_until_ || std::abs(*majority - present) > kQuietTime.milliseconds();
}

void ClockKeeper::handle_message(Now now, const NodeId& from, Message&& message, Outbox& /*out*/) {
  const auto* reported = get_if<ClockReading>(&message.body);
  if (reported == nullptr || !view_.has_member(from)) return;
  if (const auto answer = answer_to(message.id, now, reported->wall)) {
    clock_.adopt_from_member(now, *answer);
    follow_agreed_time(now);
    save();
  }
}

void ClockKeeper::review(Now now, Outbox& out) {
  // The rest takes time for each member, and cannot end a poll that lacks a majority.
  if (2 * (clock_.answer_count() + 1) <= machine_count_) return;
  if (clock_.decide(now, is_member(), machine_count_)) {
    is_confirmed_ = true;
    takes_answers_ = false;
    save();
    return end_poll(now, out);
  }
  // Without an agreed time, members that have yet to connect are awaited too.
  const bool has_majority = 2 * clock_.votes(now, is_member()).size() > machine_count_;
  const bool awaits_all = !clock_.agreed_offset() || !has_majority;
  const auto is_missing = [&](const Member& member) {
    return !has_voted(member.id) && (awaits_all || view_.is_usable(member.id));
  };
  if (std::ranges::none_of(view_.layout().members, is_missing)) end_poll(now, out);
}

void ClockKeeper::end_poll(Now now, Outbox& out) {
  if (std::exchange(poll_ends_at_, std::nullopt)) out.cancel_timer(kPollTimer);
  is_holding_ = false;
  const bool has_majority = 2 * clock_.votes(now, is_member()).size() > machine_count_;
  is_disputed_ = (!is_confirmed_ && has_majority) || clock_.is_disputed(now);
  follow_agreed_time(now);
}

void ClockKeeper::follow_agreed_time(Now now) {
  const auto agreed = clock_.agreed_offset();
  const bool differs = agreed ? are_apart(*agreed, polled_offset_) : clock_.is_disputed(now);
  is_own_clock_right_ = !has_jumped(now) && !differs;
  correction_ms_ = clock_.correct(now).correction_ms;
}

void ClockKeeper::handle_timer(Now now, TimerId /*timer*/, Outbox& out) {
  if (!poll_ends_at_) return;
  if (now.steady >= *poll_ends_at_) return end_poll(now, out);
  ask_missing(now, out);
}

void ClockKeeper::add_to(Counters& counters) const {
  counters["clock_skew_ms"] = static_cast<std::uint64_t>(members_.skew_ms());
  counters["clock_ahead_ms"] = static_cast<std::uint64_t>(std::max<std::int64_t>(error_ms(), 0));
  counters["clock_behind_ms"] = static_cast<std::uint64_t>(std::max<std::int64_t>(-error_ms(), 0));
}

}  // namespace dynakv
