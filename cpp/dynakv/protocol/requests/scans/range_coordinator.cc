#include "dynakv/protocol/requests/scans/range_coordinator.h"

#include <algorithm>
#include <string>
#include <utility>

#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/requests/scans/item_pages.h"
#include "dynakv/protocol/routing/request_error.h"

namespace dynakv {

std::vector<const ReplicaItemPage*> RangeCoordinator::Read::distinct_pages() const {
  std::vector<const ReplicaItemPage*> pages;
  for (const Owner& owner : owners) {
    if (owner.answer == Answer::listed && !owner.page.is_known) pages.push_back(&owner.page);
  }
  return pages;
}

JointCount RangeCoordinator::Read::count() const {
  JointCount counted(groups);
  for (const Owner& owner : owners) {
    if (owner.counts()) counted.add_yes(owner.groups);
    if (owner.answer == Answer::pending) counted.add_open(owner.groups);
  }
  return counted;
}

MachineInputs RangeCoordinator::inputs() const {
  return {.timers = {TimerKind::range_deadline},
          .waiter = Waiter::range_coordinator,
          .requests = {kKindOf<ReplicaItemRange>},
          .keeps_requests = true};
}

void RangeCoordinator::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  links_.note_answered(now.steady, {from, message.id});
  dispatch(*this, now, {from, message}, out);
}

void RangeCoordinator::add_to(Counters& counters) const {
  counters["range_pages"] += page_count_;
  counters["read_repairs"] += repaired_count_;
}

void RangeCoordinator::start_read(Now now, const Origin& client, ItemRangeRequest request,
                                  Outbox& out) {
  ++page_count_;
  const Instant deadline = now.steady + request.head.time_left;
  begin(now, client, deadline, std::move(request), out);
}

void RangeCoordinator::begin(Now now, const Origin& client, Instant deadline,
                             ItemRangeRequest asked, Outbox& out) {
  Read read(client, deadline, std::move(asked));
  const NodeId& self = identity_.id();
  const ItemRangeRequest& request = read.request;
  Route& route = read.route;
  route = view_.route_to({request.head.bucket, request.head.key}, QuorumMode::strict);
  const QuorumSize r = request.r.is_default() ? route.bucket.r : request.r;
  if (r == QuorumSize::local_majority()) route = route.nearby(route.local_owner(self));
  if (const auto fits = r.resolve(route.bucket.n); !fits) {
    return out.answer(client, refused(fits.error()));
  }
  const QuorumReach reach = reach_of(route, r, view_, self);
  if (request.head.explain) read.explain = begin_explain(now, self, route, {reach.required, true});
  if (reach.alive < reach.required) {
    ErrorReply refusal = quorum_unavailable(reach, false);
    refusal.explain = explain_refusal(std::move(read.explain), now, route, view_);
    return out.answer(client, std::move(refusal));
  }
  read.groups = route.read_groups(r, self);
  for (const auto& [node, groups] : read.groups.members()) {
    const auto place = node == self ? read.owners.begin() : read.owners.end();
    read.owners.insert(place, Owner{.node = node, .groups = groups});
  }
  read.sealed = fence_.sealed();
  const RequestId id = ids_.next(identity_.progress());
  read.explain.set_request(id);
  const auto at = reads_.add(id, std::move(read));
  reads_.wake(at, deadline, out);
  ask_owners(now, at, out);
  advance(now, at, out);
}

void RangeCoordinator::begin_again(Now now, Reads::iterator at, Outbox& out) {
  const Instant deadline = at->second.deadline();
  ItemRangeRequest request = std::move(at->second.request);
  begin(now, reads_.withdraw(at), deadline, std::move(request), out);
}

void RangeCoordinator::ask_owners(Now now, Reads::iterator at, Outbox& out) {
  auto& [id, read] = *at;
  const RequestHead& head = read.request.head;
  ReplicaItemRange question{{head.bucket, head.key, read.route.layout}, read.request.range, {}};
  ShortList<NodeId> asked;
  for (Owner& owner : read.owners) {
    if (owner.node == identity_.id()) {
      note_answer(now, read, owner, replica_.make_page(now, question));
      if (owner.answer == Answer::listed) question.known = digest_of_page(owner.page);
    } else if (view_.is_usable(owner.node)) {
      asked.push_back(owner.node);
      read.explain.note(now.steady, ExplainKind::sent, owner.node);
    } else {
      owner.answer = Answer::failed;
      owner.error = ErrorCode::no_nodes_available;
      read.explain.note(now.steady, ExplainKind::skipped, owner.node);
    }
  }
  if (!asked.empty()) out.send(asked, id, std::move(question));
}

