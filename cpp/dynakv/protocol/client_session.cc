#include "dynakv/protocol/client_session.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/merkle_tree.h"
#include "dynakv/protocol/client_session_parts.h"
#include "dynakv/protocol/request_error.h"
#include "dynakv/protocol/sometimes.h"
#include "dynakv/protocol/store_keys.h"

namespace dynakv {
namespace {

ErrorReply wrong_kind_of_reply() {
  return refused(ErrorCode::protocol, "the node answered with another kind of reply");
}

}  // namespace

ClientSession::ClientSession(ClientOptions options, Random random, RingSource ring_source)
    : parts_(std::make_unique<Parts>(std::move(options), random, std::move(ring_source))) {}

ClientSession::~ClientSession() = default;

const NodeId& ClientSession::id() const { return parts_->id; }

Hello ClientSession::hello_for(const NodeId&) const {
  Hello hello;
  hello.role = Role::client;
  hello.sender = parts_->id;
  if (parts_->view.has_layout()) hello.cluster = parts_->view.layout().cluster;
  return hello;
}

Status ClientSession::check_hello(const Hello& hello) const {
  const ClusterView& view = parts_->view;
  if (!view.has_layout() || hello.cluster.is_nil() || hello.cluster == view.layout().cluster) {
    return {};
  }
  return fail(ErrorCode::auth, "the node belongs to another cluster; check the address");
}

const Layout* ClientSession::layout() const {
  return parts_->view.has_layout() ? &parts_->view.layout() : nullptr;
}

std::uint64_t ClientSession::layout_revision() const { return parts_->layout_revision; }

void ClientSession::open(Now now, Outbox& out) { parts_->ask_for_layout(now, out); }

bool ClientSession::is_cut_off() const { return layout() == nullptr || parts_->view.up().empty(); }

bool ClientSession::Parts::misses_member() const {
  if (!view.has_layout()) return true;
  const auto& members = view.layout().members;
  return std::any_of(members.begin(), members.end(),
                     [this](const Member& member) { return !view.is_up(member.id); });
}

void ClientSession::Parts::arm_layout_timer(Now now, Outbox& out) {
  if (layout_timer_is_armed || !misses_member()) return;
  layout_timer_is_armed = true;
  const Duration pause = view.has_layout() ? kLayoutRenewPause : kLayoutAskPause;
  out.set_timer({TimerKind::client_deadline, kClientLayoutTimer}, now.steady + pause);
}

void ClientSession::Parts::ask_for_layout(Now now, Outbox& out) {
  const std::vector<NodeId>& up = view.up();
  if (!view.has_layout()) {
    out.send(up, RequestId{}, LayoutRequest{});
  } else if (misses_member() && !up.empty()) {
    out.send(up[renewal_count++ % up.size()], RequestId{}, LayoutRequest{.known = view.version()});
  }
  layout_timer_is_armed = false;
  arm_layout_timer(now, out);
}

void ClientSession::set_layout(Now now, Layout layout, Outbox& out) {
  Parts& p = *parts_;
  const bool is_first = !p.view.has_layout();
  // The same one too: operations may wait for the answer.
  if (is_first || layout != p.view.layout()) {
    p.view.adopt(std::move(layout), p.ring_source);
    const Member* preferred = p.view.layout().find_by_name(p.options.prefer);
    p.preferred = preferred != nullptr ? preferred->id : NodeId{};
    ++p.layout_revision;
  }
  if (is_first) {
    out.cancel_timer({TimerKind::client_deadline, kClientLayoutTimer});
    p.layout_timer_is_armed = false;
  }
  p.arm_layout_timer(now, out);
  p.retry_under_layout(now, out);
}

void ClientSession::handle_layout_reply(Now now, const NodeId& from, const LayoutReply& reply,
                                        Outbox& out) {
  parts_->layouts_awaited.erase(from);
  // Empty: the node has none yet. What cannot be read, and what is older, teaches nothing.
  if (reply.layout.empty()) return;
  auto layout = decode_layout(reply.layout);
  const Layout* known = this->layout();
  if (!layout) return;
  if (known != nullptr && layout->version < known->version) {
    parts_->behind_until[from] = now.steady + kBehindTime;
    return parts_->retry_under_layout(now, out);
  }
  parts_->behind_until.erase(from);
  if (known != nullptr && layout->version == known->version) {
    // Only the addresses are news, and the owners of slots did not come along.
    Layout same = *known;
    for (Member& member : same.members) {
      if (const Member* now_there = layout->find(member.id)) member.address = now_there->address;
    }
    return set_layout(now, std::move(same), out);
  }
  sometimes(Sometimes::client_learned_layout, known == nullptr);
  set_layout(now, std::move(*layout), out);
}

void ClientSession::start(Now now, OperationId id, AnyOperation&& operation, Outbox& out) {
  Parts& p = *parts_;
  ClientFlight& flight = p.flights.add(id, id, std::move(operation))->second;
  if (const auto* get = std::get_if<GetOperation>(&flight.what)) {
    const SeenVersion* seen = p.aim_at({get->bucket, get->key}, get->options.flow, flight);
    if (seen != nullptr) flight.seen_before = *seen;
  } else if (auto* write = std::get_if<WriteOperation>(&flight.what)) {
    p.prepare_write(*write, flight);
  } else if (const auto* scan = std::get_if<ScanOperation>(&flight.what)) {
    const Bytes& from = scan->question.from;
    if (!from.empty())
      flight.hashes.token = range_of(static_cast<Slot>(slot_of_place(from))).first();
  }
  p.begin(now, flight, out);
}

const SeenVersion* ClientSession::Parts::aim_at(const KeyRef& key, FlowId flow,
                                                ClientFlight& flight) {
  view.expect(key.slot());
  flight.hashes = key.hashes();
  flight.scope = context_scope(key);
  return flow == FlowId{} ? nullptr : memory.find(flow, flight.scope);
}

void ClientSession::Parts::prepare_write(WriteOperation& write, ClientFlight& flight) {
  const FlowId flow = write.has_context ? FlowId{} : write.options.flow;
  const SeenVersion* seen = aim_at({write.bucket, write.key}, flow, flight);
  flight.write_id = random.next();
  if (write.has_context) return;
  write.context_scope = flight.scope;
  if (seen != nullptr && write.precondition == Precondition::none) {
    write.context = seen->context;
  } else if (write.kind == WriteKind::remove) {
    write.precondition = Precondition::overwrite;
  }
}

bool ClientSession::cancel(OperationId id) {
  Parts& p = *parts_;
  const auto at = p.flights.find(id);
  if (at == p.flights.end()) return false;
  const bool in_doubt = at->second.is_in_doubt();
  Outbox ignored;
  p.finish(at->second, StatusReply{}, ignored);
  return in_doubt;
}

void ClientSession::forget_flow(FlowId flow) { parts_->memory.forget(flow); }

void ClientSession::discard(const GetOperation& get) {
  if (get.options.is_provisional) return;
  parts_->memory.set(get.options.flow, context_scope(get.bucket, get.key), {});
}

void ClientSession::remember(FlowId flow, std::span<const SeenKey> keys) {
  for (const auto& [scope, version] : keys) {
    const SeenVersion* seen = parts_->memory.find(flow, scope);
    if (seen != nullptr && *seen == version) continue;
    // The flow may have read or written the key since.
    SeenVersion known = version;
    if (seen != nullptr) known.join(*seen);
    parts_->memory.set(flow, scope, std::move(known));
  }
}

void ClientSession::close(Now, Outbox& out) {
  Parts& p = *parts_;
  while (!p.flights.empty()) {
    ClientFlight& flight = p.flights.begin()->second;
    ErrorReply error = refused(ErrorCode::closed, "the client was closed");
    error.in_doubt = flight.is_in_doubt();
    p.finish(flight, std::move(error), out);
  }
}

void ClientSession::handle_peer_up(Now now, const Hello& hello, Outbox& out) {
  Parts& p = *parts_;
  const bool is_news = std::exchange(p.has_lost_all, false) || !p.view.has_layout() ||
                       hello.layout > p.view.version();
  p.view.set_up(hello.sender);
  if (is_news) out.send(hello.sender, RequestId{}, LayoutRequest{.known = p.view.version()});
  // Operations that found nobody to talk to go on at once.
  for (auto& [id, flight] : p.flights) {
    if (flight.attempts > 0 || !flight.retry_at) continue;
    p.retries.remove(*std::exchange(flight.retry_at, std::nullopt), as_request(id));
    p.attempt(now, flight, out);
  }
}

void ClientSession::handle_peer_down(Now now, const NodeId& node, Outbox& out) {
  Parts& p = *parts_;
  p.view.set_down(node);
  p.behind_until.erase(node);
  p.layouts_awaited.erase(node);
  p.has_lost_all = p.view.up().empty();
  p.silence.forget(node);
  p.clocks.forget(node);
  p.arm_layout_timer(now, out);
  const std::vector<OperationId> line = p.pacer.forget(node);
  p.forget_awaited(now, node, out);
  for (auto at = p.flights.begin(); at != p.flights.end();) {
    ClientFlight& flight = (at++)->second;
    if (flight.target == node) p.handle_lost_target(now, flight, out);
  }
  p.place_again(now, line, out);
}

void ClientSession::handle_message(Now now, const NodeId& from, Message&& message, Outbox& out) {
  Parts& p = *parts_;
  p.silence.note_heard(from);
  if (auto* replies = std::get_if<MultiGetReply>(&message.body)) {
    p.expect(*replies);
    for (auto& single : replies->replies) p.handle_single_reply(now, from, std::move(single), out);
    return p.send_waiting(now, from, out);
  }
  if (const auto* reply = std::get_if<LayoutReply>(&message.body)) {
    handle_layout_reply(now, from, *reply, out);
    if (message.id == RequestId{}) return;
  }
  const auto* got = std::get_if<GetReply>(&message.body);
  const auto* error = std::get_if<ErrorReply>(&message.body);
  if (error != nullptr && error->error.code == ErrorCode::overloaded) {
    p.pacer.note_refused(now.steady, from, message.id);
  } else if (error != nullptr) {
    p.pacer.note_failed(now.steady, from, message.id);
  } else {
    p.pacer.note_answered(now.steady, from, message.id,
                          got != nullptr ? std::optional(got->object.size()) : std::nullopt);
  }
  if (p.owner_reads.contains(message.id)) {
    p.handle_owner_answer(now, from, std::move(message), out);
  } else {
    p.handle_answer(now, from, std::move(message), out);
  }
  p.send_waiting(now, from, out);
}

void ClientSession::Parts::handle_single_reply(Now now, const NodeId& from, SingleGetReply&& single,
                                               Outbox& out) {
  pacer.note_answered(now.steady, from, single.id, single.reply.object.size());
  if (owner_reads.contains(single.id)) {
    return handle_owner_answer(now, from, {single.id, std::move(single.reply)}, out);
  }
  ClientFlight* flight = take_asker(now, {from, single.id});
  if (flight == nullptr) return;
  if (!std::holds_alternative<GetOperation>(flight->what))
    return finish(*flight, wrong_kind_of_reply(), out);
  handle_get_reply(now, *flight, std::move(single.reply), out);
}

void ClientSession::Parts::ask_for_layout_of(const NodeId& node, Outbox& out) {
  if (!layouts_awaited.insert(node).second) return;
  out.send(node, RequestId{}, LayoutRequest{.known = view.version()});
}

void ClientSession::Parts::handle_answer(Now now, const NodeId& from, Message&& message,
                                         Outbox& out) {
  ClientFlight* flight = take_asker(now, {from, message.id});
  if (flight == nullptr) return;
  Body& body = message.body;
  if (auto* got = std::get_if<GetReply>(&body);
      got != nullptr && std::holds_alternative<GetOperation>(flight->what)) {
    handle_get_reply(now, *flight, std::move(*got), out);
  } else if (auto* written = std::get_if<WriteReply>(&body);
             written != nullptr && std::holds_alternative<WriteOperation>(flight->what)) {
    handle_write_reply(*flight, std::move(*written), out);
  } else if (const auto* clock = std::get_if<ClockReading>(&body);
             clock != nullptr && std::holds_alternative<WriteOperation>(flight->what)) {
    handle_expired(now, *flight, *clock, out);
  } else if (auto* status = std::get_if<StatusReply>(&body);
             status != nullptr && std::holds_alternative<StatusOperation>(flight->what)) {
    if (status->layout > view.version()) ask_for_layout_of(from, out);
    finish(*flight, std::move(*status), out);
  } else if (auto* range = std::get_if<RangeReply>(&body);
             range != nullptr && std::holds_alternative<StatusOperation>(flight->what)) {
    finish(*flight, std::move(*range), out);
  } else if (auto* backup = std::get_if<BackupReply>(&body);
             backup != nullptr && std::holds_alternative<StatusOperation>(flight->what)) {
    finish(*flight, std::move(*backup), out);
  } else if (auto* scanned = std::get_if<ScanReply>(&body);
             scanned != nullptr && std::holds_alternative<ScanOperation>(flight->what)) {
    finish(*flight, std::move(*scanned), out);
  } else if (auto* layout = std::get_if<LayoutReply>(&body);
             layout != nullptr && std::holds_alternative<StatusOperation>(flight->what)) {
    finish(*flight, std::move(*layout), out);
  } else if (auto* error = std::get_if<ErrorReply>(&body)) {
    handle_failure(now, *flight, std::move(*error), out);
  } else {
    finish(*flight, wrong_kind_of_reply(), out);
  }
}

void ClientSession::handle_timer(Now now, TimerId timer, Outbox& out) {
  Parts& p = *parts_;
  if (timer.id == kClientLayoutTimer) return p.ask_for_layout(now, out);
  if (timer.id == kClientSilenceTimer) return p.look_for_silence(now, out);
  if (timer.id == kClientRetryTimer) {
    for (const RequestId id : p.retries.take_expired(now.steady, out)) {
      const auto at = p.flights.find(as_operation(id));
      if (at == p.flights.end()) continue;
      at->second.retry_at.reset();
      p.attempt(now, at->second, out);
    }
    return;
  }
  for (const RequestId id : p.deadlines.take_expired(now.steady, out)) {
    const auto at = p.flights.find(as_operation(id));
    if (at != p.flights.end()) p.finish_at_deadline(at->second, out);
  }
}

}  // namespace dynakv
