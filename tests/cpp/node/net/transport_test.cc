// Several doors on one reactor: each has listeners, connections and a handler of its own.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include "dynakv/adapters/asio/asio_transport.h"
#include "dynakv/adapters/system/system_clock.h"
#include "tests/cpp/support/wait.h"

namespace dynakv {
namespace {

class Door final : public TransportHandler {
 public:
  explicit Door(AsioReactor& reactor, TransportOptions options = {})
      : transport(reactor, options, *this) {}

  void handle_open(ConnectionId connection, bool dialled) override {
    (dialled ? dialled_open : accepted_open) += 1;
    last = connection;
  }
  void handle_bytes(ConnectionId, BytesView bytes) override {
    if (bytes == "throw") throw std::length_error("too long");
    received += bytes;
  }
  void handle_closed(ConnectionId, const std::string& reason) override { closed = reason; }

  int dialled_open = 0;
  int accepted_open = 0;
  ConnectionId last{};
  std::string received;
  std::string closed;
  AsioTransport transport;
};

class TransportTest : public ::testing::Test, private ReactorHandler {
 protected:
  void handle_wake() override { ++wakes_; }
  bool takes_more() override { return takes_more_; }
  void handle_connection_exception(const std::string&, const std::string& what) override {
    exceptions_.push_back(what);
  }

  /// Turns until it holds; the alarm ends a turn in which nothing happens.
  template <typename Predicate>
  bool turns_until(Predicate holds) {
    const Instant end = system_now().steady + kTestTimeout;
    while (!holds()) {
      const Instant now = system_now().steady;
      if (now >= end) return false;
      reactor_.set_alarm(now + milliseconds(50), now);
      reactor_.run_turn();
      for (Door* door : doors_) door->transport.flush();
    }
    return true;
  }

