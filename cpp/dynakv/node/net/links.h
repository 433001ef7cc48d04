// Links: the connections of one node or client as links to named peers: who is at the other end,
// how far its handshake is, and what passes. Dialler decides when to dial, and LinkOutput sends.
//
// Between two nodes each dials the other: a node sends everything on the connection that it dialled
// and reads the accepted one. A client's single connection goes both ways. An accepted link is used
// for sending too while there is no dialled one, so that a reply is not lost to a dial's backoff.
//
// A client may dial a node twice, as a contact and as a member. It keeps the link that is ready
// first and closes the other unused, so a node replies on the newest link that the client has used.
//
// Invariant 1: no message passes before both Hellos were accepted; until then a frame has at most
// 16 KiB, a link lives at most the handshake timeout, and no answer is longer than what was
// received (I26). Invariant 2: for each peer at most one dialled link exists; between nodes the
// newer replaces the older. Invariant 3: who dials this side and says an id ends no link of that
// id, and takes no message from one that this side dialled: anybody can say an id. What is dead
// ends by itself. Invariant 4: handle_peer_up and handle_peer_down alternate for each peer.
// Invariant 5: with TLS, who says Hello as a node has a certificate for servers with that node's
// name in it.
//
// Threads: one.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/wire/wire_codec.h"
#include "dynakv/base/random.h"
#include "dynakv/base/timer_queue.h"
#include "dynakv/node/net/dialler.h"
#include "dynakv/node/net/link_admission.h"
#include "dynakv/node/net/link_output.h"
#include "dynakv/node/net/peer_table.h"
#include "dynakv/node/net/upload_turns.h"
#include "dynakv/node/support/link_faults.h"
#include "dynakv/protocol/messages/membership/handshake.h"
#include "dynakv/protocol/messages/membership/hello_padding.h"
#include "dynakv/protocol/messages/rights.h"

namespace dynakv {

struct LinksOptions {
  TransportOptions transport;
  /// From the connection's start to the accepted Hello; a stranger holds a place no longer (I26).
  Duration handshake_timeout = seconds(5);
  /// Largest message that the other sides take.
  std::size_t message_bytes_max = kMessageBytesMax;
  /// kWireVersionOldest: this side speaks as the previous release does.
  std::uint8_t wire_version = kWireVersion;
  /// Of a client: what it says to the nodes. REQUIRES: filters that encrypt.
  Login login;
  /// Zero: as many as the limit on open files allows.
  std::size_t client_count_max = 0;
};

/// Messages that are decoded before the first of them is handled. RocksDB looks up so many
/// together.
inline constexpr std::size_t kMessagesAheadMax = 32;

class LinksHandler : public LoginHandler {
 public:
  virtual Now link_now() = 0;
  /// Who this side is, for the handshakes of its connections.
  virtual const Greeter& greeter() const = 0;
  /// Adds what only nodes say to the padding of a Hello.
  virtual void complete_padding(HelloPadding&, bool /*is_for_client*/) const {}
  /// A node has dialled this side and said Hello, which may still be refused. Behind TLS it has
  /// proven its name.
  virtual void handle_caller(const Hello&) {}
  /// The other side will not talk to this one. The handler may hang up everything.
  virtual void handle_refusal(const Refusal& refusal) = 0;
  /// The dialled link to a node works in both directions, or has ended.
  virtual void handle_peer_up(const Hello& hello) = 0;
  virtual void handle_peer_down(const NodeId& peer) = 0;
  /// A client's link is ready.
  virtual void handle_client_up(const NodeId&, const ClientProof&) {}
  /// A client's link has ended. `is_connected`: the client has another one.
  virtual void handle_client_closed(const NodeId&, bool /*is_connected*/) {}
  /// These have come together, and are about to be handled.
  virtual void expect(std::span<const Message>) {}
  /// Bytes were read from a socket. From here on link_now() must not be earlier than that read,
  /// even if the process was paused in mid-turn: deadlines are judged by it.
  virtual void note_input() {}
  virtual void handle_peer_message(const NodeId& from, Message&& message) = 0;
  /// Whether the client who has shown this may send this. It is told the error.
  virtual Status check_client(const ClientProof&, const Body&) { return {}; }
  /// Whether more may be kept of what clients send.
  virtual bool has_room() { return true; }
  /// A client's message was not kept, because there was no room.
  virtual void handle_message_skipped(const NodeId&, RequestId) {}
  /// A dial has ended before the other side sent anything; handle_dial_failed() follows.
  virtual void handle_unreachable(const std::string& /*address*/, const std::string& /*reason*/) {}
  /// A dial failed, was refused, or its link ended.
  virtual void handle_dial_failed(const std::string& address, const std::string& reason) = 0;
};

struct LinkCounters {
  std::uint64_t dials = 0;
  std::uint64_t handshakes_refused = 0;
  std::uint64_t handshakes_timed_out = 0;
  std::uint64_t protocol_errors = 0;
  std::uint64_t messages_received = 0;
};

class Links final : private TransportHandler, private DialledLinks {
 public:
  using Target = Dialler::Target;

