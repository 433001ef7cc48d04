// Links on real sockets and a clock that the test moves: who is connected to whom, and when again.
#include "dynakv/node/net/links.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>
#include <asio/ip/tcp.hpp>

#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/protocol/messages/admin/status_messages.h"
#include "dynakv/protocol/messages/client/get_reply.h"
#include "dynakv/protocol/messages/client/write_request.h"
#include "dynakv/protocol/messages/membership/health_messages.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

constexpr NodeId kA{0, 1};
constexpr NodeId kB{0, 2};
constexpr NodeId kClient{0, 3};
constexpr NodeId kOtherClient{0, 4};
constexpr NodeId kStranger{0, 9};

/// One node's links, and what it hears of them.
class Side final : private LinksHandler, private Greeter {
 public:
  Side(AsioReactor& reactor, const NodeId& id, const Now& now, const LinksOptions& options)
      : id_(id), now_(now), links(reactor, options, *this, Random(id.low)) {
    address = links.transport().listen("127.0.0.1:0", false).value();
  }

  const NodeId& id() const { return id_; }
  bool sends(const NodeId& to, const Body& body) {
    Bytes* out = links.output(to);
    return out != nullptr && encode_message({RequestId{1}, body}, *out);
  }

 private:
  NodeId own_id() const override { return id_; }
  Hello hello_for(const NodeId&) const override {
    Hello hello{.sender = id_, .name = "n" + std::to_string(id_.low)};
    if (id_ == kClient || id_ == kOtherClient) hello.role = Role::client;
    return hello;
  }
  Status check_hello(const Hello& hello) const override {
    if (hello.sender != kStranger) return {};
    return fail(ErrorCode::auth, "a stranger");
  }
  bool may_stay(const Hello&) const override { return true; }
  bool believes(const NodeId&) const override { return true; }
  Refusal refusal_for(const Hello&, const Error& error) const override { return {error, {}}; }

  Now link_now() override { return now_; }
  const Greeter& greeter() const override { return *this; }
  void handle_refusal(const Refusal& refusal) override { refused = refusal.error.message; }
  void handle_peer_up(const Hello& hello) override {
    events.push_back("up " + std::string(hello.name));
  }
  void handle_peer_down(const NodeId& peer) override {
    events.push_back("down n" + std::to_string(peer.low));
  }
  void expect(std::span<const Message> messages) override { expected.push_back(messages.size()); }
  void handle_peer_message(const NodeId& from, Message&& message) override {
    if (!holds_alternative<TransferNotice>(message.body)) heard_from.push_back(from);
  }
  void handle_dial_failed(const std::string&, const std::string& reason) override {
    dial_failure = reason;
  }

  NodeId id_;
  const Now& now_;

 public:
  std::vector<std::string> events;
  std::vector<NodeId> heard_from;
  std::vector<std::size_t> expected;
  std::string refused;
  std::string dial_failure;
  std::string address;
  Links links;
};

/// A connection that never says Hello.
class Mute final : public TransportHandler {
 public:
  explicit Mute(AsioReactor& reactor) : transport(reactor, {}, *this) {}
  void handle_open(ConnectionId, bool) override { is_open = true; }
  void handle_bytes(ConnectionId, BytesView) override {}
  void handle_closed(ConnectionId, const std::string&) override { is_closed = true; }

  bool is_open = false;
  bool is_closed = false;
  AsioTransport transport;
};

using Events = std::vector<std::string>;

class LinksTest : public ::testing::Test, private ReactorHandler {
 protected:
  void handle_wake() override {}

  std::unique_ptr<Side> side(const NodeId& id, const LinksOptions& options = {}) {
    auto made = std::make_unique<Side>(reactor_, id, now_, options);
    sides_.push_back(made.get());
    return made;
  }
  void end(std::unique_ptr<Side>& side) {
    std::erase(sides_, side.get());
    side.reset();
  }
  void passes(Duration time) { now_.steady = now_.steady + time; }
  /// Returns the side that has dialled.
  std::unique_ptr<Side> connect(const NodeId& id, const Side& to) {
    auto made = side(id);
    made->links.set_targets({{to.id(), to.address}});
    EXPECT_TRUE(turns_until([&] { return made->links.is_up(to.id()); }));
    return made;
  }
  /// Turns, in which the clock of the links stands still, until it holds.
  template <typename Predicate>
  bool turns_until(Predicate holds) {
    const Instant limit = system_now().steady + kTestTimeout;
    while (!holds()) {
      const Instant real = system_now().steady;
      if (real >= limit) return false;
      for (Side* each : sides_) {
        each->links.run_timers(now_.steady);
        each->links.transport().flush();
      }
      reactor_.set_alarm(real + milliseconds(20), real);
      reactor_.run_turn();
    }
    return true;
  }

