#include "dynakv/protocol/requests/reads/multi_get_coordinator.h"

#include <algorithm>

#include "dynakv/base/check.h"
#include "dynakv/base/prefetch.h"
#include "dynakv/domain/object/object_format.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/multi_get_messages.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/requests/reads/pending_read.h"
#include "dynakv/protocol/routing/request_parameters.h"

namespace dynakv {

MachineInputs MultiGetCoordinator::inputs() const {
  return {.timers = {TimerKind::multi_get_deadline},
          .waiter = Waiter::multi_get_coordinator,
          .keeps_requests = true};
}

void MultiGetCoordinator::handle_message(Now now, const NodeId& from, Message&& message,
                                         Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

void MultiGetCoordinator::add_to(Counters& counters) const {
  counters["gets"] += answered_count_ - std::min(answered_count_, replica_get_count_);
  counters["replica_gets"] += replica_get_count_;
}

bool MultiGetCoordinator::begin(const GetRequest& terms, Flight& flight) const {
  const BucketProperties& bucket = view_.layout().properties_of(terms.head.bucket);
  if (bucket.is_strong()) return false;
  const QuorumSize r = r_of(terms, bucket);
  const ReadRepair repair = repair_of(terms, bucket);
  const auto required = r.resolve(bucket.n);
  if (!required || r.is_by_datacenter() || terms.head.explain) return false;
  // A blocking repair has nothing to do if a majority has the object.
  if (repair == ReadRepair::blocking && 2 * *required <= bucket.n) return false;
  const auto self = view_.ring().index_of(identity_.id());
  if (!self || view_.ring().has_datacenters()) return false;
  flight.self = *self;
  flight.kind = bucket.kind;
  flight.other_owner_count = view_.layout().other_properties_of(terms.head.bucket).n;
  flight.repairs = repair != ReadRepair::off;
  flight.owner_count = static_cast<std::size_t>(bucket.n);
  flight.required = static_cast<std::size_t>(*required);
  return true;
}

std::vector<MultiGetCoordinator::Question>::iterator MultiGetCoordinator::question_to(
    const NodeId& owner, Flight& flight) {
  return std::find_if(flight.questions.begin(), flight.questions.end(),
                      [&](const Question& each) { return each.owner == owner; });
}

bool MultiGetCoordinator::add(Flight& flight, SingleGet& get) {
  const Ring& ring = view_.ring();
  const KeyRef key(flight.terms.head.bucket, get.key);
  RecentObject* object = objects_.at_hand(key, need_of(flight.terms));
  if (object == nullptr || !identity_.copy_counts(key.bucket, key.slot())) return false;
  // No Route is made: of all that it has, only the owners matter here.
  const auto owners = ring.owners(key.slot(), static_cast<int>(flight.owner_count));
  const auto is_usable = [&](std::uint16_t owner) {
    return owner == flight.self || view_.is_usable(ring.node(owner));
  };
  const bool is_usual = owners.size() == flight.owner_count &&
                        ring.others(key.slot(), flight.other_owner_count).empty() &&
                        std::count(owners.begin(), owners.end(), flight.self) == 1 &&
                        std::all_of(owners.begin(), owners.end(), is_usable);
  if (!is_usual || !object->is_plain(flight.kind)) return false;
  if (flight.terms.is_direct && owners.front() != flight.self) ++replica_get_count_;
  prefetch(object->encoded().data(), object->encoded().size());  // for the reply

  std::size_t to_ask = (flight.repairs ? flight.owner_count : flight.required) - 1;
  const auto place = static_cast<std::uint32_t>(flight.gets.size());
  for (const std::uint16_t member : owners) {
    if (member == flight.self || to_ask == 0) continue;
    const NodeId& owner = ring.node(member);
    --to_ask;
    auto question = question_to(owner, flight);
    if (question == flight.questions.end()) {
      question = flight.questions.insert(question, Question{owner, {}});
      question->gets.reserve(flight.gets.capacity());
    }
    question->gets.push_back(place);
  }
  flight.gets.push_back({std::move(get), object->digest(), {identity_.id()}});
  return true;
}

std::size_t MultiGetCoordinator::take_on(Now now, const NodeId& client, MultiGet request,
                                         Outbox& out) {
  Flight flight(client, now.steady + request.terms.head.time_left);
  const bool is_usual = begin(request.terms, flight);
  flight.terms = request.terms;
  flight.gets.reserve(request.gets.size());
  for (SingleGet& get : request.gets) {
    if (is_usual && add(flight, get)) continue;
    alone_.emplace_back(client, alone(request, std::move(get)));
  }
  const std::size_t count = flight.gets.size();
  if (count == 0) return 0;
  reading_count_ += count;
  const RequestId id = ids_.next(identity_.progress());
  for (const Question& question : flight.questions) {
    ReplicaMultiGet asked{view_.stamp(), Bytes(flight.terms.head.bucket), {}};
    asked.keys.reserve(question.gets.size());
    for (const std::uint32_t place : question.gets) {
      asked.keys.push_back({flight.gets[place].request.key});
    }
    out.send(question.owner, id, std::move(asked));
  }
  // Where nothing is repaired, only as many owners are asked as are needed.
  const Duration patience = flight.repairs ? options_.hint_timeout : options_.hedge_after;
  const auto at = in_flight_.add(id, std::move(flight));
  in_flight_.wake(at, std::min(at->second.deadline(), now.steady + patience), out);
  advance(now, at, out);
  return count;
}

void MultiGetCoordinator::handle_message(Now now, const Origin& from,
                                         const ReplicaMultiGetReply& reply, Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end()) return;
  Flight& flight = at->second;
  const auto question = question_to(from.node, flight);
  if (question == flight.questions.end()) return;
  if (reply.digests.size() != question->gets.size()) return give_up(now, at, from.node, out);
  for (std::size_t i = 0; i < reply.digests.size(); ++i) {
    Get& get = flight.gets[question->gets[i]];
    if (reply.digests[i] == get.digest) {
      get.answered.push_back(from.node);
    } else {
      leave_alone(now, flight, get);
    }
  }
  flight.questions.erase(question);
  advance(now, at, out);
}

void MultiGetCoordinator::handle_message(Now now, const Origin& from, const ReplicaError&,
                                         Outbox& out) {
  const auto at = in_flight_.find(from.request);
  if (at == in_flight_.end()) return;
  give_up(now, at, from.node, out);
}

void MultiGetCoordinator::give_up(Now now, Flights::iterator at, const NodeId& owner, Outbox& out) {
  Flight& flight = at->second;
  const auto question = question_to(owner, flight);
  if (question == flight.questions.end()) return;
  for (const std::uint32_t place : question->gets) {
    Get& get = flight.gets[place];
    // What has its reply owes the owner a repair at most, and anti-entropy does that.
    if (get.stage == Stage::reading) leave_alone(now, flight, get);
  }
  flight.questions.erase(question);
  advance(now, at, out);
}

void MultiGetCoordinator::leave_alone(Now now, const Flight& flight, Get& get) {
  if (get.stage == Stage::left_alone) return;
  const bool has_reply = std::exchange(get.stage, Stage::left_alone) == Stage::replied;
  sometimes(Sometimes::multi_get_left_one_alone);
  if (!has_reply) --reading_count_;
  MultiGet of{flight.terms, {}};
  // A new layout may be the reason. The read begins under that, and not with a refusal.
  of.terms.head.layout = view_.version();
  of.terms.head.time_left = has_reply ? options_.hint_timeout : flight.deadline() - now.steady;
  // A reply to this very node goes nowhere.
  alone_.emplace_back(has_reply ? identity_.id() : flight.client, alone(of, get.request));
}

void MultiGetCoordinator::advance(Now now, Flights::iterator at, Outbox& out) {
  reply(now, at->second, out);
  if (at->second.questions.empty()) erase(at);
}

void MultiGetCoordinator::reply(Now now, Flight& flight, Outbox& out) {
  const auto has_quorum = [&](const Get& get) {
    return get.stage == Stage::reading && get.answered.size() >= flight.required;
  };
  std::vector<KeyRef> keys;
  keys.reserve(flight.gets.size());
  for (const Get& get : flight.gets) {
    if (has_quorum(get)) keys.emplace_back(flight.terms.head.bucket, get.request.key);
  }
  if (keys.empty()) return;
  objects_.expect(keys);
  MultiGetReply replies;
  replies.replies.reserve(keys.size());
  auto next_key = keys.begin();
  for (Get& get : flight.gets) {
    if (!has_quorum(get)) continue;
    const KeyRef& key = *next_key++;
    RecentObject* object = objects_.recent(key, need_of(flight.terms));
    // A write came in between, or the object left the memory.
    if (object == nullptr || object->digest() != get.digest) {
      leave_alone(now, flight, get);
      continue;
    }
    objects_.note_hit(*object);
    get.stage = Stage::replied;
    SingleGetReply& single = replies.replies.emplace_back();
    single.id = get.request.id;
    single.reply.object = object->encoded();
    if (flight.terms.context_only) single.reply.object = without_values(object->encoded());
    single.reply.answered = get.answered;
    single.reply.all_answered = get.answered.size() == flight.owner_count;
    single.reply.is_strict = true;
    single.reply.forgotten = fence_.forgotten(key);
    operations_.read(get.request.operation, key.key, now.wall, single.reply);
  }
  if (replies.replies.empty()) return;
  sometimes(Sometimes::multi_get_answered);
  reading_count_ -= replies.replies.size();
  answered_count_ += replies.replies.size();
  out.send(flight.client, {}, std::move(replies));
}

void MultiGetCoordinator::end_all(Now now, Flights::iterator at) {
  for (Get& get : at->second.gets) {
    if (get.stage == Stage::reading) leave_alone(now, at->second, get);
  }
  erase(at);
}

void MultiGetCoordinator::erase(Flights::iterator at) {
  DYNAKV_CHECK(std::ranges::count(at->second.gets, Stage::reading, &Get::stage) == 0);
  static_cast<void>(in_flight_.withdraw(at));
}

void MultiGetCoordinator::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  in_flight_.for_each([&](auto at) { give_up(now, at, peer, out); });
}

void MultiGetCoordinator::handle_new_layout(Now now, const LayoutNews&, Outbox&) {
  in_flight_.for_each([&](auto at) { end_all(now, at); });
}

void MultiGetCoordinator::handle_timer(Now now, TimerId, Outbox& out) {
  in_flight_.for_each_due(now.steady, out, [&](auto at) { end_all(now, at); });
}

}  // namespace dynakv
