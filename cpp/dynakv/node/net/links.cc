#include "dynakv/node/net/links.h"

#include <algorithm>
#include <set>
#include <utility>

#include "dynakv/domain/layout/layout.h"
#include "dynakv/protocol/machine/effect_queue.h"
#include "dynakv/protocol/messages/any_message.h"
#include "dynakv/protocol/messages/client/error_reply.h"
#include "dynakv/protocol/messages/client/get_request.h"
#include "dynakv/protocol/messages/membership/health_messages.h"

namespace dynakv {
namespace {

bool answers_probe(const Body& body) {
  return holds_alternative<StatusReply>(body) || holds_alternative<ClockReading>(body);
}

}  // namespace

Links::Links(AsioReactor& reactor, const LinksOptions& options, LinksHandler& handler,
             Random random)
    : handshake_timeout_(options.handshake_timeout),
      message_bytes_max_(options.message_bytes_max),
      login_(options.login),
      handler_(handler),
      peers_(options.wire_version),
      dials_(random.stream("dials")),
      admission_(transport_, handler, options.client_count_max),
      turns_(random.stream("turns")),
      faults_(random.stream("faults")),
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

void Links::set_targets(const std::vector<Target>& targets) {
  target_count_ = targets.size();
  std::set<NodeId> wanted;
  for (const Target& target : targets) {
    wanted.insert(target.id);
    Peer& peer = peers_[target.id];
    if (peer.address == target.address) continue;
    peer.address = target.address;
    if (peer.dialled == ConnectionId{}) dials_.dial_at_once(target.id, handler_.link_now().steady);
    if (peer.up) peer.settled = true;
  }
  for (const NodeId& id : peers_.targets()) {
    if (wanted.contains(id)) continue;
    Peer& peer = peers_[id];
    peer.address.clear();
    dials_.cancel(id);
    if (peer.dialled != ConnectionId{}) hang_up(peer.dialled, "no longer a member");
    erase_if_idle(id);
  }
}

void Links::set_contacts(std::vector<std::string> addresses) {
  dials_.set_contacts(std::move(addresses), handler_.link_now().steady);
}

void Links::dial_contacts(Instant now) {
  for (const std::string& address : dials_.take_due_contacts(now)) {
    const bool is_dialled = std::any_of(links_.begin(), links_.end(), [&](const auto& entry) {
      return entry.second->handshake.is_dialled() && entry.second->address == address;
    });
    if (!is_dialled) dial({}, address);
  }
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
  spares_[peer].connection = dial(peer, peers_[peer].address);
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
  while (const auto id = dials_.take_due_peer(now)) {
    const Peer* peer = peers_.find(*id);
    if (peer == nullptr || peer->address.empty()) continue;
    if (peer->dialled == ConnectionId{}) peers_[*id].dialled = dial(*id, peer->address);
  }
  while (auto late = faults_.take_due(now)) {
    if (peers_.find(late->peer) == nullptr) continue;
    const ConnectionId connection = peers_.outgoing(late->peer);
    // It may have parts, which must not come between those of another message.
    if (const std::size_t size = late->frame.size(); size != 0) {
      transport_.append_in_parts(connection, std::make_shared<const Bytes>(std::move(late->frame)),
                                 size);
    }
  }
  dial_contacts(now);
  if (now < turns_notice_at_) return;
  turns_notice_at_ = turns_.has_waiting() ? now + TransferNotice::kInterval : Instant::far_future();
  // Their probes wait behind the request, so they would take this node for unresponsive.
  for (const ConnectionId connection : turns_.waiting()) {
    announce_transfer(*links_.at(to_number(connection)));
  }
}

void Links::grant_turns(Instant now) {
  while (const auto connection = turns_.take_granted(now)) {
    transport_.set_reading_paused(*connection, false);
  }
}

Instant Links::next_timer() const {
  return std::min({handshakes_.next(), admission_.next_timer(), dials_.next_timer(), faults_.next(),
                   turns_notice_at_, turns_.next_look()});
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
      return handle_message(link, std::move(message));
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
  count_input(link, link.reader.kept_bytes());
  for (const RequestId id : link.reader.take_refused()) {
    handler_.handle_message_skipped(link.peer(), id);
  }
  if (link.input_bytes == 0) return link.notice_at.reset();
  if (link.is_client) {
    await_turn(link);
  } else {
    turns_.note_peer_input(handler_.link_now().steady, link.input_bytes);
  }
  announce_transfer(link);
}

void Links::await_turn(Link& link) {
  const Instant now = handler_.link_now().steady;
  const auto message = link.reader.unfinished();
  if (!message || !turns_.must_wait(now, link.connection, *message, link.input_bytes)) return;
  transport_.set_reading_paused(link.connection, true);
  turns_notice_at_ = std::min(turns_notice_at_, now + TransferNotice::kFirstAfter);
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
    Bytes* out = transport_.output(link.connection);
    if (out == nullptr) return;
    (void)encode_message({id, ErrorReply{allowed.error()}}, *out, message_bytes_max_,
                         peers_.version_with(link.peer()));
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
    const std::size_t missing_count = target_count_ - std::min(target_count_, up_count_);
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
  peers_[link.peer()].is_client = link.is_client;
  if (link.is_client) {
    admission_.add_client();
    handler_.handle_client_up(link.peer(), link.proof);
  }
  peers_[link.peer()].wire_version = decode_padding(hello.padding).wire_version;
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
  dials_.dial_contacts_at_once(handler_.link_now().steady);  // it may be one of them
  Peer& peer = peers_[link.peer()];
  peer.accepted.push_back(link.connection);
  link.is_unused = link.is_client;
  if (!peer.address.empty()) call_back(link);
}

// The peer is there, so neither a backoff nor a dial to its former IP address is awaited.
void Links::call_back(const Link& link) {
  Peer& peer = peers_[link.peer()];
  if (peer.dialled != ConnectionId{}) {
    if (!peer.settled || transport_.awaited_by(peer.dialled) == nullptr) return;
    hang_up(peer.dialled, kReplacedReason);
  }
  dials_.forget_failures(link.peer());
  dials_.cancel(link.peer());
  peer.dialled = dial(link.peer(), peer.address, link.connection);
}

void Links::establish_dialled(Link& link, const Hello& hello) {
  const ConnectionId older = peers_[link.peer()].dialled;
  if (older != ConnectionId{} && older != link.connection) {
    peers_[link.peer()].dialled = link.connection;
    hang_up(older, kReplacedReason);
  }
  Peer& peer = peers_[link.peer()];
  peer.dialled = link.connection;
  peer.settled = true;
  const Hello own = handler_.greeter().hello_for(link.peer());
  peer.is_distant = own.role == Role::node && datacenter_of(own.zone) != datacenter_of(hello.zone);
  if (peer.is_distant) {
    has_distant_peers_ = true;
    transport_.limit_system_queue(link.connection, 2 * kSmallPartBytes);
  }
  dials_.forget_failures(link.peer());
  dials_.cancel(link.peer());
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
      peer.dialled = {};
      peer.settled = true;
      faults_.forget_late(link->peer());
      const bool was_up = std::exchange(peer.up, false);
      if (was_up) --up_count_;
      if (!peer.address.empty()) dials_.dial_after_pause(link->peer(), handler_.link_now().steady);
      if (was_up) handler_.handle_peer_down(link->peer());
    }
    erase_if_idle(link->peer());
  }
  if (!link->handshake.is_dialled()) return;
  if (link->bytes_received == 0 && reason != kReplacedReason)
    handler_.handle_unreachable(link->address, reason);
  handler_.handle_dial_failed(link->address, reason);
}