RangeCoordinator::Owner* RangeCoordinator::awaited(Reads::iterator at, const NodeId& node) {
  if (at == reads_.end()) return nullptr;
  std::vector<Owner>& owners = at->second.owners;
  const auto owner = std::ranges::find(owners, node, &Owner::node);
  return owner != owners.end() && owner->answer == Answer::pending ? &*owner : nullptr;
}

void RangeCoordinator::note_answer(Now now, Read& read, Owner& owner,
                                   Result<ReplicaItemPage> page) {
  const Owner& first = read.owners.front();
  const bool has_own = first.node == identity_.id() && first.answer == Answer::listed;
  if (!page || !(page->is_known ? has_own : is_page_of(read.request.range, *page))) {
    owner.answer = Answer::failed;
    owner.error = page ? ErrorCode::protocol : page.error().code;
    return read.explain.note(now.steady, ExplainKind::failed, owner.node);
  }
  const ExplainKind kind = page->is_known ? ExplainKind::digest_equal
                           : has_own      ? ExplainKind::digest_differs
                                          : ExplainKind::answered;
  read.explain.note(now.steady, kind, owner.node);
  std::size_t bytes = 0;
  for (const EncodedItem& item : page->items) {
    bytes += 2 * kBytesOverhead + item.sort_key.size() + item.object.size();
  }
  reads_.add_bytes(read, bytes);
  owner.answer = Answer::listed;
  owner.page = std::move(*page);
}

void RangeCoordinator::handle_message(Now now, const Origin& from, ReplicaItemPage page,
                                      Outbox& out) {
  const auto at = reads_.find(from.request);
  Owner* owner = awaited(at, from.node);
  if (owner == nullptr) return;
  note_answer(now, at->second, *owner, std::move(page));
  advance(now, at, out);
}

void RangeCoordinator::handle_message(Now now, const Origin& from, const ReplicaError& error,
                                      Outbox& out) {
  const auto at = reads_.find(from.request);
  Owner* owner = awaited(at, from.node);
  // The read begins again when this node has the owner's layout.
  if (owner == nullptr || error.error.code == ErrorCode::stale_layout) return;
  note_answer(now, at->second, *owner, fail(error.error));
  advance(now, at, out);
}

void RangeCoordinator::handle_message(Now now, const Origin& from, const ReplicaItemRange& request,
                                      Outbox& out) {
  auto page = replica_.make_page(now, request);
  if (!page) return out.answer(from, ReplicaError{page.error()});
  out.answer(from, std::move(*page));
}

void RangeCoordinator::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  const ReplicaError error{Error{ErrorCode::no_nodes_available, "the connection was lost"}};
  reads_.for_each([&](auto at) { handle_message(now, Origin{peer, at->first}, error, out); });
}

void RangeCoordinator::handle_new_layout(Now now, const LayoutNews&, Outbox& out) {
  reads_.for_each(
      [&](auto at) { at->second.is_replied() ? reads_.erase(at) : begin_again(now, at, out); });
}

void RangeCoordinator::handle_timer(Now now, TimerId, Outbox& out) {
  reads_.for_each_due(now.steady, out, [&](auto at) {
    if (at->second.is_replied()) return repair_and_erase(now, at, out);
    fail_read(now, at, quorum_error(at->second, true), out);
  });
}

void RangeCoordinator::advance(Now now, Reads::iterator at, Outbox& out) {
  Read& read = at->second;
  const bool awaits_owners = std::ranges::any_of(
      read.owners, [](const Owner& owner) { return owner.answer == Answer::pending; });
  if (read.is_replied()) return awaits_owners ? void() : repair_and_erase(now, at, out);
  const QuorumState state = read.count().state();
  if (state == QuorumState::waiting) return;
  if (state == QuorumState::failed) return fail_read(now, at, quorum_error(read, false), out);
  // One owner may have listed a value before its delete arrived, and another nothing after the
  // tombstone was reaped. Every member seals a round between those two moments.
  if (read.sealed != fence_.sealed() && read.distinct_pages().size() > 1) {
    return begin_again(now, at, out);
  }
  read.explain.note(now.steady, ExplainKind::quorum_met, identity_.id());
  auto reply = make_reply(now, read);
  if (!reply) return fail_read(now, at, refused(reply.error()), out);
  read.explain.note(now.steady, ExplainKind::replied, identity_.id());
  reply->explain = read.explain.record();
  reads_.reply(read, std::move(*reply), out);
  const ReadRepair asked = read.request.read_repair;
  const ReadRepair mode =
      asked == ReadRepair::bucket_default ? read.route.bucket.read_repair : asked;
  if (mode == ReadRepair::off) return reads_.erase(at);
  if (!awaits_owners || reads_.replied_count() > options_.in_flight_max) {
    return repair_and_erase(now, at, out);
  }
  reads_.wake(at, now.steady + options_.patience, out);
}