  int wakes_ = 0;
  std::vector<std::string> exceptions_;
  bool takes_more_ = true;
  AsioReactor reactor_{{}, *this};
  std::vector<Door*> doors_;
};

TEST_F(TransportTest, TwoDoorsOnOneReactorKeepTheirConnectionsApart) {
  Door first(reactor_);
  Door second(reactor_);
  Door caller(reactor_);
  doors_ = {&first, &second, &caller};
  const std::string first_address = first.transport.listen("127.0.0.1:0", false).value();
  const std::string second_address = second.transport.listen("127.0.0.1:0", false).value();
  ASSERT_NE(first_address, second_address);

  const ConnectionId to_first = caller.transport.dial(first_address);
  const ConnectionId to_second = caller.transport.dial(second_address);
  ASSERT_TRUE(turns_until([&] {
    return caller.dialled_open == 2 && first.accepted_open == 1 && second.accepted_open == 1;
  }));
  caller.transport.output(to_first)->append("for the first");
  caller.transport.output(to_second)->append("for the second");
  ASSERT_TRUE(turns_until([&] { return !first.received.empty() && !second.received.empty(); }));
  EXPECT_EQ(first.received, "for the first");
  EXPECT_EQ(second.received, "for the second");
}

TEST_F(TransportTest, AnExceptionClosesOnlyItsConnection) {
  Door door(reactor_);
  Door caller(reactor_);
  doors_ = {&door, &caller};
  const std::string address = door.transport.listen("127.0.0.1:0", false).value();
  const ConnectionId failing = caller.transport.dial(address);
  const ConnectionId other = caller.transport.dial(address);
  ASSERT_TRUE(turns_until([&] { return caller.dialled_open == 2 && door.accepted_open == 2; }));
  caller.transport.output(failing)->append("throw");
  ASSERT_TRUE(turns_until([&] { return caller.transport.connection_count() == 1; }));
  EXPECT_EQ(door.closed, "internal error: too long");
  EXPECT_EQ(exceptions_, std::vector<std::string>{"too long"});
  caller.transport.output(other)->append("more");
  EXPECT_TRUE(turns_until([&] { return door.received == "more"; }));
}

TEST_F(TransportTest, AtTheLimitOnlyAnUnauthenticatedConnectionIsDisplaced) {
  Door door(reactor_, {.connection_count_max = 2});
  Door caller(reactor_);
  doors_ = {&door, &caller};
  const std::string address = door.transport.listen("127.0.0.1:0", false).value();
  caller.transport.dial(address);
  ASSERT_TRUE(turns_until([&] { return door.accepted_open == 1; }));
  const ConnectionId known = door.last;
  door.transport.set_authenticated(known, true);
  caller.transport.dial(address);
  ASSERT_TRUE(turns_until([&] { return door.accepted_open == 2; }));
  const ConnectionId idle = door.last;
  ASSERT_TRUE(turns_until([&] {
    if (door.accepted_open == 2 && caller.transport.connection_count() == 2) {
      caller.transport.dial(address);
    }
    return door.accepted_open == 3;
  }));
  EXPECT_NE(door.transport.output(known), nullptr);
  EXPECT_EQ(door.transport.output(idle), nullptr);
}

TEST_F(TransportTest, ATurnTakesAsMuchAsItsHandlerWants) {
  Door door(reactor_);
  Door caller(reactor_);
  doors_ = {&door, &caller};
  const std::string address = door.transport.listen("127.0.0.1:0", false).value();
  const ConnectionId one = caller.transport.dial(address);
  const ConnectionId other = caller.transport.dial(address);
  ASSERT_TRUE(turns_until([&] { return caller.dialled_open == 2 && door.accepted_open == 2; }));
  for (const ConnectionId connection : {one, other}) {
    caller.transport.output(connection)->append("x");
  }
  caller.transport.flush();
  takes_more_ = false;
  reactor_.run_turn();
  EXPECT_LE(door.received.size(), 1u);
  EXPECT_TRUE(turns_until([&] { return door.received == "xx"; }));
}

TEST_F(TransportTest, AConnectionGivesMemoryBackAfterABurstI23) {
  constexpr std::size_t kBurstBytes = 8u << 20;
  Door door(reactor_);
  Door caller(reactor_);
  doors_ = {&door, &caller};
  const ConnectionId connection =
      caller.transport.dial(door.transport.listen("127.0.0.1:0", false).value());
  ASSERT_TRUE(turns_until([&] { return caller.dialled_open == 1; }));
  caller.transport.output(connection)->append(kBurstBytes, 'x');
  ASSERT_TRUE(turns_until([&] { return door.received.size() == kBurstBytes; }));
  EXPECT_LT(caller.transport.output(connection)->capacity(), kBurstBytes / 4);
}

TEST_F(TransportTest, OneDoorListensAtSeveralAddresses) {
  Door door(reactor_);
  Door caller(reactor_);
  doors_ = {&door, &caller};
  const std::string one = door.transport.listen("127.0.0.1:0", false).value();
  const std::string other = door.transport.listen("127.0.0.1:0", false).value();
  caller.transport.dial(one);
  caller.transport.dial(other);
  EXPECT_TRUE(turns_until([&] { return door.accepted_open == 2; }));
}

TEST_F(TransportTest, TheEndOfOneDoorLeavesTheOther) {
  auto closing = std::make_unique<Door>(reactor_);
  Door staying(reactor_);
  Door caller(reactor_);
  doors_ = {closing.get(), &staying, &caller};
  const std::string gone = closing->transport.listen("127.0.0.1:0", false).value();
  const std::string there = staying.transport.listen("127.0.0.1:0", false).value();
  caller.transport.dial(gone);
  ASSERT_TRUE(turns_until([&] { return closing->accepted_open == 1; }));
  doors_ = {&staying, &caller};
  closing.reset();
  ASSERT_TRUE(turns_until([&] { return !caller.closed.empty(); }));

  caller.closed.clear();
  caller.transport.dial(gone);
  const ConnectionId open = caller.transport.dial(there);
  ASSERT_TRUE(turns_until([&] { return !caller.closed.empty() && staying.accepted_open == 1; }));
  ASSERT_TRUE(turns_until([&] { return caller.transport.output(open) != nullptr; }));
}

TEST_F(TransportTest, APausedDoorDoesNotHoldUpTheOther) {
  Door paused(reactor_);
  Door reading(reactor_);
  Door caller(reactor_);
  doors_ = {&paused, &reading, &caller};
  const ConnectionId one =
      caller.transport.dial(paused.transport.listen("127.0.0.1:0", false).value());
  const ConnectionId two =
      caller.transport.dial(reading.transport.listen("127.0.0.1:0", false).value());
  paused.transport.set_reading_paused(true);
  ASSERT_TRUE(turns_until([&] { return caller.dialled_open == 2; }));
  caller.transport.output(one)->append("later");
  caller.transport.output(two)->append("now");
  ASSERT_TRUE(turns_until([&] { return reading.received == "now"; }));
  EXPECT_TRUE(paused.received.empty());
  paused.transport.set_reading_paused(false);
  EXPECT_TRUE(turns_until([&] { return paused.received == "later"; }));
}

// More than the system buffers for a connection.
constexpr std::size_t kPile = 32u << 20;

class SlowReader : public TransportTest {
 protected:
  void connect(Door& door, Door& caller) {
    doors_ = {&door, &caller};
    to_door_ = caller.transport.dial(door.transport.listen("127.0.0.1:0", false).value());
    ASSERT_TRUE(turns_until([&] { return door.accepted_open == 1 && caller.dialled_open == 1; }));
  }
  ConnectionId to_door_{};
};

// B48, I23: who asks for more than it reads is slowed down, not thrown out.
TEST_F(SlowReader, IsNotReadWhileItsAnswersPileUp) {
  Door door(reactor_);
  Door caller(reactor_);
  ASSERT_NO_FATAL_FAILURE(connect(door, caller));
  caller.transport.set_reading_paused(true);
  door.transport.output(door.last)->append(Bytes(kPile, 'x'));
  ASSERT_TRUE(turns_until([&] { return door.transport.output_bytes(door.last) < kPile; }));
  caller.transport.output(to_door_)->append("a");
  ASSERT_TRUE(turns_until([&] { return door.transport.counters().reads_held > 0; }));
  caller.transport.output(to_door_)->append("b");
  doors_ = {&caller};
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(turns_until([] { return true; }));
  EXPECT_EQ(door.received, "a");
  doors_ = {&door, &caller};
  caller.transport.set_reading_paused(false);
  EXPECT_TRUE(
      turns_until([&] { return door.received == "ab" && caller.received.size() == kPile; }));
  EXPECT_TRUE(door.closed.empty()) << door.closed;
}

TEST_F(SlowReader, IsClosedOnlyWhenItTakesNothingForTheWholeTime) {
  Door door(reactor_, {.stall_timeout = milliseconds(500)});
  doors_ = {&door};
  const std::string address = door.transport.listen("127.0.0.1:0", false).value();
  asio::io_context io;
  asio::ip::tcp::socket reader(io, asio::ip::tcp::v4());
  reader.set_option(asio::socket_base::receive_buffer_size(64 << 10));
  const int port = std::stoi(address.substr(address.rfind(':') + 1));
  reader.connect({asio::ip::address_v4::loopback(), static_cast<std::uint16_t>(port)});
  ASSERT_TRUE(turns_until([&] { return door.accepted_open == 1; }));
  door.transport.output(door.last)->append(Bytes(kPile, 'x'));

  // A little at a time: for longer than the timeout, the system takes nothing more from the door.
  reader.non_blocking(true);
  std::vector<char> taken(16u << 10);
  const Instant end = system_now().steady + milliseconds(1500);
  ASSERT_TRUE(turns_until([&] {
    asio::error_code nothing_there;
    reader.read_some(asio::buffer(taken), nothing_there);
    return system_now().steady >= end || !door.closed.empty();
  }));
  EXPECT_TRUE(door.closed.empty()) << door.closed;
  ASSERT_TRUE(turns_until([&] { return !door.closed.empty(); }));
  EXPECT_EQ(door.transport.counters().closed_stalled, 1u);
}

TEST_F(TransportTest, WakesAreHeardOnceATurn) {
  reactor_.wake();
  reactor_.wake();
  EXPECT_TRUE(turns_until([&] { return wakes_ > 0; }));
  EXPECT_EQ(wakes_, 1);
  EXPECT_EQ(reactor_.counters().wakes, 1u);
}

TEST_F(TransportTest, OnlyLoopbackUnlessItIsAllowed) {
  Door door(reactor_);
  EXPECT_EQ(door.transport.listen("0.0.0.0:0", false).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(door.transport.listen("nonsense", false).error().code, ErrorCode::invalid_argument);
}

}  // namespace
}  // namespace dynakv