void Links::erase_if_idle(const NodeId& id) {
  if (peers_.erase_if_idle(id)) dials_.forget_failures(id);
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
  const bool is_distant_bulk =
      has_distant_peers_ && is_bulk(message.body) &&
      std::ranges::any_of(to, [this](const NodeId& peer) { return peers_.is_distant(peer); });
  // The usual case: straight into the connection's buffer.
  const std::size_t bytes = message_bytes(message.body);
  if (to.size() == 1 && !is_distant_bulk && bytes < kPartBytes) {
    Bytes* out = output(to.front());
    if (out == nullptr) ++counters_.sends_missed;
    return out == nullptr ||
           encode_message(message, *out, message_bytes_max_, peers_.version_with(to.front()));
  }
  // All understand the lowest.
  std::uint8_t version = peers_.own_version();
  for (const NodeId& peer : to) version = std::min(version, peers_.version_with(peer));
  frame_.clear();
  // With the headers of its parts, and its other fields.
  frame_.reserve(bytes + bytes / 1024);
  if (!encode_message(message, frame_, message_bytes_max_, version)) return false;
  std::shared_ptr<const Bytes> small_parts;
  if (is_distant_bulk) {
    small_parts = std::make_shared<const Bytes>(in_small_parts(frame_));
  }
  std::shared_ptr<const Bytes> in_parts;
  if (frame_.size() > kFrameBytesMax) {
    in_parts = std::make_shared<const Bytes>(std::exchange(frame_, {}));
  }
  for (const NodeId& peer : to) {
    if (small_parts != nullptr && peers_.is_distant(peer)) {
      send_in_parts(peer, small_parts, kFrameHeaderBytes + kSmallPartBytes);
    } else if (in_parts != nullptr) {
      send_in_parts(peer, in_parts, kPartFrameBytes);
    } else if (Bytes* out = output(peer)) {
      out->append(frame_);
    } else {
      ++counters_.sends_missed;
    }
  }
  return true;
}

void Links::send_in_parts(const NodeId& peer, const std::shared_ptr<const Bytes>& frames,
                          std::size_t part_bytes) {
  const ConnectionId connection = peers_.outgoing(peer);
  if (connection == ConnectionId{}) {
    ++counters_.sends_missed;
  } else if (Bytes* elsewhere = faults_.divert(peer, handler_.link_now().steady)) {
    elsewhere->append(*frames);
  } else {
    transport_.append_in_parts(connection, frames, part_bytes);
  }
}

Bytes* Links::output(const NodeId& peer) {
  const ConnectionId connection = peers_.outgoing(peer);
  if (connection == ConnectionId{}) return nullptr;
  if (Bytes* elsewhere = faults_.divert(peer, handler_.link_now().steady)) return elsewhere;
  return transport_.output(connection);
}

std::size_t Links::output_bytes(const NodeId& peer) const {
  return transport_.output_bytes(peers_.outgoing(peer));
}

}  // namespace dynakv