  Links(AsioReactor& reactor, const LinksOptions& options, LinksHandler& handler, Random random);

  AsioTransport& transport() { return transport_; }
  const AsioTransport& transport() const { return transport_; }
  const PeerTable& peers() const { return peers_; }
  const LinkCounters& counters() const { return counters_; }
  std::uint64_t sends_missed() const { return output_.missed_count(); }
  std::uint64_t lost_to_faults() const { return faults_.lost_count(); }

  /// All connections are encrypted from now on, and each node proves its name. REQUIRES: none is
  /// open yet, and the filters outlive the links.
  void set_filters(StreamFilters& filters);

  /// The peers to keep a dialled link to; others are hung up.
  void set_targets(const std::vector<Target>& targets) {
    dialler_.set_targets(handler_.link_now().steady, targets);
  }
  /// Addresses to keep dialling, whoever answers there. Once the caller knows who does, that node
  /// becomes a target, and its link stays.
  void set_contacts(std::vector<std::string> addresses) {
    dialler_.set_contacts(handler_.link_now().steady, std::move(addresses));
  }

  /// Dials a peer that is up once more. The new link stays unused, as the peer's *spare*.
  void dial_spare(const NodeId& peer);
  bool has_spare(const NodeId& peer) const { return spares_.contains(peer); }
  bool has_ready_spare(const NodeId& peer) const;
  /// Closes the peer's spare, if it has one; with `replaces`, a ready one takes the link's place.
  void end_spare(const NodeId& peer, bool replaces);

  /// Ends every connection; targets and contacts are dialled again.
  void hang_up_all(const std::string& reason);

  /// What befalls messages between this node and others from now on.
  void set_faults(const std::vector<LinkFault>& faults);

  /// See LinkOutput::send().
  bool send(std::span<const NodeId> to, const Message& message);
  /// Of the connection that carries messages to this client; null if there is none.
  const ClientProof* proof_of(const NodeId& client) const;
  /// The remote address of that connection; empty if there is none.
  std::string address_of(const NodeId& client) const {
    return transport_.remote_address(peers_.outgoing(client));
  }
  /// See LinkOutput::buffer_of().
  Bytes* output(const NodeId& peer) { return output_.buffer_of(handler_.link_now().steady, peer); }
  /// Bytes that wait to be sent to this peer.
  std::size_t output_bytes(const NodeId& peer) const;
  /// Bytes that all connections hold: unfinished messages, and what waits to be sent.
  std::size_t held_bytes() const { return input_bytes_ + transport_.output_bytes(); }
  /// Ends the connections of those clients that hold the most of them, until the others hold no
  /// more than this together. Returns how many there were.
  std::size_t hang_up_largest_clients(std::size_t bytes_max, const std::string& reason);
  /// Closes the connections of the clients whose login the last change has revoked, after
  /// kRevokedLoginLinger.
  void close_revoked(const LoginChanges& logins);
  bool is_up(const NodeId& peer) const { return peers_.is_up(peer); }
  std::size_t up_count() const { return up_count_; }

  /// Goes on to read the large requests whose turn has come.
  void grant_turns(Instant now);
  void note_spare_time(Duration time) { turns_.note_spare_time(time); }
  /// Large requests that have waited for their turn.
  std::uint64_t uploads_delayed() const { return turns_.delayed_count(); }
  /// Ends handshakes that are too old and dials again what is due.
  void run_timers(Instant now);
  Instant next_timer() const;

