#include "dynakv/node/net/links.h"

#include <algorithm>
#include <utility>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/health_messages.h"

namespace dynakv {
namespace {

bool answers_probe(const Body& body) {
  return holds_alternative<StatusReply>(body) || holds_alternative<HealthReport>(body) ||
         holds_alternative<TransferNotice>(body);
}

}  // namespace

Links::Links(AsioReactor& reactor, const LinksOptions& options, LinksHandler& handler,
             Random random)
    : handshake_timeout_(options.handshake_timeout),
      login_(options.login),
      handler_(handler),
      peers_(options.wire_version),
      dialler_(peers_, transport_, *this, random.stream("dials")),
      admission_(transport_, handler, options.client_count_max),
      turns_(random.stream("turns")),
      faults_(random.stream("faults")),
      output_(peers_, transport_, faults_, options.message_bytes_max),
      transport_(reactor, options.transport, *this) {}

void Links::set_filters(StreamFilters& filters) {
  Bytes refusal;
  const Error why{ErrorCode::auth,
                  "this node requires TLS; connect with tls=DIRECTORY or --tls (`dynakv certs "
                  "client` creates the directory)"};
  (void)encode_message({RequestId{}, Refusal{why, {}}}, refusal, kMessageBytesMax,
                       kHandshakeFrameVersion);
  transport_.set_filters(filters, std::move(refusal));
}

bool Links::has_dialled(const std::string& address) const {
  return std::ranges::any_of(links_, [&](const auto& entry) {
    return entry.second->handshake.is_dialled() && entry.second->address == address;
  });
}

ConnectionId Links::dial(const NodeId& id, const std::string& address, ConnectionId caller) {
  ++counters_.dials;
  const ConnectionId connection = transport_.dial(address, caller);
  auto link = std::make_unique<Link>(connection, Handshake::dialled(id));
  link->address = address;
  links_.emplace(to_number(connection), std::move(link));
  handshakes_.set(connection, handler_.link_now().steady + handshake_timeout_);
  return connection;
}

void Links::dial_spare(const NodeId& peer) {
  if (!peers_.is_up(peer) || peers_[peer].address.empty() || spares_.contains(peer)) return;
  spares_[peer].connection = dial(peer, peers_[peer].address, {});
}

bool Links::has_ready_spare(const NodeId& peer) const {
  const auto at = spares_.find(peer);
  return at != spares_.end() && at->second.hello;
}

void Links::end_spare(const NodeId& peer, bool replaces) {
  const auto at = spares_.find(peer);
  if (at == spares_.end()) return;
  const Spare spare = at->second;
  if (!replaces || !spare.hello) return hang_up(spare.connection, kReplacedReason);
  spares_.erase(at);
  handle_ready(*links_.at(to_number(spare.connection)), *spare.hello);
}

void Links::set_faults(const std::vector<LinkFault>& faults) {
  faults_.set(faults);
  std::vector<ConnectionId> ended;
  for (const auto& [number, link] : links_) {
    if (link->ended_unheard && !faults_.hides(link->peer())) ended.push_back(link->connection);
  }
  std::sort(ended.begin(), ended.end());
  for (const ConnectionId connection : ended)
    forget(connection, "the connection had already closed");
}

void Links::run_timers(Instant now) {
  while (const auto connection = handshakes_.take_due(now)) {
    ++counters_.handshakes_timed_out;
    const char* awaited = transport_.awaited_by(*connection);
    hang_up(*connection, std::string("timed out waiting for ") + (awaited ? awaited : "Hello"));
  }
  while (const auto connection = admission_.take_revoked(now)) {
    hang_up(*connection, "its user or password was removed");
  }
  dialler_.run_timers(now);
  output_.send_delayed(now);
  if (now < turns_notice_at_) return;
  turns_notice_at_ = turns_.has_waiting() ? now + TransferNotice::kInterval : Instant::far_future();
  // Their probes wait behind the request, so they would take this node for unresponsive.
  for (const ConnectionId connection : turns_.waiting()) {
    announce_transfer(*links_.at(to_number(connection)));
  }
}

void Links::grant_turns(Instant now) {
  while (const auto connection = turns_.take_granted(now)) {
    resume(*links_.at(to_number(*connection)));
  }
}

void Links::resume(Link& link) {
  while (!link.held.empty()) {
    if (await_turn_for(link, link.held.front())) return;
    Message message = std::move(link.held.front());
    link.held.pop_front();
    handler_.note_input();
    if (!handle_message(link, std::move(message))) return;
  }
  count_input(link, link.reader.kept_bytes());
  if (!await_turn(link)) transport_.set_reading_paused(link.connection, false);
}

Instant Links::next_timer() const {
  return std::min({handshakes_.next(), admission_.next_timer(), dialler_.next_timer(),
                   faults_.next(), turns_notice_at_, turns_.next_look()});
}

void Links::handle_open(ConnectionId connection, bool dialled) {
  if (dialled) return send_hello(*links_.at(to_number(connection)));
  links_.emplace(to_number(connection), std::make_unique<Link>(connection, Handshake::accepted()));
  handshakes_.set(connection, handler_.link_now().steady + handshake_timeout_);
}

void Links::send_hello(Link& link) {
  if (faults_.loses_sent(link.peer())) return;
  Bytes* out = transport_.output(link.connection);
  if (out == nullptr) return;
  Hello hello = handler_.greeter().hello_for(link.peer());
  HelloPadding padding{peers_.own_version(), login_};
  padding.standing = decode_padding(hello.padding).standing;
  handler_.complete_padding(padding, link.is_client);
  hello.padding = encode_padding(padding);
  (void)encode_message({RequestId{}, std::move(hello)}, *out, kMessageBytesMax,
                       kHandshakeFrameVersion);
}

void Links::handle_bytes(ConnectionId connection, BytesView bytes) {
  const auto found = links_.find(to_number(connection));
  if (found == links_.end()) return;
  Link& link = *found->second;
  link.bytes_received += bytes.size();
  if (std::exchange(link.is_unused, false)) peers_.note_use(link.peer(), connection);
  handler_.note_input();
  ahead_.clear();  // an exception may have left messages of another connection
  link.reader.feed(bytes, handler_.has_room());
  for (;;) {
    const Result<bool> has_more = read_ahead(link);
    if (ahead_.size() > 1) handler_.expect(ahead_);
    const bool is_there = std::ranges::all_of(ahead_, [&](Message& message) {
      ++counters_.messages_received;
      if (link.held.empty() && !await_turn_for(link, message)) {
        return handle_message(link, std::move(message));
      }
      link.held.push_back(std::move(message));
      return true;
    });
    ahead_.clear();
    if (!is_there) return;
    if (!has_more) {
      ++counters_.protocol_errors;
      return refuse(link, {has_more.error(), {}});
    }
    if (!*has_more) return end_input(link);
  }
}

Result<bool> Links::read_ahead(Link& link) {
  // Until the handshake has ended, each message decides what the next one may be.
  const std::size_t count_max = link.handshake.is_ready() ? kMessagesAheadMax : 1;
  while (ahead_.size() < count_max) {
    auto next = link.reader.next();
    if (!next) return fail(next.error());
    if (!next->has_value()) return false;
    ahead_.push_back(std::move(**next));
  }
  return true;
}

void Links::end_input(Link& link) {
  std::size_t bytes = link.reader.kept_bytes();
  for (const Message& message : link.held) bytes += sizeof(Message) + message_bytes(message.body);
  count_input(link, bytes);
  for (const RequestId id : link.reader.take_refused()) {
    handler_.handle_message_skipped(link.peer(), id);
  }
  if (link.input_bytes == 0) return link.notice_at.reset();
  if (!link.is_client) {
    turns_.note_peer_input(handler_.link_now().steady, link.input_bytes);
  } else if (link.held.empty()) {
    await_turn(link);
  }
  announce_transfer(link);
}

bool Links::await_turn(Link& link, const FrameReader::Unfinished& message) {
  const Instant now = handler_.link_now().steady;
  if (!turns_.must_wait(now, link.connection, message, link.input_bytes)) return false;
  transport_.set_reading_paused(link.connection, true);
  turns_notice_at_ = std::min(turns_notice_at_, now + TransferNotice::kFirstAfter);
  return true;
}

bool Links::await_turn_for(Link& link, const Message& message) {
  const auto* write = link.is_client ? get_if<WriteRequest>(&message.body) : nullptr;
  // A larger one has had its turn while it arrived.
  if (write == nullptr || write->payload_bytes() < kLargeRequestBytes ||
      write->payload_bytes() >= kPartBytes) {
    return false;
  }
  return await_turn(link, {message.id, write->payload_bytes()});
}

bool Links::await_turn(Link& link) {
  const auto message = link.reader.unfinished();
  // It may be a probe, whose reply would not end its turn. A write gets one once it is whole.
  if (!message || (message->length != 0 && message->length < 2 * kProbePaddingBytes)) return false;
  return await_turn(link, *message);
}

void Links::announce_transfer(Link& link) {
  const Instant now = handler_.link_now().steady;
  if (!link.notice_at) link.notice_at = now + TransferNotice::kFirstAfter;
  if (now < *link.notice_at || !link.handshake.is_ready() || faults_.hides(link.peer())) return;
  link.notice_at = now + TransferNotice::kInterval;
  const NodeId peer = link.peer();
  Message notice{RequestId{}, TransferNotice{}};
  // Other output that waits says as much, and a peer that does not read must not cause more.
  if (peers_.knows(peer, notice.body) && output_bytes(peer) < kPartBytes) {
    (void)send({&peer, 1}, notice);
  }
  handler_.handle_peer_message(peer, std::move(notice));
}

void Links::report_failure(const Link& link, const std::string& remote, const std::string& reason) {
  if (link.handshake.is_ready()) return;
  const bool dialled = link.handshake.is_dialled();
  handler_.handle_handshake_failed({dialled ? link.address : remote, dialled, reason});
}

void Links::handle_filter_failed(ConnectionId connection, const std::string& address,
                                 const std::string& reason) {
  const auto found = links_.find(to_number(connection));
  if (found != links_.end()) report_failure(*found->second, address, reason);
}

bool Links::is_allowed(const Link& link, const Message& message) {
  if (!link.is_client) return true;
  const Status allowed = handler_.check_client(link.proof, message.body);
  if (allowed) return true;
  const auto deny = [&](RequestId id) {
    turns_.note_reply(handler_.link_now().steady, link.connection, id);
    output_.answer(link.connection, link.peer(), {id, ErrorReply{allowed.error()}});
  };
  // The client waits for each get of a batch under that get's own id.
  if (const auto* batch = get_if<MultiGet>(&message.body)) {
    for (const SingleGet& get : batch->gets) deny(get.id);
  } else {
    deny(message.id);
  }
  return false;
}

bool Links::handle_message(Link& link, Message&& message) {
  const auto* hello = get_if<Hello>(&message.body);
  if (faults_.loses_received(hello != nullptr ? hello->sender : link.peer())) return true;
  if (hello != nullptr) {
    // Without a claim, which could make the refused node change its identity or leave.
    if (const Status release = check_release(*hello); !release) {
      ++counters_.handshakes_refused;
      refuse(link, {release.error(), {}});
      return false;
    }
    const std::size_t missing_count = std::max(dialler_.target_count(), up_count_) - up_count_;
    auto proof = admission_.check_hello(link.connection, *hello, missing_count);
    if (!proof) {
      ++counters_.handshakes_refused;
      refuse(link, {proof.error(), {}});
      return false;
    }
    link.proof = std::move(*proof);
    if (hello->role == Role::node && !link.handshake.is_dialled()) handler_.handle_caller(*hello);
  }
  Handshake::Outcome outcome = link.handshake.handle_message(handler_.greeter(), message.body);
  switch (outcome.verdict) {
    case Handshake::Verdict::pass:
      if (is_allowed(link, message)) {
        handler_.handle_peer_message(link.peer(), std::move(message));
      }
      return true;
    case Handshake::Verdict::ready:
      if (const auto spare = spares_.find(link.peer());
          spare != spares_.end() && spare->second.connection == link.connection) {
        spare->second.hello = *hello;
        return true;
      }
      if (is_redundant(*hello)) {
        hang_up(link.connection, kReplacedReason);
        return false;
      }
      handle_ready(link, *hello);
      return true;
    case Handshake::Verdict::refuse: {
      const bool is_of_hello = hello != nullptr && !link.handshake.is_ready();
      ++(is_of_hello ? counters_.handshakes_refused : counters_.protocol_errors);
      refuse(link, std::move(outcome.refusal));
      return false;
    }
    case Handshake::Verdict::refused: {
      const std::string reason = "refused: " + printable(outcome.refusal.error.message, 1024);
      report_failure(link, transport_.remote_address(link.connection), reason);
      const bool is_dialled = link.handshake.is_dialled();
      hang_up(link.connection, reason);
      // Anyone can connect and refuse. That must not hide why this side's own dials fail.
      if (is_dialled) handler_.handle_refusal(outcome.refusal);
      return false;
    }
  }
  return false;
}

bool Links::is_redundant(const Hello& hello) const {
  return peers_.is_up(hello.sender) &&
         handler_.greeter().hello_for(hello.sender).role == Role::client;
}

void Links::handle_ready(Link& link, const Hello& hello) {
  link.reader.accept(sender_of(hello.role));
  link.is_client = hello.role == Role::client;
  if (link.is_client) {
    admission_.add_client();
    handler_.handle_client_up(link.peer(), link.proof);
  }
  peers_[link.peer()].wire_version = decode_padding(hello.padding).wire_version;
  peers_[link.peer()].is_client = hello.role == Role::client;
  handshakes_.cancel(link.connection);
  transport_.set_authenticated(link.connection, true);
  if (link.handshake.is_dialled()) {
    establish_dialled(link, hello);
  } else {
    accept_link(link);
  }
}

void Links::accept_link(Link& link) {
  send_hello(link);
  peers_[link.peer()].accepted.push_back(link.connection);
  link.is_unused = link.is_client;
  dialler_.note_accepted(handler_.link_now().steady, link.peer(), link.connection);
}

void Links::establish_dialled(Link& link, const Hello& hello) {
  dialler_.note_established(link.peer(), link.connection);
  Peer& peer = peers_[link.peer()];
  const Hello own = handler_.greeter().hello_for(link.peer());
  peer.is_distant = own.role == Role::node && datacenter_of(own.zone) != datacenter_of(hello.zone);
  if (peer.is_distant) output_.note_distant(link.connection);
  const bool was_up = std::exchange(peer.up, true);
  if (was_up) {
    handler_.handle_peer_down(link.peer());
  } else {
    ++up_count_;
  }
  handler_.handle_peer_up(hello);
}

void Links::refuse(Link& link, Refusal refusal) {
  const ConnectionId connection = link.connection;
  const std::string reason = "refused locally: " + refusal.error.message;
  report_failure(link, transport_.remote_address(connection), printable(reason, 1024));
  Bytes frame;
  bool fits =
      encode_message({RequestId{}, refusal}, frame, kMessageBytesMax, kHandshakeFrameVersion);
  // A stranger gets no more bytes than it sent, or it could aim our answers at others. Rather a
  // part of the reason than none.
  if (fits && !link.handshake.is_ready() && frame.size() > link.bytes_received) {
    const std::size_t excess = frame.size() - link.bytes_received;
    std::string& text = refusal.error.message;
    fits = excess < text.size();
    if (fits) text.resize(std::min(text.size(), kErrorTextBytesMax) - excess);
    frame.clear();
    fits =
        fits &&
        encode_message({RequestId{}, refusal}, frame, kMessageBytesMax, kHandshakeFrameVersion) &&
        frame.size() <= link.bytes_received;
  }
  Bytes* out = transport_.output(connection);
  if (fits && out != nullptr) out->append(frame);
  transport_.finish(connection);
  forget(connection, reason);
}

void Links::hang_up_all(const std::string& reason) {
  std::vector<ConnectionId> connections;
  for (const auto& [id, link] : links_) connections.push_back(link->connection);
  for (const ConnectionId connection : connections) hang_up(connection, reason);
}

std::size_t Links::hang_up_largest_clients(std::size_t bytes_max, const std::string& reason) {
  std::vector<std::pair<std::size_t, ConnectionId>> clients;
  std::size_t sum = 0;
  for (const auto& [number, link] : links_) {
    if (!link->is_client) continue;
    const std::size_t bytes = link->input_bytes + transport_.output_bytes(link->connection);
    clients.emplace_back(bytes, link->connection);
    sum += bytes;
  }
  std::sort(clients.rbegin(), clients.rend());
  std::size_t count = 0;
  for (; sum > bytes_max; ++count) {
    sum -= clients[count].first;
    hang_up(clients[count].second, reason);
  }
  return count;
}

void Links::close_revoked(const LoginChanges& logins) {
  for (const auto& [number, link] : links_) {
    if (link->is_client && logins.has_revoked(link->proof)) {
      admission_.revoke(link->connection, handler_.link_now().steady);
    }
  }
}

void Links::hang_up(ConnectionId connection, const std::string& reason) {
  transport_.close(connection);
  forget(connection, reason);
}

void Links::handle_closed(ConnectionId connection, const std::string& reason) {
  const auto found = links_.find(to_number(connection));
  if (found != links_.end() && faults_.hides(found->second->peer())) {
    found->second->ended_unheard = true;
    return;
  }
  forget(connection, reason);
}

void Links::forget(ConnectionId connection, const std::string& reason) {
  const auto found = links_.find(to_number(connection));
  if (found == links_.end()) return;
  const std::unique_ptr<Link> link = std::move(found->second);
  links_.erase(found);
  count_input(*link, 0);
  turns_.forget(connection);
  const auto is_its = [connection](const auto& each) {
    return each.second.connection == connection;
  };
  if (std::erase_if(spares_, is_its) != 0) return handshakes_.cancel(connection);
  if (link->is_client) admission_.remove_client(connection);
  handshakes_.cancel(connection);
  if (Peer* known = peers_.find(link->peer())) {
    Peer& peer = *known;
    std::erase(peer.accepted, connection);
    if (peer.in_use == connection) peer.in_use = {};
    if (link->is_client) handler_.handle_client_closed(link->peer(), !peer.accepted.empty());
    if (peer.dialled == connection) {
      dialler_.note_ended(handler_.link_now().steady, link->peer());
      faults_.forget_late(link->peer());
      const bool was_up = std::exchange(peer.up, false);
      if (was_up) --up_count_;
      if (was_up) handler_.handle_peer_down(link->peer());
    }
    dialler_.erase_if_idle(link->peer());
  }
  if (!link->handshake.is_dialled()) return;
  if (link->bytes_received == 0 && reason != kReplacedReason)
    handler_.handle_unreachable(link->address, reason);
  handler_.handle_dial_failed(link->address, reason);
}

const ClientProof* Links::proof_of(const NodeId& client) const {
  const auto link = links_.find(to_number(peers_.outgoing(client)));
  return link != links_.end() && link->second->is_client ? &link->second->proof : nullptr;
}

bool Links::send(std::span<const NodeId> to, const Message& message) {
  if (turns_.is_in_use() && to.size() == 1 && !answers_probe(message.body) &&
      proof_of(to.front()) != nullptr) {
    turns_.note_reply(handler_.link_now().steady, peers_.outgoing(to.front()), message.id);
  }
  return output_.send(handler_.link_now().steady, to, message);
}

std::size_t Links::output_bytes(const NodeId& peer) const {
  return transport_.output_bytes(peers_.outgoing(peer));
}

}  // namespace dynakv
