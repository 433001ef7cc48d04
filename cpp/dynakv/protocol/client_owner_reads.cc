// Gets for which the client asks the owners itself (client-driven coordination, Dynamo §6.4): the
// answer is there after one round trip instead of two.
//
// It does so while it has little to do and values are small. A busy client leaves it to a
// coordinator, which answers many gets together and sends each value once. So does one that meets
// anything unusual: owners that differ or fail, a layout that changes, R counted by datacenters.
//
// Each owner answers for its own copy alone, with R = 1, under the same layout. R of them that have
// the very same object are what a coordinator would have waited for. All N are asked, so that a
// slow one holds up nobody; one that answers later, and differs, has the key read again by a
// coordinator, which repairs it.
#include <algorithm>
#include <utility>

#include "dynakv/protocol/client_session_parts.h"
#include "dynakv/protocol/request_error.h"
#include "dynakv/protocol/request_parameters.h"
#include "dynakv/protocol/sometimes.h"

namespace dynakv {
namespace {

/// With more operations under way than this, a client is busy. Measured: from 3 to 24 of them,
/// there were 30 to 100 % more gets in a second than through coordinators; with 192, there were
/// fewer.
constexpr std::size_t kQuietMax = 32;

}  // namespace

bool ClientSession::Parts::ask_owners(Now now, ClientFlight& flight, Outbox& out) {
  const auto* get = std::get_if<GetOperation>(&flight.what);
  const bool is_quiet = crowd.size() <= kQuietMax && pacer.expects_small_answers();
  if (get == nullptr || !is_quiet || flight.has_asked_owners || flight.attempts > 0 ||
      get->options.explain || !options.prefer.empty() || !view.has_layout()) {
    return false;
  }
  auto request = std::get<GetRequest>(request_for(flight, flight.deadline - now.steady));
  Route route = view.route_to(key_of(flight), request.head.mode);
  const QuorumSize r = r_of(request, route.bucket);
  const ReadRepair repair = repair_of(request, route.bucket);
  const auto required = r.resolve(route.bucket.n);
  const bool is_usual = required && *required > 1 && !r.is_by_datacenter() &&
                        repair != ReadRepair::blocking && route.others.empty() &&
                        route.datacenters.empty();
  const auto may_ask = [&](const NodeId& owner) { return is_answering(now.steady, owner); };
  if (!is_usual || !std::all_of(route.owners.begin(), route.owners.end(), may_ask)) return false;

  flight.has_asked_owners = true;
  flight.request = static_cast<RequestId>(++request_count);
  for (const NodeId& owner : route.owners) {
    silence.note_asked(now.steady, owner);
    pacer.note_read_sent(owner, flight.request, {now.steady, flight.deadline});
  }
  OwnerRead& read = owner_reads[flight.request];
  read.operation = flight.operation;
  read.asked_at = now.steady;
  read.required = static_cast<std::size_t>(*required);
  read.awaited = std::move(route.owners);
  read.repairs = repair != ReadRepair::off;
  read.question = request;
  request.r = QuorumSize::count(1);
  request.read_repair = ReadRepair::off;
  // One by one, so that they travel together with others to the same node (gather_gets.h).
  for (const NodeId& owner : read.awaited) out.send(owner, flight.request, GetRequest(request));
  return true;
}

void ClientSession::Parts::leave_to_coordinator(Now now, ClientFlight& flight, Outbox& out) {
  sometimes(Sometimes::owners_left_to_coordinator);
  owner_reads.erase(flight.request);
  attempt(now, flight, out);
}

void ClientSession::Parts::handle_owner_answer(Now now, const NodeId& from, Message&& message,
                                               Outbox& out) {
  const auto at = owner_reads.find(message.id);
  OwnerRead& read = at->second;
  if (std::erase(read.awaited, from) == 0) return;
  auto* got = std::get_if<GetReply>(&message.body);
  // Else its own copy does not count, and it has asked others.
  const bool counts = got != nullptr && got->is_strict && got->answered == ShortList<NodeId>{from};
  const bool differs = counts && !read.agreed.empty() && got->object != read.reply.object;
  if (counts && read.agreed.empty()) read.reply = std::move(*got);
  if (counts && !differs) read.agreed.push_back(from);

  if (read.is_answered) {
    sometimes(Sometimes::owner_differed_later, differs);
    if (differs && read.repairs) {
      out.send(from, static_cast<RequestId>(++request_count), std::move(read.question));
    }
    if (differs || read.awaited.empty()) owner_reads.erase(at);
    return;
  }
  ClientFlight& flight = flights.at(read.operation);
  const bool is_in_reach = read.agreed.size() + read.awaited.size() >= read.required;
  if (differs || !is_in_reach) return leave_to_coordinator(now, flight, out);
  if (read.agreed.size() < read.required) return;
  sometimes(Sometimes::client_asked_owners);
  GetReply reply = read.reply;
  reply.answered = read.agreed;
  read.is_answered = true;
  if (read.awaited.empty()) owner_reads.erase(at);
  handle_get_reply(now, flight, std::move(reply), out);
}

void ClientSession::Parts::forget_awaited(Now now, const NodeId& node, Outbox& out) {
  std::vector<RequestId> reads;
  for (const auto& [request, read] : owner_reads) reads.push_back(request);
  for (const RequestId request : reads) {
    if (!owner_reads.contains(request)) continue;
    const auto lost = refused(ErrorCode::no_nodes_available, "the connection was lost");
    handle_owner_answer(now, node, {request, lost}, out);
  }
}

}  // namespace dynakv
