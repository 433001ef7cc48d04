#include "dynakv/protocol/requests/scans/scan_coordinator.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "dynakv/domain/object/merkle_tree.h"
#include "dynakv/protocol/config/sometimes.h"
#include "dynakv/protocol/messages/replication/replica_messages.h"
#include "dynakv/protocol/routing/request_error.h"
#include "dynakv/protocol/storage/store_keys.h"

namespace dynakv {
namespace {

/// Where quorums count by datacenters, each slot takes a microsecond.
constexpr std::uint32_t kSlotsByDatacenterMax = 1024;

/// A key as the owners have listed it.
struct ListedKey {
  ListedKey(Bytes listed, std::uint64_t first_mark) : name(std::move(listed)), mark(first_mark) {}

  Bytes name;
  /// 0 unless all have given the same; see ReplicaScanPage::marks.
  std::uint64_t mark;
  ShortList<std::uint16_t> members;
};

}  // namespace

MachineInputs ScanCoordinator::inputs() const {
  return {.timers = {TimerKind::scan_deadline},
          .waiter = Waiter::scan_coordinator,
          .requests = {kKindOf<ScanRequest>, kKindOf<ReplicaScan>},
          .keeps_requests = true};
}

void ScanCoordinator::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  dispatch(*this, now, {from, message}, out);
}

Status ScanCoordinator::check(const ScanQuestion& question) const {
  if (const Status open = admission_.check_open(); !open) return open;
  if (!question.bucket.empty()) {
    const BytesView bucket = bucket_of_keyspace(question.bucket);
    if (const Status valid = validate_bucket_name(bucket); !valid) return valid;
    // A client that knows of the bucket asks its proposer instead.
    if (view_.layout().properties_of(bucket).is_single_partition && !question.is_query()) {
      return fail(ErrorCode::stale_layout, "the client does not know that the bucket is strong");
    }
  }
  if (question.prefix.size() > kKeyBytesMax || question.count_max == 0) {
    return fail(ErrorCode::invalid_argument,
                "a scan requires a prefix of at most 4096 bytes and a page size of at least 1");
  }
  if (!question.is_query() && !question.from.empty() &&
      slot_of_place(question.from) >= kSlotCount) {
    return fail(ErrorCode::invalid_argument, "invalid scan cursor");
  }
  if (in_flight_.size() >= options_.in_flight_max) {
    return fail(ErrorCode::overloaded,
                "this node has too many scans in flight; run fewer scans at once");
  }
  return {};
}

void ScanCoordinator::handle_message(Now now, const Origin& from, ScanRequest request,
                                     Outbox& out) {
  if (const Status good = check(request.question); !good) {
    return out.answer(from, refused(good.error()));
  }
  ++scan_count_;
  Flight flight(from, now.steady + std::min(request.time_left, options_.timeout_max));
  flight.r = request.r;
  flight.question = std::move(request.question);
  if (flight.question.from.empty() && !flight.question.is_query()) {
    flight.question.from = begin_of_slot(0);
  }
  flight.question.count_max =
      std::min(flight.question.count_max, static_cast<std::uint32_t>(options_.record_count));
  begin(now, std::move(flight), out);
}

void ScanCoordinator::begin(Now now, Flight begun, Outbox& out) {
  const std::uint32_t count_max =
      begun.question.is_query() ? queries_.choose_members(begun) : choose_owners(begun);
  const RequestId id = ids_.next(identity_.progress());
  const auto at = in_flight_.add(id, std::move(begun));
  Flight& flight = at->second;
  in_flight_.wake(at, std::min(flight.deadline(), now.steady + options_.patience), out);
  ReplicaScan request{view_.stamp(), flight.question, static_cast<std::uint16_t>(flight.slot_end)};
  request.question.count_max = count_max;
  std::vector<NodeId> others;
  for (Asked& asked : flight.asked) {
    const NodeId& node = view_.ring().node(asked.member);
    if (node == identity_.id()) {
      take_page(flight, asked, replica_.make_page(now, request));
    } else if (view_.is_usable(node)) {
      others.push_back(node);
    } else {
      asked.answer = Answer::failed;
    }
  }
  out.send(others, id, Body(request));
  advance(at, false, out);
}

