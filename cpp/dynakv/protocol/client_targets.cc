// Where a client's operations go: to which node each try is sent, what waits for room there, and
// when it goes elsewhere.
#include <algorithm>
#include <iterator>
#include <utility>

#include "dynakv/protocol/client_session_parts.h"
#include "dynakv/protocol/sometimes.h"

namespace dynakv {
namespace {

/// With fewer operations under way, a client's messages are small wherever they go.
constexpr std::size_t kCrowdMin = 16;

}  // namespace

void ClientSession::Parts::attempt(Now now, ClientFlight& flight, Outbox& out) {
  defer_overwrite(flight);
  if (ask_owners(now, flight, out)) return;
  flight.target = choose_target(now, flight);
  sometimes(Sometimes::client_found_nobody, flight.target.is_nil());
  if (flight.target.is_nil()) {
    // No node is connected, but one may come back before the deadline.
    return wait_and_retry(now, flight, options.retry_pause, out);
  }
  // A question after a node's status is small, and may be about its load. Nor has the pacer a place
  // for scans, which come one after the other.
  const bool is_paced = std::holds_alternative<GetOperation>(flight.what) ||
                        std::holds_alternative<WriteOperation>(flight.what);
  if (!is_paced || pacer.has_room(flight.target)) return send_request(now, flight, out);
  pacer.line_up(std::exchange(flight.target, NodeId{}),
                {flight.operation, now.steady, flight.deadline});
  flight.waits_in_line = true;
}

void ClientSession::Parts::send_request(Now now, ClientFlight& flight, Outbox& out) {
  if (flight.attempts > 0) budget.note_retry();
  ++flight.attempts;
  flight.sent_at = now.steady;
  flight.layout = view.version();
  silence.note_asked(now.steady, flight.target);
  sometimes(Sometimes::client_tried_second_owner, !flight.failed_targets.empty());
  flight.request = static_cast<RequestId>(++request_count);
  requests.add(flight.request, flight.operation);
  if (const auto* write = std::get_if<WriteOperation>(&flight.what)) {
    pacer.note_write_sent(flight.target, flight.request, {now.steady, flight.deadline},
                          write->value.size());
  } else if (std::holds_alternative<GetOperation>(flight.what)) {
    pacer.note_read_sent(flight.target, flight.request, {now.steady, flight.deadline});
  }
  out.send(flight.target, flight.request, request_for(flight, flight.deadline - now.steady));
}

void ClientSession::Parts::send_waiting(Now now, const NodeId& node, Outbox& out) {
  while (const auto next = pacer.take_next(now.steady, node)) place_again(now, {*next}, out);
}

void ClientSession::Parts::place_again(Now now, const std::vector<OperationId>& line, Outbox& out) {
  for (const OperationId operation : line) {
    const auto at = flights.find(operation);
    if (at == flights.end()) continue;
    at->second.waits_in_line = false;
    attempt(now, at->second, out);
  }
}

NodeId ClientSession::Parts::choose_target(Now now, const ClientFlight& flight) const {
  if (const auto* status = std::get_if<StatusOperation>(&flight.what)) {
    if (!status->node.is_nil()) return view.is_up(status->node) ? status->node : NodeId{};
    if (view.is_up(preferred)) return preferred;
    // Only members change the layout.
    const auto is_member = [this](const NodeId& node) { return view.has_member(node); };
    const auto member = std::find_if(view.up().begin(), view.up().end(), is_member);
    if (member != view.up().end()) return *member;
    return view.up().empty() ? NodeId{} : *view.up().begin();
  }
  if (!view.has_layout()) return {};
  const auto has_failed = [&](const NodeId& node) {
    const auto& failed = flight.failed_targets;
    return std::find(failed.begin(), failed.end(), node) != failed.end();
  };
  const auto first_of = [](const auto& nodes, const auto& is_good) {
    const auto at = std::find_if(nodes.begin(), nodes.end(), is_good);
    return at == nodes.end() ? NodeId{} : *at;
  };
  const auto is_good = [&](const NodeId& node) {
    return !has_failed(node) && is_answering(now.steady, node);
  };
  if (is_good(preferred)) return preferred;
  if (!std::holds_alternative<ScanOperation>(flight.what)) {
    const ShortList<NodeId> near = view.near_owners(key_of(flight));
    const bool is_read = std::holds_alternative<GetOperation>(flight.what);
    const auto kind = is_read ? ClientPacer::Kind::read : ClientPacer::Kind::write;
    // A client with little to do stays with the first owner of each key.
    const NodeId last =
        crowd.size() >= kCrowdMin ? pacer.in_burst_of(now.steady, near, kind) : NodeId{};
    if (!last.is_nil() && is_good(last)) return last;
    ShortList<NodeId> owners;
    std::copy_if(near.begin(), near.end(), std::back_inserter(owners), is_good);
    if (!owners.empty()) return pacer.idlest_of(owners, kind);
  }
  const std::vector<NodeId> walk = view.walk(flight.hashes.slot());
  // Owners first, then those that stand in for them, then anybody; a second time round also those
  // that are silent or failed before.
  if (const NodeId node = first_of(walk, is_good); !node.is_nil()) return node;
  if (const NodeId node = first_of(view.up(), is_good); !node.is_nil()) return node;
  const auto is_untried = [&](const NodeId& node) { return view.is_up(node) && !has_failed(node); };
  if (const NodeId node = first_of(walk, is_untried); !node.is_nil()) return node;
  return first_of(walk, [&](const NodeId& node) { return view.is_up(node); });
}

void ClientSession::Parts::arm_silence_timer(Now now, Outbox& out) {
  if (silence_timer_is_armed || flights.empty()) return;
  silence_timer_is_armed = true;
  const Duration quarter{options.silent_after.nanoseconds / 4};
  out.set_timer({TimerKind::client_deadline, kClientSilenceTimer}, now.steady + quarter);
}

std::vector<OperationId> ClientSession::Parts::operations_out() const {
  std::vector<OperationId> operations;
  for (const auto& [request, operation] : requests) operations.push_back(operation);
  for (const auto& [request, read] : owner_reads) {
    if (!read.is_answered) operations.push_back(read.operation);
  }
  std::ranges::sort(operations);
  return operations;
}

void ClientSession::Parts::look_for_silence(Now now, Outbox& out) {
  silence_timer_is_armed = false;
  pacer.expire(now.steady);
  for (const NodeId& node : silence.to_be_probed(now.steady)) {
    if (view.is_up(node)) out.send(node, RequestId{}, StatusRequest{});
  }
  const auto is_overdue = [&](Instant since) { return now.steady - since >= options.silent_after; };
  std::erase_if(owner_reads, [&](const auto& each) {
    return each.second.is_answered && is_overdue(each.second.asked_at);
  });
  for (const OperationId operation : operations_out()) {
    ClientFlight& flight = flights.at(operation);
    const OwnerRead* read = open_read_of(flight);
    if (read != nullptr && is_overdue(read->asked_at)) leave_to_coordinator(now, flight, out);
    if (!flight.is_read() || flight.target.is_nil() || !is_overdue(flight.sent_at)) continue;
    if (!may_try_again(flight) || view.up().size() < 2) continue;
    // A node that speaks, and owes much, is busy with this client's own burst (B48).
    if (pacer.is_busy(flight.target) && !silence.is_silent(now.steady, flight.target)) continue;
    sometimes(Sometimes::slow_read_tried_elsewhere);
    requests.erase(flight.request);
    flight.node_errors.push_back({flight.target, ErrorCode::timeout});
    flight.failed_targets.push_back(std::exchange(flight.target, NodeId{}));
    attempt(now, flight, out);
  }
  for (const NodeId& node : view.up()) {
    if (silence.is_silent(now.steady, node)) place_again(now, pacer.take_line(node), out);
    send_waiting(now, node, out);
  }
  arm_silence_timer(now, out);
}

}  // namespace dynakv
