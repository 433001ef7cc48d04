// The HTTP port without a node: requests in pieces, nonsense, and who asks for nothing.
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "dynakv/adapters/asio/asio_reactor.h"
#include "dynakv/adapters/system/system_clock.h"
#include "dynakv/node/http/http_door.h"
#include "dynakv/node/observe/metrics.h"
#include "tests/cpp/node/stranger.h"
#include "tests/cpp/node/test_cluster.h"

namespace dynakv {
namespace {

TEST(HttpReader, ARequestComesInPiecesAndTheNextOneBehindIt) {
  const std::string two = "GET /metrics?x=1 HTTP/1.1\r\nHost: a\r\n\r\nHEAD / HTTP/1.0\r\n\r\n";
  HttpReader reader;
  std::vector<HttpRequest> requests;
  for (const char c : two) {
    reader.feed(BytesView(&c, 1));
    const auto next = reader.next();
    ASSERT_TRUE(next.has_value()) << next.error().message;
    if (next->has_value()) requests.push_back(**next);
  }
  ASSERT_EQ(requests.size(), 2u);
  EXPECT_EQ(requests[0].method + requests[0].path, "GET/metrics");
  EXPECT_TRUE(requests[0].keeps_open);
  EXPECT_EQ(requests[1].method + requests[1].path, "HEAD/");
  EXPECT_FALSE(requests[1].keeps_open);
}

TEST(HttpReader, NonsenseAndBodiesAreRefused) {
  const std::string long_name(kHttpRequestBytesMax, 'a');
  const std::vector<std::string> requests = {
      std::string("\x16\x03\x01 not HTTP\r\n\r\n"),
      "GET / HTTP/9.9\r\n\r\n",
      "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
      "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\nhello!",
      "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
      "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nTransfer-Encoding: "
      "chunked\r\n\r\n0\r\n\r\n",
      "GET / HTTP/1.1\r\nHost: a\r\nA: " + long_name,
      "GET /" + long_name + " HTTP/1.1\r\nHost: a\r\n\r\n"};
  for (const std::string& request : requests) {
    HttpReader reader;
    reader.feed(request);
    EXPECT_FALSE(reader.next().has_value()) << printable(request);
  }
}

class HttpDoorTest : public ::testing::Test, private ReactorHandler {
 protected:
  HttpDoorTest() : address_(door_.listen("127.0.0.1:0", false).value()) {}
  void handle_wake() override {}

  void turn() {
    const Instant now = system_now().steady;
    reactor_.set_alarm(now + milliseconds(20), now);
    reactor_.run_turn();
    door_.flush();
  }