std::uint32_t ScanCoordinator::choose_owners(Flight& flight) const {
  const BucketProperties& bucket = view_.layout().properties_of(flight.question.bucket);
  const Ring& ring = view_.ring();
  const std::uint32_t first = slot_of_place(flight.question.from);
  const bool is_by_datacenter =
      flight.quorum(view_.layout()).is_by_datacenter() && ring.has_datacenters();
  const std::uint32_t count_max = is_by_datacenter ? kSlotsByDatacenterMax : kSlotCount;
  const std::uint32_t last = std::min<std::uint32_t>(kSlotCount, first + count_max);
  const std::uint32_t wanted_end = first + slots_per_page(flight.question);
  std::vector<bool> is_asked(ring.member_count());
  flight.asked.clear();
  flight.listed_end = first;
  for (flight.slot_end = first; flight.slot_end < last; ++flight.slot_end) {
    if (flight.asked.size() == ring.member_count()) {
      flight.slot_end = last;
      break;
    }
    const std::size_t count_before = flight.asked.size();
    for (const std::uint16_t owner : ring.owners(static_cast<Slot>(flight.slot_end), bucket.n)) {
      if (!is_asked[owner]) flight.asked.push_back({.member = owner});
      is_asked[owner] = true;
    }
    if (flight.asked.size() <= options_.owner_count || flight.slot_end < wanted_end) continue;
    flight.asked.resize(count_before);
    break;
  }
  std::ranges::sort(flight.asked, {}, &Asked::member);
  const std::size_t share = options_.record_count * options_.owner_count / flight.asked.size();
  return static_cast<std::uint32_t>(
      std::min<std::size_t>(flight.question.count_max, std::max(share, kKeysPerOwnerMin)));
}

std::uint32_t ScanCoordinator::slots_per_page(const ScanQuestion& question) const {
  const std::optional<std::uint64_t> own = replica_.record_count(question.bucket);
  if (!own) return 1;
  const auto n = static_cast<std::uint64_t>(view_.layout().properties_of(question.bucket).n);
  const std::uint64_t total = *own * view_.ring().member_count() / n;
  const std::uint64_t slots = std::uint64_t{kSlotCount} * question.count_max / (total + 1);
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(slots, 1, kSlotCount));
}

void ScanCoordinator::take_page(const Flight& flight, Asked& asked, Result<ReplicaScanPage> page) {
  const auto incomplete = page ? set_of(page->incomplete) : fail(page.error());
  const bool is_valid = incomplete && (flight.question.is_query() || !page->next.empty());
  asked.answer = is_valid ? Answer::listed : Answer::failed;
  if (asked.answer == Answer::failed) return;
  asked.page = std::move(*page);
  asked.slot = slot_of_place(asked.page.next);
  if (incomplete->any()) asked.incomplete = std::make_unique<SlotSet>(*incomplete);
}

ScanCoordinator::Asked* ScanCoordinator::find(const Flights::iterator& flight, const NodeId& node) {
  if (flight == in_flight_.end()) return nullptr;
  const auto member = view_.ring().index_of(node);
  std::vector<Asked>& asked = flight->second.asked;
  const auto at = std::find_if(asked.begin(), asked.end(), [&](const Asked& each) {
    return each.member == member && each.answer == Answer::pending;
  });
  return at == asked.end() ? nullptr : &*at;
}

void ScanCoordinator::handle_message(Now, const Origin& from, ReplicaScanPage page, Outbox& out) {
  const auto flight = in_flight_.find(from.request);
  Asked* asked = find(flight, from.node);
  if (asked == nullptr) return;
  take_page(flight->second, *asked, std::move(page));
  advance(flight, false, out);
}

void ScanCoordinator::handle_message(Now, const Origin& from, const ReplicaError& error,
                                     Outbox& out) {
  const auto flight = in_flight_.find(from.request);
  Asked* asked = find(flight, from.node);
  // The scan begins again when this node has the owner's layout.
  if (asked == nullptr || error.error.code == ErrorCode::stale_layout) return;
  asked->answer = Answer::failed;
  advance(flight, false, out);
}

void ScanCoordinator::handle_message(Now now, const Origin& from, const ReplicaScan& request,
                                     Outbox& out) {
  auto page = replica_.make_page(now, request);
  if (!page) return out.answer(from, ReplicaError{page.error()});
  out.answer(from, std::move(*page));
}

void ScanCoordinator::handle_peer_down(Now now, const NodeId& peer, Outbox& out) {
  const ReplicaError error{Error{ErrorCode::no_nodes_available, "the connection was lost"}};
  in_flight_.for_each([&](auto at) { handle_message(now, Origin{peer, at->first}, error, out); });
}

void ScanCoordinator::handle_new_layout(Now now, const LayoutNews&, Outbox& out) {
  queries_.forget_layout();
  in_flight_.for_each([&](auto at) {
    sometimes(Sometimes::scan_began_again);
    Flight old = std::move(at->second);
    Flight flight(in_flight_.withdraw(at), old.deadline());
    flight.question = std::move(old.question);
    flight.r = old.r;
    begin(now, std::move(flight), out);
  });
}

void ScanCoordinator::handle_timer(Now now, TimerId, Outbox& out) {
  in_flight_.for_each_due(now.steady, out, [&](auto at) {
    if (now.steady >= at->second.deadline()) {
      return in_flight_.finish(
          at, refused(ErrorCode::timeout, "too few owners listed their keys in time"), out);
    }
    in_flight_.wake(at, at->second.deadline(), out);
    advance(at, true, out);
  });
}