  Now now_{Instant{1'000'000'000}, WallTime{1'700'000'000'000}};
  AsioReactor reactor_{{}, *this};
  std::vector<Side*> sides_;
};

TEST_F(LinksTest, APeerThatCallsFromANewAddressIsReachedWhileItsNameHasTheOldOne) {
  const auto a = side(kA);
  const auto b = side(kB);
  const std::string port = b->address.substr(b->address.rfind(':') + 1);
  // Only a lookup turns this name into 127.0.0.2.
  a->links.set_targets({{kB, "127.2:" + port}});
  ASSERT_TRUE(turns_until([&] { return !a->dial_failure.empty(); }));

  // A full backlog drops further attempts, as a machine without power does.
  asio::io_context io;
  const asio::ip::tcp::endpoint former{asio::ip::make_address("127.0.0.2"),
                                       static_cast<std::uint16_t>(std::stoi(port))};
  asio::ip::tcp::acceptor silent(io, former);
  silent.listen(0);
  asio::ip::tcp::socket filler(io);
  filler.connect(former);
  passes(kRedialPauseMax * 2);
  a->links.run_timers(now_.steady);

  b->links.set_targets({{kA, a->address}});
  EXPECT_TRUE(turns_until([&] { return a->links.is_up(kB); }));
}

TEST_F(LinksTest, ATargetIsDialledAndMessagesPassOnceBothHaveSaidHello) {
  const auto a = side(kA);
  const auto b = side(kB);
  EXPECT_FALSE(a->sends(kB, StatusRequest{}));
  a->links.set_targets({{kB, b->address}});
  EXPECT_FALSE(a->links.peers().targets_are_settled());
  ASSERT_TRUE(turns_until([&] { return a->links.is_up(kB); }));
  EXPECT_TRUE(a->links.peers().targets_are_settled());
  EXPECT_EQ(a->events, Events{"up n2"});
  // B was dialled: the link is no reason to call A up, but good for a reply.
  EXPECT_TRUE(b->events.empty());
  EXPECT_TRUE(a->sends(kB, StatusRequest{}));
  EXPECT_TRUE(b->sends(kA, StatusRequest{}));
  EXPECT_TRUE(turns_until([&] { return !b->heard_from.empty() && !a->heard_from.empty(); }));
  EXPECT_EQ(b->heard_from, std::vector<NodeId>{kA});
}

// I26: anybody can say the id of another. A node that came back after a loss of power says it too,
// while its old link still looks alive.
TEST_F(LinksTest, MessagesThatComeTogetherAreAnnouncedAndThoseBeforeGarbageCount) {
  const auto a = side(kA);
  const auto b = side(kB);
  a->links.set_targets({{kB, b->address}});
  ASSERT_TRUE(turns_until([&] { return a->links.is_up(kB); }));
  for (std::size_t i = 0; i < kMessagesAheadMax + 3; ++i) a->sends(kB, StatusRequest{});
  a->links.output(kB)->append(kFrameHeaderBytes, 'x');
  ASSERT_TRUE(turns_until([&] { return b->links.counters().protocol_errors == 1; }));
  EXPECT_EQ(b->heard_from.size(), kMessagesAheadMax + 3);
  EXPECT_EQ(b->expected, (std::vector<std::size_t>{kMessagesAheadMax, 3}));
}

TEST_F(LinksTest, WhoSaysAnIdAgainEndsNoLinkAndIsAnsweredWhereNobodyWasDialled) {
  const auto a = side(kA);
  const auto b = side(kB);
  b->links.set_targets({{kA, a->address}});
  ASSERT_TRUE(turns_until([&] { return b->links.is_up(kA); }));
  auto again = side(kB);
  again->links.set_targets({{kA, a->address}});
  ASSERT_TRUE(turns_until([&] { return again->links.is_up(kA); }));
  ASSERT_TRUE(a->sends(kB, StatusRequest{}));
  ASSERT_TRUE(turns_until([&] { return !again->heard_from.empty(); }));
  EXPECT_TRUE(b->heard_from.empty());
  EXPECT_EQ(b->events, Events{"up n1"});
  ASSERT_TRUE(b->sends(kA, StatusRequest{}));
  ASSERT_TRUE(turns_until([&] { return !a->heard_from.empty(); }));

  // The older link is the only one again when the newer has ended.
  end(again);
  ASSERT_TRUE(turns_until([&] {
    EXPECT_TRUE(a->sends(kB, StatusRequest{}));
    return !b->heard_from.empty();
  }));
}

TEST_F(LinksTest, WhoSaysTheIdOfADialledNodeTakesNothingFromIt) {  // I26
  const auto a = side(kA);
  const auto b = side(kB);
  a->links.set_targets({{kB, b->address}});
  ASSERT_TRUE(turns_until([&] { return a->links.is_up(kB); }));
  const auto impostor = side(kB);
  impostor->links.set_targets({{kA, a->address}});
  ASSERT_TRUE(turns_until([&] { return impostor->links.is_up(kA); }));
  ASSERT_TRUE(a->sends(kB, StatusRequest{}));
  ASSERT_TRUE(turns_until([&] { return !b->heard_from.empty(); }));
  EXPECT_TRUE(impostor->heard_from.empty());
  EXPECT_EQ(a->events, Events{"up n2"});
}

TEST_F(LinksTest, UpAndDownAlternateAndALostPeerIsDialledAfterAPause) {
  const auto a = side(kA);
  auto b = side(kB);
  const std::string address = b->address;
  a->links.set_targets({{kB, address}});
  ASSERT_TRUE(turns_until([&] { return a->links.is_up(kB); }));
  const std::uint64_t dials = a->links.counters().dials;
  end(b);
  ASSERT_TRUE(turns_until([&] { return !a->links.is_up(kB); }));
  EXPECT_EQ(a->events, (Events{"up n2", "down n2"}));

  // Not before the pause, however many turns pass.
  EXPECT_GT(a->links.next_timer(), now_.steady);
  EXPECT_LE(a->links.next_timer(), now_.steady + kRedialPauseFirst * 2);
  a->links.run_timers(now_.steady + kRedialPauseFirst - milliseconds(1));
  EXPECT_EQ(a->links.counters().dials, dials);
  passes(kRedialPauseFirst * 2);
  ASSERT_TRUE(turns_until([&] { return a->links.counters().dials > dials; }));
}

TEST_F(LinksTest, B49WhoIsRefusedHearsWhyAndIsNotUp) {
  const auto a = side(kA);
  const auto stranger = side(kStranger);
  stranger->links.set_targets({{kA, a->address}});
  ASSERT_TRUE(turns_until([&] { return !stranger->refused.empty(); }));
  EXPECT_EQ(stranger->refused, "a stranger");
  EXPECT_TRUE(stranger->events.empty());
  EXPECT_FALSE(a->sends(kStranger, StatusRequest{}));
  EXPECT_EQ(a->links.counters().handshakes_refused, 1u);
}

TEST_F(LinksTest, AnotherNodeAtTheAddressIsNotTaken) {
  const auto a = side(kA);
  const auto b = side(kB);
  a->links.set_targets({{NodeId{0, 7}, b->address}});
  ASSERT_TRUE(turns_until([&] { return !a->dial_failure.empty(); }));
  EXPECT_TRUE(a->events.empty());
  EXPECT_TRUE(a->links.peers().targets_are_settled());
}

TEST_F(LinksTest, I26WhoSaysNoHelloIsHungUpAfterTheTimeout) {
  const auto a = side(kA);
  Mute mute(reactor_);
  mute.transport.dial(a->address);
  // Opened on both sides: A has a timer then.
  ASSERT_TRUE(
      turns_until([&] { return mute.is_open && a->links.next_timer() < Instant::far_future(); }));
  passes(seconds(5) - milliseconds(1));
  a->links.run_timers(now_.steady);
  EXPECT_EQ(a->links.counters().handshakes_timed_out, 0u);
  passes(milliseconds(1));
  ASSERT_TRUE(turns_until([&] { return mute.is_closed; }));
  EXPECT_EQ(a->links.counters().handshakes_timed_out, 1u);
}

TEST_F(LinksTest, AContactThatBecomesATargetKeepsItsLink) {
  const auto a = side(kA);
  const auto b = side(kB);
  a->links.set_contacts({b->address});
  ASSERT_TRUE(turns_until([&] { return a->links.is_up(kB); }));
  a->links.set_targets({{kB, b->address}});
  a->links.set_contacts({});
  ASSERT_TRUE(a->sends(kB, StatusRequest{}));
  ASSERT_TRUE(turns_until([&] { return !b->heard_from.empty(); }));
  EXPECT_EQ(a->events, Events{"up n2"});
  EXPECT_EQ(a->links.counters().dials, 1u);
}

/// A client has two connections to a node if it dials it both as a contact and as a member, or if
/// it reconnects before the node has noticed the end of the first.
class SecondLinkTest : public LinksTest {
 protected:
  std::unique_ptr<Side> client_of(const Side& node) { return connect(kClient, node); }
  void request(Side& client, Side& node) {
    node.heard_from.clear();
    EXPECT_TRUE(client.sends(node.id(), StatusRequest{}));
    EXPECT_TRUE(turns_until([&] { return !node.heard_from.empty(); }));
  }
  /// Returns the side that receives it.
  const Side* reply(Side& node) {
    for (Side* each : sides_) each->heard_from.clear();
    EXPECT_TRUE(node.sends(kClient, StatusReply{}));
    const Side* receiver = nullptr;
    EXPECT_TRUE(turns_until([&] {
      for (const Side* each : sides_) {
        if (!each->heard_from.empty()) receiver = each;
      }
      return receiver != nullptr;
    }));
    return receiver;
  }
  /// Returns when one of the two connections has ended.
  void dial_by_name(Side& client, const Side& node) {
    client.links.set_contacts({"localhost" + node.address.substr(node.address.rfind(':'))});
    EXPECT_TRUE(turns_until([&] { return !client.dial_failure.empty(); }));
    EXPECT_EQ(client.dial_failure, kReplacedReason);
  }
};

TEST_F(SecondLinkTest, AConnectionThatTheClientNeverUsesTakesNoReply) {
  const auto node = side(kA);
  const auto used = client_of(*node);
  const auto before_the_request = client_of(*node);
  request(*used, *node);
  EXPECT_EQ(reply(*node), used.get());
  const auto after_the_request = client_of(*node);
  EXPECT_EQ(reply(*node), used.get());
}

TEST_F(SecondLinkTest, RepliesFollowAClientThatReconnectsDespiteItsLateRequests) {
  const auto node = side(kA);
  const auto abandoned = client_of(*node);
  const auto unread = client_of(*node);
  const auto current = client_of(*node);
  request(*abandoned, *node);
  request(*current, *node);
  EXPECT_EQ(reply(*node), current.get());
  request(*abandoned, *node);
  request(*unread, *node);
  EXPECT_EQ(reply(*node), current.get());
}

TEST_F(SecondLinkTest, AClientKeepsTheConnectionThatCarriesItsRequests) {
  const auto node = side(kA);
  const auto client = client_of(*node);
  request(*client, *node);
  dial_by_name(*client, *node);
  EXPECT_EQ(client->events, Events{"up n1"});
  EXPECT_EQ(reply(*node), client.get());
}

class ReleasesTest : public LinksTest {
 protected:
  static constexpr std::uint8_t kTooOld = kWireVersionOldest - 1;

  /// Why the side that dials gets no link; empty if it gets one.
  std::string refusal(const NodeId& caller_id, std::uint8_t caller_version,
                      std::uint8_t node_version) {
    auto node = side(kA, {.wire_version = node_version});
    auto caller = side(caller_id, {.wire_version = caller_version});
    caller->links.set_targets({{kA, node->address}});
    EXPECT_TRUE(
        turns_until([&] { return caller->links.is_up(kA) || !caller->dial_failure.empty(); }));
    const std::string reason = caller->dial_failure;
    end(caller);
    end(node);
    return reason;
  }
};

TEST_F(ReleasesTest, ThePreviousReleaseIsAcceptedOnEitherSide) {
  for (const NodeId& caller : {kB, kClient}) {
    EXPECT_EQ(refusal(caller, kWireVersionOldest, kWireVersion), "");
    EXPECT_EQ(refusal(caller, kWireVersion, kWireVersionOldest), "");
  }
}

TEST_F(ReleasesTest, AnOlderClientIsToldToUpgrade) {
  EXPECT_EQ(refusal(kClient, kTooOld, kWireVersion),
            "refused: the client's release is too old: the node needs 0.5.0 or later; upgrade the "
            "client");
}

TEST_F(ReleasesTest, AnOlderNodeIsNamedWithTheRemedyWhoeverDials) {
  const std::string remedy =
      " is too old: its peer needs 0.5.0 or later; upgrade the nodes through 0.5.0, or stop "
      "everything and upgrade";
  EXPECT_EQ(refusal(kB, kTooOld, kWireVersion), "refused: the release of node 'n2'" + remedy);
  for (const NodeId& caller : {kB, kClient}) {
    EXPECT_EQ(refusal(caller, kWireVersion, kTooOld),
              "refused locally: the release of node 'n1'" + remedy);
  }
}

TEST_F(LinksTest, WhoIsNoTargetAnyMoreIsHungUp) {
  const auto a = side(kA);
  const auto b = side(kB);
  a->links.set_targets({{kB, b->address}});
  ASSERT_TRUE(turns_until([&] { return a->links.is_up(kB); }));
  a->links.set_targets({});
  EXPECT_EQ(a->events, (Events{"up n2", "down n2"}));
  EXPECT_EQ(a->links.up_count(), 0u);
}

/// A peer has sent a huge value. A client has sent one too, and its second waits for a turn.
class HugeUploadLinksTest : public LinksTest {
 protected:
  static constexpr Duration kTook = milliseconds(200);

  void SetUp() override {
    receive_from_peer();
    send(*writer_, kA, 1, huge_);
    send(*writer_, kA, 2, huge_);
    ASSERT_TRUE(turns_until([&] { return node_->links.uploads_delayed() == 1; }));
    passes(kTook);
  }
  static void send(Side& from, const NodeId& to, std::uint64_t id, const Body& body) {
    EXPECT_TRUE(from.links.send({&to, 1}, {RequestId{id}, body}));
  }
  void receive_from_peer() {
    node_->heard_from.clear();
    send(*peer_, kA, 1, huge_);
    EXPECT_TRUE(turns_until([&] { return !node_->heard_from.empty(); }));
  }
  bool is_paused() {
    node_->links.run_timers(now_.steady);
    node_->links.grant_turns(now_.steady);
    return node_->links.next_timer() <= now_.steady + UploadTurns::kSpareLease / 4;
  }

  const WriteRequest huge_{.value = Bytes(8U << 20, 'x')};
  std::unique_ptr<Side> node_ = side(kA);
  std::unique_ptr<Side> peer_ = connect(kB, *node_);
  std::unique_ptr<Side> writer_ = connect(kClient, *node_);
  std::unique_ptr<Side> other_ = connect(kOtherClient, *node_);
};

TEST_F(HugeUploadLinksTest, ItPausesAfterTheNodesOwnValueAndAfterAPeers) {
  send(*node_, kOtherClient, 1, GetReply{});
  send(*node_, kClient, 1, GetReply{});
  EXPECT_TRUE(is_paused());

  passes(kTook);
  receive_from_peer();
  EXPECT_TRUE(is_paused());

  passes(kTook);
  EXPECT_FALSE(is_paused());
  EXPECT_TRUE(turns_until([&] { return node_->heard_from.back() == kClient; }));
}

TEST_F(HugeUploadLinksTest, WritesThatHaveArrivedWholeWaitForTurnsAndKeepTheirOrder) {
  node_->heard_from.clear();
  send(*other_, kA, 1, WriteRequest{.value = Bytes(kLargeRequestBytes, 'x')});
  send(*other_, kA, 2, WriteRequest{.value = "small"});
  ASSERT_TRUE(turns_until([&] { return node_->links.uploads_delayed() == 2; }));
  EXPECT_TRUE(node_->heard_from.empty());
  node_->links.grant_turns(now_.steady);
  EXPECT_EQ(node_->heard_from, (std::vector{kOtherClient, kOtherClient}));
}

TEST_F(HugeUploadLinksTest, ItDoesNotPauseForAClientThatOnlyProbes) {
  send(*node_, kOtherClient, 1, StatusReply{});
  send(*node_, kOtherClient, 2, HealthReport{});
  send(*node_, kClient, 1, GetReply{});
  EXPECT_FALSE(is_paused());
}

}  // namespace
}  // namespace dynakv