  AsioReactor reactor_{{}, *this};
  HttpDoor door_{system_platform(reactor_),
                 [this](const HttpCall& call) -> std::optional<HttpAnswer> {
                   if (call.request.path == "/throw") throw std::length_error("test");
                   if (call.request.path != "/later") return HttpAnswer{200, call.request.path};
                   waiting_ = call.connection;
                   return std::nullopt;
                 }};
  ConnectionId waiting_{};
  std::string address_;
};

TEST_F(HttpDoorTest, WhoAsksForNothingLosesTheConnection) {
  Stranger slow(address_);
  slow.send("GET / HTTP/1.1\r\nHos");
  const Instant begun = system_now().steady;
  while (door_.next_timer() == Instant::far_future()) turn();
  EXPECT_LE(door_.next_timer(), begun + kTestTimeout + kHttpPatience);
  turn();
  door_.run_timers(door_.next_timer());
  EXPECT_TRUE(slow.is_closed());
  EXPECT_EQ(slow.bytes_received(), 0u);
  EXPECT_EQ(door_.next_timer(), Instant::far_future());
}

TEST_F(HttpDoorTest, AConnectionStaysForTheNextRequestOrEndsAsItWasAsked) {
  Stranger once(address_);
  once.send(
      "GET /a HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\nGET /b HTTP/1.1\r\nHost: a\r\n\r\n");
  while (door_.next_timer() == Instant::far_future()) turn();
  turn();
  door_.run_timers(door_.next_timer() + seconds(2));
  door_.run_timers(system_now().steady + kHttpIdleMax * 2);
  EXPECT_TRUE(once.is_closed());
  EXPECT_GT(once.bytes_received(), 0u);
}

TEST_F(HttpDoorTest, WhoDoesNotWaitForAnswersIsSentAway) {
  Stranger greedy(address_);
  std::string requests;
  for (int i = 0; i < 3000; ++i) requests += "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
  greedy.send(requests);
  while (door_.next_timer() == Instant::far_future()) turn();
  turn();
  turn();
  door_.run_timers(system_now().steady + kHttpIdleMax * 2);
  EXPECT_TRUE(greedy.is_closed());
  EXPECT_LT(greedy.bytes_received(), 2000u);
}

TEST_F(HttpDoorTest, APageMayComeLaterAndTheNextRequestsWaitForIt) {
  Stranger visitor(address_);
  visitor.send(
      "GET /later HTTP/1.1\r\nHost: a\r\n\r\nGET /next HTTP/1.1\r\nHost: a\r\nConnection: "
      "close\r\n\r\n");
  while (waiting_ == ConnectionId{}) turn();
  turn();
  EXPECT_LE(door_.next_timer(), system_now().steady + kHttpPageMax);
  door_.finish(waiting_, {200, "late"});
  door_.finish(waiting_, {200, "twice"});
  turn();
  door_.run_timers(system_now().steady + kHttpIdleMax * 2);
  EXPECT_TRUE(visitor.is_closed());
  const std::string& text = visitor.received();
  EXPECT_LT(text.find("late"), text.find("/next")) << text;
  EXPECT_EQ(text.find("twice"), std::string::npos);
}

TEST_F(HttpDoorTest, WhoWaitsForAPageMaySayNoMoreThanARequest) {
  Stranger visitor(address_);
  visitor.send("GET /later HTTP/1.1\r\nHost: a\r\n\r\n");
  while (waiting_ == ConnectionId{}) turn();
  visitor.send(std::string(3 * kHttpRequestBytesMax, 'x'));
  while (door_.next_timer() != Instant::far_future()) turn();
  EXPECT_TRUE(visitor.is_closed());
}

TEST_F(HttpDoorTest, AnExceptionClosesOnlyItsConnection) {
  Stranger failing(address_);
  failing.send("GET /later HTTP/1.1\r\nHost: a\r\n\r\nGET /throw HTTP/1.0\r\n\r\n");
  while (waiting_ == ConnectionId{}) turn();
  door_.finish(std::exchange(waiting_, {}), {});
  EXPECT_TRUE(failing.is_closed());
  Stranger other(address_);
  other.send("GET /later HTTP/1.0\r\n\r\n");
  while (waiting_ == ConnectionId{}) turn();
  EXPECT_EQ(door_.held_bytes(), 0u);
}

TEST(Metrics, EachCounterOfANodeHasANameAndEachNameACounter) {
  TestCluster cluster(1, StorageKind::rocksdb);  // it has gauges of its own
  cluster.options[0].http = cluster.options[0].resp = "127.0.0.1:0";
  cluster.options[0].http_api = true;
  ASSERT_NO_FATAL_FAILURE(cluster.start());
  std::set<std::string> counted;
  for (const auto& [name, value] : cluster.nodes[0]->status().counters) counted.insert(name);
  // These are only for status.
  std::set<std::string> described{"node.http_api_port", "node.resp_port", "node.value_bytes_max",
                                  "node.sibling_count_max", "node.object_bytes_max"};
  for (const char* part : {"requests", "requests_ended", "percent", "failed", "lacked_space"}) {
    described.insert(std::string("node.store_reclaim_") + part);  // for dynakv reclaim
  }
  std::set<std::string> names;
  for (const MetricRow& row : metric_rows()) {
    EXPECT_TRUE(described.insert(row.counter).second) << row.counter;
    EXPECT_TRUE(names.insert(row.name).second) << row.name;
  }
  std::vector<std::string> odd;
  std::set_symmetric_difference(described.begin(), described.end(), counted.begin(), counted.end(),
                                std::back_inserter(odd));
  EXPECT_TRUE(odd.empty()) << odd.front() << " is only in one of the two";
}

}  // namespace
}  // namespace dynakv