 private:
  struct Link {
    Link(ConnectionId at, Handshake shake) : connection(at), handshake(std::move(shake)) {}

    const NodeId& peer() const { return handshake.peer(); }

    ConnectionId connection;
    Handshake handshake;
    /// Its end was not noticed, because nothing is heard of the peer.
    bool ended_unheard = false;
    /// Of a dialled one.
    std::string address;
    std::size_t bytes_received = 0;
    FrameReader reader;
    bool is_client = false;
    /// A client's, which has carried only the Hellos so far.
    bool is_unused = false;
    /// Of a client behind TLS.
    ClientProof proof;
    /// Its part of all unfinished messages.
    std::size_t input_bytes = 0;
    /// Messages that have arrived whole. The first one waits for its turn.
    std::list<Message> held;
    /// While its reads keep ending inside a message: when the next TransferNotice is due.
    std::optional<Instant> notice_at;
  };
  struct Spare {
    ConnectionId connection{};
    /// Once it is ready.
    std::optional<Hello> hello;
  };
  using Peer = PeerTable::Peer;

  void handle_open(ConnectionId connection, bool dialled) override;
  void handle_bytes(ConnectionId connection, BytesView bytes) override;
  void handle_closed(ConnectionId connection, const std::string& reason) override;
  void handle_filter_failed(ConnectionId connection, const std::string& address,
                            const std::string& reason) override;
  void handle_resource_shortage(const std::string& reason) override {
    handler_.handle_resource_shortage(reason);
  }

  /// Decodes the next few messages into `ahead_`. False when more bytes are needed. Errors: as for
  /// FrameReader::next(); the messages before it are good.
  Result<bool> read_ahead(Link& link);
  /// Its input was read to the end.
  void end_input(Link& link);
  void announce_transfer(Link& link);
  /// Each returns whether the connection is left unread until it has a turn: for this message, for
  /// one that has arrived, or for the one that is arriving.
  bool await_turn(Link& link, const FrameReader::Unfinished& message);
  bool await_turn_for(Link& link, const Message& message);
  bool await_turn(Link& link);
  /// Handles the held messages, as far as they have turns, and reads on behind the last one.
  void resume(Link& link);
  void count_input(Link& link, std::size_t bytes) {
    input_bytes_ += bytes - std::exchange(link.input_bytes, bytes);
  }
  ConnectionId dial(const NodeId& id, const std::string& address, ConnectionId caller) override;
  bool has_dialled(const std::string& address) const override;
  void send_hello(Link& link);
  /// Tells the handler, unless the link's handshake had succeeded.
  void report_failure(const Link& link, const std::string& remote, const std::string& reason);
  /// False: the client may not send this, and was told so.
  bool is_allowed(const Link& link, const Message& message);
  /// False when the link is gone.
  bool handle_message(Link& link, Message&& message);
  /// Whether this side is a client that already has a link to the sender, and can keep that.
  bool is_redundant(const Hello& hello) const;
  void handle_ready(Link& link, const Hello& hello);
  void accept_link(Link& link);
  void establish_dialled(Link& link, const Hello& hello);
  void refuse(Link& link, Refusal refusal);
  /// Forgets the link and tells who needs to know.
  void forget(ConnectionId connection, const std::string& reason);
  void hang_up(ConnectionId connection, const std::string& reason) override;

  const Duration handshake_timeout_;
  const Login login_;
  LinksHandler& handler_;
  std::unordered_map<std::uint64_t, std::unique_ptr<Link>> links_;
  PeerTable peers_;
  std::size_t up_count_ = 0;
  TimerQueue<ConnectionId> handshakes_;
  Dialler dialler_;
  LinkAdmission admission_;
  UploadTurns turns_;
  /// When the clients that wait for a turn are next told so.
  Instant turns_notice_at_ = Instant::far_future();
  std::map<NodeId, Spare> spares_;
  LinkCounters counters_;
  std::size_t input_bytes_ = 0;
  LinkFaults faults_;
  /// Decoded, and not yet handled.
  std::vector<Message> ahead_;
  LinkOutput output_;
  /// Last: its end may not call into what is gone already.
  AsioTransport transport_;
};

}  // namespace dynakv