std::optional<Bytes> ScanCoordinator::end_of_page(Flight& flight, bool has_waited) const {
  flight.listed_end = std::max(flight.listed_end, flight.surely_listed_end(view_));
  for (; flight.listed_end < flight.slot_end; ++flight.listed_end) {
    const std::uint32_t slot = flight.listed_end;
    const QuorumState whole = flight.state_of(
        view_, identity_.id(), slot, [slot](const Asked& asked) { return asked.slot > slot; });
    if (whole == QuorumState::met) continue;
    if (whole == QuorumState::waiting && !has_waited) return std::nullopt;
    // Some had more than fits a page.
    std::vector<BytesView> stops;
    for (const Asked& asked : flight.asked) {
      if (asked.answer == Answer::listed && asked.slot == slot) stops.push_back(asked.page.next);
    }
    std::sort(stops.rbegin(), stops.rend());
    for (const BytesView stop : stops) {
      const auto has_listed = [stop](const Asked& asked) { return asked.page.next >= stop; };
      const QuorumState part = flight.state_of(view_, identity_.id(), slot, has_listed);
      if (part == QuorumState::met) return Bytes(stop);
      if (part == QuorumState::waiting && !has_waited) return std::nullopt;
    }
    return begin_of_slot(slot);
  }
  return begin_of_slot(flight.slot_end);
}

void ScanCoordinator::advance(Flights::iterator at, bool has_waited, Outbox& out) {
  Flight& flight = at->second;
  if (flight.question.is_query()) {
    flight.has_waited = flight.has_waited || has_waited;
    if (auto outcome = queries_.outcome_of(flight)) in_flight_.finish(at, std::move(*outcome), out);
    return;
  }
  auto page_end = end_of_page(flight, has_waited);
  if (!page_end) return;
  if (*page_end > flight.question.from) {
    return in_flight_.finish(at, make_reply(flight, std::move(*page_end)), out);
  }
  if (has_waited && flight.has_pending()) return;
  sometimes(Sometimes::scan_refused);
  const BucketProperties& bucket = view_.layout().properties_of(flight.question.bucket);
  ErrorReply error = refused(
      ErrorCode::quorum_unavailable,
      "a scan needs " + flight.quorum(view_.layout()).text() + " of " + std::to_string(bucket.n) +
          " owners of each key, and too few are available for some keys; start the missing "
          "nodes, or wait until they have recovered; then resume after the last key");
  error.required = static_cast<std::uint16_t>(flight.quorum(view_.layout()).count_of(bucket.n));
  in_flight_.finish(at, std::move(error), out);
}

ScanReply ScanCoordinator::make_reply(Flight& flight, Bytes end) const {
  ScanReply reply;
  const ScanQuestion& question = flight.question;
  if (question.bucket.empty()) {
    // Where a bucket was seen does not matter.
    for (Asked& asked : flight.asked) {
      std::move(asked.page.names.begin(), asked.page.names.end(), std::back_inserter(reply.names));
    }
    std::sort(reply.names.begin(), reply.names.end());
    reply.names.erase(std::unique(reply.names.begin(), reply.names.end()), reply.names.end());
  } else {
    const int n = view_.layout().properties_of(question.bucket).n;
    std::map<Bytes, ListedKey> keys;
    for (Asked& asked : flight.asked) {
      ReplicaScanPage& page = asked.page;
      for (std::size_t i = 0; i < page.names.size(); ++i) {
        Bytes place = place_behind({question.bucket, page.names[i].name});
        // A former owner misses deletes while it erases its replicas.
        const auto owners = view_.ring().owners(static_cast<Slot>(slot_of_place(place)), n);
        if (place > end || std::ranges::find(owners, asked.member) == owners.end()) continue;
        const std::uint64_t mark = i < page.marks.size() ? page.marks[i] : 0;
        ListedKey& key =
            keys.try_emplace(std::move(place), std::move(page.names[i].name), mark).first->second;
        if (key.mark != mark) key.mark = 0;
        key.members.push_back(asked.member);
      }
    }
    std::size_t count = 0;
    for (auto& [place, key] : keys) {
      const auto has_listed = [&members = key.members](const Asked& asked) {
        return std::ranges::find(members, asked.member) != members.end();
      };
      if (key.mark != 0 && flight.state_of(view_, identity_.id(), slot_of_place(place),
                                           has_listed) == QuorumState::met) {
        ++reply.omitted_count;
      } else {
        reply.names.push_back({std::move(key.name)});
      }
      if (++count < question.count_max) continue;
      if (keys.size() > count) end = place;
      break;
    }
    // An owner may have stopped at a key that the client has no right to read.
    end = place_within(question.bucket, end);
  }
  if (slot_of_place(end) < kSlotCount) reply.next = std::move(end);
  return reply;
}

}  // namespace dynakv