Result<ItemRangeReply> RangeCoordinator::make_reply(Now now, const Read& read) const {
  const ItemRange& range = read.request.range;
  const ObjectKind kind = read.route.bucket.kind;
  ItemRangeReply reply{Bytes(read.request.head.bucket), Bytes(read.request.head.key)};
  reply.time_ms = now.wall.milliseconds;
  std::vector<const ReplicaItemPage*> counted;
  for (const Owner& owner : read.owners) {
    if (!owner.counts()) continue;
    reply.answered.push_back(owner.node);
    counted.push_back(&read.page_of(owner));
  }
  reply.all_answered = counted.size() == read.owners.size() && !read.route.is_partial;
  auto joined = join_pages(range, read.distinct_pages(), kind);
  if (!joined) return fail(joined.error());
  Bytes end(common_end(range, counted));
  for (EncodedItem& item : *joined) {
    if (!end.empty() && range.is_before(end, item.sort_key)) break;
    auto shown = visible_object(std::move(item.object), kind, now.wall);
    if (!shown) return fail(shown.error());
    if (shown->empty()) continue;
    reply.items.push_back({std::move(item.sort_key), std::move(*shown)});
    if (reply.items.size() == range.count_max) end = reply.items.back().sort_key;
  }
  if (!end.empty()) reply.next = range.is_reversed ? end : end + '\0';
  return reply;
}

ErrorReply RangeCoordinator::quorum_error(const Read& read, bool timed_out) const {
  const JointCount count = read.count();
  ErrorReply error =
      refused(ErrorCode::quorum_timeout,
              std::to_string(count.yes_count()) + " of " + std::to_string(count.required()) +
                  " owners of the collection answered " +
                  (timed_out ? "before the deadline" : "and too few remain to reach the quorum"));
  error.required = static_cast<std::uint16_t>(count.required());
  error.received = static_cast<std::uint16_t>(count.yes_count());
  error.alive = static_cast<std::uint16_t>(view_.usable_count(read.route.owners, identity_.id()));
  for (const Owner& owner : read.owners) {
    if (owner.counts()) {
      error.acked.push_back(owner.node);
    } else {
      const bool is_recovering = owner.answer == Answer::listed;
      error.node_errors.push_back({owner.node, is_recovering ? ErrorCode::not_ready : owner.error});
    }
  }
  return error;
}

void RangeCoordinator::fail_read(Now now, Reads::iterator at, ErrorReply error, Outbox& out) {
  Read& read = at->second;
  read.explain.note(now.steady, ExplainKind::replied, identity_.id());
  error.explain = read.explain.record();
  reads_.finish(at, std::move(error), out);
}

void RangeCoordinator::repair_and_erase(Now now, Reads::iterator at, Outbox& out) {
  repair(now, at->second, out);
  reads_.erase(at);
}

void RangeCoordinator::repair(Now now, const Read& read, Outbox& out) {
  const std::vector<const ReplicaItemPage*> pages = read.distinct_pages();
  if (pages.size() < 2) return;
  const RequestHead& head = read.request.head;
  const ObjectKind kind = read.route.bucket.kind;
  const auto joined = join_pages(read.request.range, pages, kind);
  if (!joined) return;
  // The fence must judge the join by the oldest page in it.
  LayoutStamp stamp = read.route.layout;
  for (const auto* page : pages) stamp.reap_epoch = std::min(stamp.reap_epoch, page->reap_epoch);
  for (const Owner& owner : read.owners) {
    if (owner.answer != Answer::listed) continue;
    for (const EncodedItem* item : stale_items(read.request.range, read.page_of(owner), *joined)) {
      const Bytes name = Bytes(head.key) + item->sort_key;
      const KeyRef key(head.bucket, name);
      const RequestId id = ids_.next(identity_.progress());
      if (!links_.admit_repair(now.steady, {owner.node, id}, item->object.size())) break;
      ++repaired_count_;
      if (owner.node != identity_.id()) {
        out.send(owner.node, id,
                 ReplicaPut{{head.bucket, name, stamp}, item->object, {}, identity_.progress()});
      } else if (fence_.admits(key, item->object, stamp.reap_epoch)) {
        (void)objects_.merge(key, kind, item->object);  // anti-entropy retries a failure
      }
    }
  }
}

}  // namespace dynakv
